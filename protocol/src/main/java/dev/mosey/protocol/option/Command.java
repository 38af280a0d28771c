package dev.mosey.protocol.option;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;

/**
 * Defines the syntax of a program or of a subcommand (called a verb in method names). Immutable:
 * the builder methods return a modified copy.
 *
 * @param <R> the context type that is passed to actions
 */
public final class Command<R> {
  private final String name;
  private final String summary;
  private List<String> aliases = List.of();
  private List<String> hiddenAliases = List.of();
  private List<Group<Option>> optionGroups = List.of();
  private List<Group<Command<R>>> subcommandGroups = List.of();
  private List<String> details = List.of();
  private List<Operand> operands = List.of();
  private List<Option> options = List.of();
  private List<Option> globalOptions = List.of(Common.HELP, Common.VERSION);
  private List<Command<R>> subcommands = List.of();
  private List<String> examples = List.of();
  private List<String> exitStatuses = List.of();
  private Map<String, String> hints = Map.of();
  private Option assignmentOption;
  private boolean lenient;
  private boolean stopsAtOperand;
  private Predicate<String> operandWithDash = argument -> false;
  private ToIntFunction<R> action;

  private Command(String name, String summary) {
    this.name = name;
    this.summary = summary;
  }

  /** Creates a command with a name and a one-line summary. */
  public static <R> Command<R> named(String name, String summary) {
    return new Command<>(name, summary);
  }

  private Command<R> with(Consumer<Command<R>> change) {
    Command<R> copy = new Command<>(name, summary);
    copy.aliases = aliases;
    copy.hiddenAliases = hiddenAliases;
    copy.optionGroups = optionGroups;
    copy.subcommandGroups = subcommandGroups;
    copy.details = details;
    copy.operands = operands;
    copy.options = options;
    copy.globalOptions = globalOptions;
    copy.subcommands = subcommands;
    copy.examples = examples;
    copy.exitStatuses = exitStatuses;
    copy.assignmentOption = assignmentOption;
    copy.lenient = lenient;
    copy.hints = hints;
    copy.stopsAtOperand = stopsAtOperand;
    copy.operandWithDash = operandWithDash;
    copy.action = action;
    change.accept(copy);
    return copy;
  }

  /** Sets the command's aliases. */
  public Command<R> alias(String... names) {
    return with(copy -> copy.aliases = List.of(names));
  }

  /** Sets names that keep working but are not advertised in help or suggested for a typo. */
  public Command<R> hiddenAlias(String... names) {
    return with(copy -> copy.hiddenAliases = List.of(names));
  }

  /**
   * Sets the advice for options or subcommands that users know from other tools. The parser prints
   * it if the name is unknown, or if the option's value is not one of its keywords.
   *
   * @param names such as {@code "-d, --dependency"}
   */
  public Command<R> hint(String names, String advice) {
    Map<String, String> newHints = new HashMap<>(hints);
    for (String hintedName : names.split(", ")) {
      newHints.put(hintedName, advice);
    }
    return with(copy -> copy.hints = newHints);
  }

  /** Returns the advice that was set with {@link #hint}, or null. */
  String hintFor(String argument) {
    return hints.get(argument);
  }

  /** Adds options that help and the manual page list under their own heading. */
  public Command<R> optionGroup(String title, Option... members) {
    List<Group<Option>> groups = new ArrayList<>(optionGroups);
    groups.add(new Group<>(title, List.of(members)));
    return options(members).with(copy -> copy.optionGroups = List.copyOf(groups));
  }

  /** Adds subcommands that help lists under their own heading. */
  public Command<R> verbGroup(String title, List<Command<R>> members) {
    List<Group<Command<R>>> groups = new ArrayList<>(subcommandGroups);
    groups.add(new Group<>(title, members));
    List<Command<R>> newSubcommands = new ArrayList<>(subcommands);
    newSubcommands.addAll(members);
    return verbs(newSubcommands).with(copy -> copy.subcommandGroups = List.copyOf(groups));
  }

  /** Returns the options that were added with {@link #optionGroup}. */
  public List<Group<Option>> optionGroups() {
    return optionGroups;
  }

  /** Returns the subcommands that were added with {@link #verbGroup}. */
  public List<Group<Command<R>>> verbGroups() {
    return subcommandGroups;
  }

  /** Returns the names that were added with {@link #hiddenAlias}. */
  public List<String> hiddenAliases() {
    return hiddenAliases;
  }

  /** Sets the description paragraphs for help and the manual page. */
  public Command<R> details(String... paragraphs) {
    return with(copy -> copy.details = List.of(paragraphs));
  }

  /** Sets the positional arguments. */
  public Command<R> operands(Operand... newOperands) {
    return with(copy -> copy.operands = List.of(newOperands));
  }

  /** Adds options to those already defined. */
  public Command<R> options(Option... extraOptions) {
    List<Option> newOptions = new ArrayList<>(options);
    newOptions.addAll(List.of(extraOptions));
    return with(copy -> copy.options = List.copyOf(newOptions));
  }

  /**
   * Sets the global options, which also apply to all subcommands. The default is help and version.
   */
  public Command<R> common(List<Option> newOptions) {
    return with(copy -> copy.globalOptions = List.copyOf(newOptions));
  }

  /** Sets the subcommands. */
  public Command<R> verbs(List<Command<R>> newSubcommands) {
    return with(copy -> copy.subcommands = List.copyOf(newSubcommands));
  }

  /** Sets the example command lines. */
  public Command<R> examples(String... lines) {
    return with(copy -> copy.examples = List.of(lines));
  }

  /** Replaces the default exit statuses in help. Each has the form {@code 0:description}. */
  public Command<R> exits(String... statuses) {
    return with(copy -> copy.exitStatuses = List.of(statuses));
  }

  /**
   * Sets the {@code NAME=VALUE} option to suggest when a user types a name and value instead of a
   * subcommand.
   */
  public Command<R> setsBy(Option option) {
    return with(copy -> copy.assignmentOption = option);
  }

  /**
   * Accepts empty option values, and repeated options of which the last wins; both are otherwise
   * errors. This suits scripts that append overrides or expand unset variables.
   */
  public Command<R> lenient() {
    return with(copy -> copy.lenient = true);
  }

  /** Stops option parsing at the first operand, so that the rest can be another command line. */
  public Command<R> takesCommandLine() {
    return with(copy -> copy.stopsAtOperand = true);
  }

  /** Treats matching arguments, such as {@code -KILL}, as operands despite their leading dash. */
  public Command<R> takesWithDash(Predicate<String> predicate) {
    return with(copy -> copy.operandWithDash = predicate);
  }

  /** Sets the action, which returns the exit status. */
  public Command<R> does(ToIntFunction<R> handler) {
    return with(copy -> copy.action = handler);
  }

  /** Returns the command's primary name. */
  public String name() {
    return name;
  }

  /** Returns the aliases that help lists. */
  public List<String> aliases() {
    return aliases;
  }

  /** Returns the one-line summary. */
  public String summary() {
    return summary;
  }

  /** Returns the description paragraphs for help and the manual page. */
  public List<String> details() {
    return details;
  }

  /** Returns the positional arguments, in order. */
  public List<Operand> operands() {
    return operands;
  }

  /** Returns the command's own options, excluding the global ones. */
  public List<Option> options() {
    return options;
  }

  /** Returns the global options, which also apply to subcommands. */
  public List<Option> common() {
    return globalOptions;
  }

  /** Returns the global options for a subcommand, without the names that its own options shadow. */
  public List<Option> common(Command<?> subcommand) {
    List<String> shadowedNames =
        subcommand.options.stream().flatMap(option -> option.names().stream()).toList();
    return globalOptions.stream().map(option -> option.without(shadowedNames)).toList();
  }

  /** Returns the subcommands. */
  public List<Command<R>> verbs() {
    return subcommands;
  }

  /** Returns the example command lines. */
  public List<String> examples() {
    return examples;
  }

  /**
   * Returns the exit statuses in the form {@code 0:description}, or an empty list for the defaults.
   */
  public List<String> exits() {
    return exitStatuses;
  }

  /** Returns the option given to {@link #setsBy}, or null. */
  public Option setting() {
    return assignmentOption;
  }

  /** True if options may be repeated or have empty values; see {@link #lenient()}. */
  public boolean isLenient() {
    return lenient;
  }

  /** True if option parsing stops at the first operand. */
  public boolean stopsAtOperand() {
    return stopsAtOperand;
  }

  /** True if the argument is an operand despite its leading dash. */
  public boolean isOperandWithDash(String argument) {
    return operandWithDash.test(argument);
  }

  /**
   * Returns the action, or null for a program that requires a subcommand or does its own dispatch.
   */
  public ToIntFunction<R> action() {
    return action;
  }

  /** Returns the primary name followed by the visible aliases. */
  public List<String> names() {
    List<String> names = new ArrayList<>(List.of(name));
    names.addAll(aliases);
    return names;
  }

  /** True if the argument is this command's name or any of its aliases. */
  public boolean isCalled(String argument) {
    return name.equals(argument) || aliases.contains(argument) || hiddenAliases.contains(argument);
  }
}
