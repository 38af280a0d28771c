package dev.mosey.protocol.option;

import java.util.ArrayList;
import java.util.List;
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
  private List<Group<Command<R>>> verbGroups = List.of();
  private List<String> details = List.of();
  private List<Operand> operands = List.of();
  private List<Option> options = List.of();
  private List<Option> common = List.of(Common.HELP, Common.VERSION);
  private List<Command<R>> verbs = List.of();
  private List<String> examples = List.of();
  private List<String> exits = List.of();
  private Option setting;
  private boolean lenient;
  private boolean stopsAtOperand;
  private Predicate<String> operandWithDash = word -> false;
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
    copy.verbGroups = verbGroups;
    copy.details = details;
    copy.operands = operands;
    copy.options = options;
    copy.common = common;
    copy.verbs = verbs;
    copy.examples = examples;
    copy.exits = exits;
    copy.setting = setting;
    copy.lenient = lenient;
    copy.stopsAtOperand = stopsAtOperand;
    copy.operandWithDash = operandWithDash;
    copy.action = action;
    change.accept(copy);
    return copy;
  }

  /** Sets the command's aliases. */
  public Command<R> alias(String... others) {
    return with(copy -> copy.aliases = List.of(others));
  }

  /** Adds names that keep working but are not advertised in help or suggested for a typo. */
  public Command<R> hiddenAlias(String... others) {
    return with(copy -> copy.hiddenAliases = List.of(others));
  }

  /** Adds options that help and the manual page list under their own heading. */
  public Command<R> optionGroup(String title, Option... members) {
    List<Group<Option>> all = new ArrayList<>(optionGroups);
    all.add(new Group<>(title, List.of(members)));
    return options(members).with(copy -> copy.optionGroups = List.copyOf(all));
  }

  /** Adds subcommands that help lists under their own heading. */
  public Command<R> verbGroup(String title, List<Command<R>> members) {
    List<Group<Command<R>>> groups = new ArrayList<>(verbGroups);
    groups.add(new Group<>(title, members));
    List<Command<R>> all = new ArrayList<>(verbs);
    all.addAll(members);
    return verbs(all).with(copy -> copy.verbGroups = List.copyOf(groups));
  }

  /** Returns the options that were added with {@link #optionGroup}. */
  public List<Group<Option>> optionGroups() {
    return optionGroups;
  }

  /** Returns the subcommands that were added with {@link #verbGroup}. */
  public List<Group<Command<R>>> verbGroups() {
    return verbGroups;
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
  public Command<R> operands(Operand... all) {
    return with(copy -> copy.operands = List.of(all));
  }

  /** Adds options to those already defined. */
  public Command<R> options(Option... more) {
    List<Option> all = new ArrayList<>(options);
    all.addAll(List.of(more));
    return with(copy -> copy.options = List.copyOf(all));
  }

  /**
   * Sets the global options, which also apply to all subcommands. The default is help and version.
   */
  public Command<R> common(List<Option> all) {
    return with(copy -> copy.common = List.copyOf(all));
  }

  /** Sets the subcommands. */
  public Command<R> verbs(List<Command<R>> all) {
    return with(copy -> copy.verbs = List.copyOf(all));
  }

  /** Sets the example command lines. */
  public Command<R> examples(String... lines) {
    return with(copy -> copy.examples = List.of(lines));
  }

  /** Replaces the default exit statuses in help. Each has the form {@code 0:description}. */
  public Command<R> exits(String... statuses) {
    return with(copy -> copy.exits = List.of(statuses));
  }

  /**
   * Sets the {@code NAME=VALUE} option to suggest when a user types a name and value instead of a
   * subcommand.
   */
  public Command<R> setsBy(Option option) {
    return with(copy -> copy.setting = option);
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
  public Command<R> takesWithDash(Predicate<String> which) {
    return with(copy -> copy.operandWithDash = which);
  }

  /** Sets the action, which returns the exit status. */
  public Command<R> does(ToIntFunction<R> what) {
    return with(copy -> copy.action = what);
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
    return common;
  }

  /** Returns the global options for a subcommand, without the names that its own options shadow. */
  public List<Option> common(Command<?> verb) {
    List<String> taken = verb.options.stream().flatMap(option -> option.names().stream()).toList();
    return common.stream().map(option -> option.without(taken)).toList();
  }

  /** Returns the subcommands. */
  public List<Command<R>> verbs() {
    return verbs;
  }

  /** Returns the example command lines. */
  public List<String> examples() {
    return examples;
  }

  /**
   * Returns the exit statuses in the form {@code 0:description}, or an empty list for the defaults.
   */
  public List<String> exits() {
    return exits;
  }

  /** Returns the option given to {@link #setsBy}, or null. */
  public Option setting() {
    return setting;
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
  public boolean isOperandWithDash(String word) {
    return operandWithDash.test(word);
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
  public boolean isCalled(String word) {
    return name.equals(word) || aliases.contains(word) || hiddenAliases.contains(word);
  }
}
