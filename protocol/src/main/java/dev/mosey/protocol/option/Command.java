package dev.mosey.protocol.option;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;

/**
 * A program or one of its verbs: the one place that says what can be typed. Immutable; the methods
 * that take something return a copy that has it.
 *
 * @param <R> what its verbs are given when they run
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

  /** A command of this name. */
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

  /** With other names. */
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

  /** With paragraphs for help and manual page. */
  public Command<R> details(String... paragraphs) {
    return with(copy -> copy.details = List.of(paragraphs));
  }

  /** With operands. */
  public Command<R> operands(Operand... all) {
    return with(copy -> copy.operands = List.of(all));
  }

  /** With options; called again, it adds. */
  public Command<R> options(Option... more) {
    List<Option> all = new ArrayList<>(options);
    all.addAll(List.of(more));
    return with(copy -> copy.options = List.copyOf(all));
  }

  /** With these options for itself and all its verbs, instead of help and version alone. */
  public Command<R> common(List<Option> all) {
    return with(copy -> copy.common = List.copyOf(all));
  }

  /** With verbs. */
  public Command<R> verbs(List<Command<R>> all) {
    return with(copy -> copy.verbs = List.copyOf(all));
  }

  /** With examples. */
  public Command<R> examples(String... lines) {
    return with(copy -> copy.examples = List.of(lines));
  }

  /** With exit statuses other than the usual ones. */
  public Command<R> exits(String... statuses) {
    return with(copy -> copy.exits = List.of(statuses));
  }

  /** Whoever types a name and a value where a verb should be is told of this {@code NAME=VALUE}. */
  public Command<R> setsBy(Option option) {
    return with(copy -> copy.setting = option);
  }

  /**
   * Of an option that is given again the last value counts, and an empty value is one: scripts put
   * their own words after those of others, and variables that are not set. Else both are refused.
   */
  public Command<R> lenient() {
    return with(copy -> copy.lenient = true);
  }

  /** Takes everything from the first operand on as it is: a command line. */
  public Command<R> takesCommandLine() {
    return with(copy -> copy.stopsAtOperand = true);
  }

  /** Takes words with a dash that would be options for operands: {@code -KILL}. */
  public Command<R> takesWithDash(Predicate<String> which) {
    return with(copy -> copy.operandWithDash = which);
  }

  /** With what it does; it returns the exit status. */
  public Command<R> does(ToIntFunction<R> what) {
    return with(copy -> copy.action = what);
  }

  /** What is typed. */
  public String name() {
    return name;
  }

  /** Other names. */
  public List<String> aliases() {
    return aliases;
  }

  /** What it is for, in one line. */
  public String summary() {
    return summary;
  }

  /** Paragraphs for help and manual page. */
  public List<String> details() {
    return details;
  }

  /** In order. */
  public List<Operand> operands() {
    return operands;
  }

  /** Its own. */
  public List<Option> options() {
    return options;
  }

  /** Those that its verbs have too. */
  public List<Option> common() {
    return common;
  }

  /** Those of this program that a verb has too, by the names that the verb has not taken. */
  public List<Option> common(Command<?> verb) {
    List<String> taken = verb.options.stream().flatMap(option -> option.names().stream()).toList();
    return common.stream().map(option -> option.without(taken)).toList();
  }

  /** Of a program. */
  public List<Command<R>> verbs() {
    return verbs;
  }

  /** Command lines. */
  public List<String> examples() {
    return examples;
  }

  /** Its exit statuses, {@code 0:done}; empty: the usual ones. */
  public List<String> exits() {
    return exits;
  }

  /** The option that sets something by its name; null when there is none. */
  public Option setting() {
    return setting;
  }

  /** Whether an option may be given again, or without a value: {@link #lenient()}. */
  public boolean isLenient() {
    return lenient;
  }

  /** Whether everything from the first operand on is taken as it is. */
  public boolean stopsAtOperand() {
    return stopsAtOperand;
  }

  /** Whether a word is an operand though it begins with a dash. */
  public boolean isOperandWithDash(String word) {
    return operandWithDash.test(word);
  }

  /** What it does; null for a program that needs a verb, or reads them itself. */
  public ToIntFunction<R> action() {
    return action;
  }

  /** Its name and its other names. */
  public List<String> names() {
    List<String> names = new ArrayList<>(List.of(name));
    names.addAll(aliases);
    return names;
  }

  /** Whether a typed word names it. */
  public boolean isCalled(String word) {
    return name.equals(word) || aliases.contains(word) || hiddenAliases.contains(word);
  }
}
