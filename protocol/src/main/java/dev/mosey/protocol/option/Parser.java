package dev.mosey.protocol.option;

import dev.mosey.protocol.text.Nearest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Parses a command line. Options may appear before or after the subcommand and between operands, up
 * to {@code --}. The accepted forms are {@code --name=value}, {@code --name value}, {@code
 * -pVALUE}, {@code -p=VALUE}, {@code -p VALUE} and combined flags such as {@code -fy}.
 */
public final class Parser<R> {
  private final Command<R> tool;
  private final List<String> words;
  private final Map<Option, List<String>> values = new LinkedHashMap<>();
  private final List<String> operands = new ArrayList<>();
  private Command<R> command;
  private int next;

  private Parser(Command<R> tool, List<String> words) {
    this.tool = tool;
    this.words = words;
    this.command = tool;
  }

  /**
   * Parses the arguments according to the tool's definition.
   *
   * @throws Failure on a usage error
   */
  public static <R> Parsed<R> parse(Command<R> tool, List<String> words) {
    return new Parser<>(tool, words).parse();
  }

  private Parsed<R> parse() {
    boolean optionsEnded = false;
    while (next < words.size()) {
      String word = words.get(next++);
      // A negative number is an operand, as in "mosq signal -9 ID", unless an option has that name.
      boolean isOption =
          word.length() > 1
              && word.charAt(0) == '-'
              && (!Character.isDigit(word.charAt(1)) || isNamed(word.substring(0, 2)))
              && !command.isOperandWithDash(word);
      if (optionsEnded || !isOption) {
        take(word);
        optionsEnded |= command.stopsAtOperand() && !operands.isEmpty();
      } else if (word.equals("--")) {
        optionsEnded = true;
      } else if (word.startsWith("--")) {
        longOption(word);
      } else {
        shortOptions(word);
      }
    }
    Parsed<R> parsed = new Parsed<>(tool, command, values, operands);
    if (!parsed.has(Common.HELP) && !parsed.has(Common.VERSION)) {
      check(parsed);
    }
    return parsed;
  }

  private boolean isNamed(String option) {
    return command.options().stream().anyMatch(each -> each.names().contains(option));
  }

  private void take(String word) {
    if (command.name().equals(tool.name()) && !tool.verbs().isEmpty() && operands.isEmpty()) {
      if (word.equals("help") && tool.verbs().stream().noneMatch(verb -> verb.isCalled(word))) {
        put(Common.HELP, "");
        return;
      }
      command = verb(word);
      // Options before the subcommand were parsed as the tool's; check that they are still valid.
      values.keySet().forEach(given -> option(given.name(), given.name()));
    } else {
      operands.add(word);
    }
  }

  private Command<R> verb(String word) {
    List<String> names = new ArrayList<>();
    for (Command<R> verb : tool.verbs()) {
      if (verb.isCalled(word)) {
        return verb;
      }
    }
    tool.verbs().forEach(verb -> names.addAll(verb.names()));
    String near = Nearest.to(word, names);
    String meant = near == null ? setting(word) : near;
    throw Failure.usage(
        "unknown subcommand '" + word + "'",
        meant == null
            ? "run '" + tool.name() + " --help' to list the subcommands"
            : "did you mean " + tool.name() + " " + meant + "?");
  }

  /**
   * Suggests {@code --set NAME=VALUE} for the input {@code NAME VALUE} or {@code NAME=VALUE}, or
   * returns null.
   */
  private String setting(String word) {
    boolean whole = word.indexOf('=') > 0;
    if (tool.setting() == null || !whole && next == words.size()) {
      return null;
    }
    return tool.setting().name() + " " + (whole ? word : word + "=" + words.get(next));
  }

  private void longOption(String word) {
    int equals = word.indexOf('=');
    String name = equals < 0 ? word : word.substring(0, equals);
    Option option = option(name, word);
    if (option.isFlag()) {
      if (equals >= 0) {
        throw Failure.usage(name + " does not take a value", null);
      }
      put(option, "");
    } else {
      put(option, equals >= 0 ? given(option, word.substring(equals + 1)) : value(option));
    }
  }

  private void shortOptions(String word) {
    for (int i = 1; i < word.length(); i++) {
      Option option = option("-" + word.charAt(i), word);
      if (option.isFlag()) {
        put(option, "");
      } else {
        String rest = word.substring(i + 1);
        put(
            option,
            rest.isEmpty() ? value(option) : rest.startsWith("=") ? rest.substring(1) : rest);
        return;
      }
    }
  }

  private String value(Option option) {
    if (option.isValueOptional()) {
      return "";
    }
    if (next == words.size()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), null);
    }
    return given(option, words.get(next++));
  }

  /**
   * Rejects an empty value unless the tool is lenient, because it usually comes from an unset
   * variable.
   */
  private String given(Option option, String value) {
    if (value.isEmpty() && !tool.isLenient()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), null);
    }
    return value;
  }

  private void put(Option option, String value) {
    List<String> all = values.computeIfAbsent(option, any -> new ArrayList<>());
    if (!all.isEmpty() && !option.repeats() && !option.isFlag() && !tool.isLenient()) {
      throw Failure.usage(option.name() + " was given more than once", null);
    }
    all.add(value);
  }

  private Option option(String name, String word) {
    List<String> names = new ArrayList<>();
    for (List<Option> options : List.of(command.options(), tool.common())) {
      for (Option option : options) {
        if (option.names().contains(name)) {
          return option;
        }
        names.addAll(option.names());
      }
    }
    String near = name.startsWith("--") ? suggestOption(name, names) : null;
    String typed =
        tool.name().equals(command.name()) ? tool.name() : tool.name() + " " + command.name();
    throw Failure.usage(
        "unknown option "
            + name
            + (name.equals(word) || word.startsWith("--") ? "" : " in '" + word + "'"),
        near == null
            ? "run '" + typed + " --help' to list the options"
            : "did you mean " + near + "?");
  }

  /** Returns the one or two options that start with the name, else the nearest one, else null. */
  private static String suggestOption(String name, List<String> names) {
    List<String> longer = names.stream().filter(each -> each.startsWith(name)).distinct().toList();
    return longer.isEmpty() || longer.size() > 2
        ? Nearest.to(name, names)
        : String.join(" or ", longer);
  }

  private void check(Parsed<R> parsed) {
    if (command.action() == null && !command.verbs().isEmpty()) {
      throw Failure.usage(
          "missing subcommand: expected one of "
              + String.join(", ", tool.verbs().stream().map(Command::name).toList()),
          "run '" + tool.name() + " --help' for details");
    }
    int least = 0;
    long most = 0;
    for (Operand operand : command.operands()) {
      if (operands.size() < least + operand.least()) {
        throw Failure.usage(
            "missing argument " + operand.label(), "usage: " + Help.synopsis(tool, command));
      }
      least += operand.least();
      most += operand.most();
    }
    if (operands.size() > most) {
      throw Failure.usage(
          "unexpected argument '" + operands.get((int) most) + "'",
          "usage: " + Help.synopsis(tool, command));
    }
    for (Map.Entry<Option, List<String>> each : parsed.values().entrySet()) {
      Option option = each.getKey();
      if (option.values().kind() == Values.Kind.WORDS) {
        each.getValue().forEach(value -> option.values().check(option.name(), value));
      }
    }
  }
}
