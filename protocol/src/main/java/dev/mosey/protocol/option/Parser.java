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
  private final List<String> arguments;
  private final Map<Option, List<String>> values = new LinkedHashMap<>();
  private final List<String> operands = new ArrayList<>();
  private Command<R> command;
  private int nextIndex;

  private Parser(Command<R> tool, List<String> arguments) {
    this.tool = tool;
    this.arguments = arguments;
    this.command = tool;
  }

  /**
   * Parses the arguments according to the tool's definition.
   *
   * @throws Failure on a usage error
   */
  public static <R> Parsed<R> parse(Command<R> tool, List<String> arguments) {
    return new Parser<>(tool, arguments).parse();
  }

  private Parsed<R> parse() {
    boolean optionsEnded = false;
    while (nextIndex < arguments.size()) {
      String argument = arguments.get(nextIndex++);
      // A negative number is an operand, as in "mosq signal -9 ID", unless an option has that name.
      boolean isOption =
          argument.length() > 1
              && argument.charAt(0) == '-'
              && (!Character.isDigit(argument.charAt(1)) || hasOption(argument.substring(0, 2)))
              && !command.isOperandWithDash(argument);
      if (optionsEnded || !isOption) {
        parsePositional(argument);
        optionsEnded |= command.stopsAtOperand() && !operands.isEmpty();
      } else if (argument.equals("--")) {
        optionsEnded = true;
      } else if (argument.startsWith("--")) {
        parseLongOption(argument);
      } else {
        parseShortOptions(argument);
      }
    }
    Parsed<R> parsed = new Parsed<>(tool, command, values, operands);
    if (!parsed.has(Common.HELP) && !parsed.has(Common.VERSION)) {
      validate(parsed);
    }
    return parsed;
  }

  private boolean hasOption(String name) {
    return command.options().stream().anyMatch(option -> option.names().contains(name));
  }

  private void parsePositional(String argument) {
    if (command.name().equals(tool.name()) && !tool.verbs().isEmpty() && operands.isEmpty()) {
      if (argument.equals("help")
          && tool.verbs().stream().noneMatch(subcommand -> subcommand.isCalled(argument))) {
        addValue(Common.HELP, "");
        return;
      }
      command = findSubcommand(argument);
      // Options before the subcommand were parsed as the tool's; check that they are still valid.
      values.keySet().forEach(option -> findOption(option.name(), option.name()));
    } else {
      operands.add(argument);
    }
  }

  private Command<R> findSubcommand(String argument) {
    List<String> names = new ArrayList<>();
    for (Command<R> subcommand : tool.verbs()) {
      if (subcommand.isCalled(argument)) {
        return subcommand;
      }
    }
    if (tool.hintFor(argument) != null) {
      throw Failure.usage("unknown subcommand '" + argument + "'", tool.hintFor(argument));
    }
    tool.verbs().forEach(subcommand -> names.addAll(subcommand.names()));
    String nearest = Nearest.to(argument, names);
    String suggestion = nearest == null ? suggestAssignment(argument) : nearest;
    throw Failure.usage(
        "unknown subcommand '" + argument + "'",
        suggestion == null
            ? "run '" + tool.name() + " --help' to list the subcommands"
            : "did you mean " + tool.name() + " " + suggestion + "?");
  }

  /**
   * Suggests {@code --set NAME=VALUE} for the input {@code NAME VALUE} or {@code NAME=VALUE}, or
   * returns null.
   */
  private String suggestAssignment(String argument) {
    boolean hasValue = argument.indexOf('=') > 0;
    if (tool.setting() == null || !hasValue && nextIndex == arguments.size()) {
      return null;
    }
    return tool.setting().name()
        + " "
        + (hasValue ? argument : argument + "=" + arguments.get(nextIndex));
  }

  private void parseLongOption(String argument) {
    int equalsIndex = argument.indexOf('=');
    String name = equalsIndex < 0 ? argument : argument.substring(0, equalsIndex);
    Option option = findOption(name, argument);
    if (option.isFlag()) {
      if (equalsIndex >= 0) {
        throw Failure.usage(name + " does not take a value", /* hint= */ null);
      }
      addValue(option, "");
    } else {
      addValue(
          option,
          equalsIndex >= 0
              ? requireNonEmpty(option, argument.substring(equalsIndex + 1))
              : nextValue(option));
    }
  }

  private void parseShortOptions(String argument) {
    for (int i = 1; i < argument.length(); i++) {
      Option option = findOption("-" + argument.charAt(i), argument);
      if (option.isFlag()) {
        addValue(option, "");
      } else {
        String rest = argument.substring(i + 1);
        addValue(
            option,
            rest.isEmpty() ? nextValue(option) : rest.startsWith("=") ? rest.substring(1) : rest);
        return;
      }
    }
  }

  private String nextValue(Option option) {
    if (option.isValueOptional()) {
      return "";
    }
    if (nextIndex == arguments.size()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), /* hint= */ null);
    }
    return requireNonEmpty(option, arguments.get(nextIndex++));
  }

  /**
   * Rejects an empty value unless the tool is lenient, because it usually comes from an unset
   * variable.
   */
  private String requireNonEmpty(Option option, String value) {
    if (value.isEmpty() && !tool.isLenient()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), /* hint= */ null);
    }
    return value;
  }

  private void addValue(Option option, String value) {
    List<String> optionValues = values.computeIfAbsent(option, key -> new ArrayList<>());
    if (!optionValues.isEmpty() && !option.repeats() && !option.isFlag() && !tool.isLenient()) {
      throw Failure.usage(option.name() + " was given more than once", /* hint= */ null);
    }
    optionValues.add(value);
  }

  private Option findOption(String name, String argument) {
    List<String> names = new ArrayList<>();
    for (List<Option> options : List.of(command.options(), tool.common())) {
      for (Option option : options) {
        if (option.names().contains(name)) {
          return option;
        }
        names.addAll(option.names());
      }
    }
    throw Failure.usage(
        "unknown option "
            + name
            + (name.equals(argument) || argument.startsWith("--") ? "" : " in '" + argument + "'"),
        unknownOptionHint(name, names));
  }

  private String unknownOptionHint(String name, List<String> knownNames) {
    if (command.hintFor(name) != null) {
      return command.hintFor(name);
    }
    String nearest = name.startsWith("--") ? suggestOption(name, knownNames) : null;
    String commandName =
        tool.name().equals(command.name()) ? tool.name() : tool.name() + " " + command.name();
    return nearest == null
        ? "run '" + commandName + " --help' to list the options"
        : "did you mean " + nearest + "?";
  }

  /** Returns the one or two options that start with the name, else the nearest one, else null. */
  private static String suggestOption(String name, List<String> names) {
    List<String> prefixMatches =
        names.stream().filter(candidate -> candidate.startsWith(name)).distinct().toList();
    return prefixMatches.isEmpty() || prefixMatches.size() > 2
        ? Nearest.to(name, names)
        : String.join(" or ", prefixMatches);
  }

  private void validate(Parsed<R> parsed) {
    if (command.action() == null && !command.verbs().isEmpty()) {
      throw Failure.usage(
          "missing subcommand: expected one of "
              + String.join(", ", tool.verbs().stream().map(Command::name).toList()),
          "run '" + tool.name() + " --help' for details");
    }
    int minOperands = 0;
    long maxOperands = 0;
    for (Operand operand : command.operands()) {
      if (operands.size() < minOperands + operand.least()) {
        throw Failure.usage(
            "missing argument " + operand.label(), "usage: " + Help.synopsis(tool, command));
      }
      minOperands += operand.least();
      maxOperands += operand.most();
    }
    if (operands.size() > maxOperands) {
      throw Failure.usage(
          "unexpected argument '" + operands.get((int) maxOperands) + "'",
          "usage: " + Help.synopsis(tool, command));
    }
    for (Map.Entry<Option, List<String>> entry : parsed.values().entrySet()) {
      Option option = entry.getKey();
      if (option.values().kind() == Values.Kind.WORDS) {
        entry.getValue().forEach(value -> checkKeyword(option, value));
      }
    }
  }

  private void checkKeyword(Option option, String value) {
    try {
      option.values().check(option.name(), value);
    } catch (Failure failure) {
      throw failure.hint() != null
          ? failure
          : Failure.usage(failure.getMessage(), command.hintFor(option.name()));
    }
  }
}
