package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.job.SignalNames;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Parses a command line as Slurm's commands do: the last value of a repeated option wins, and long
 * names may be abbreviated.
 */
public final class SlurmArguments {
  /** Whether an option takes a value. The ordinal is the number of colons in its specification. */
  private enum Arity {
    NONE,
    REQUIRED,
    /** An optional value, which must be part of the same argument. */
    OPTIONAL
  }

  private final String command;
  private final Map<String, Arity> arityByName = new LinkedHashMap<>();
  private final Map<Character, String> namesByLetter = new LinkedHashMap<>();
  private final boolean stopsAtOperand;

  /**
   * Creates a parser from getopt-style specifications such as {@code n,name:}. The letter may be
   * omitted. One colon means a required value, and two mean an optional value.
   *
   * @param stopsAtOperand true if the first operand ends option parsing
   */
  public SlurmArguments(String command, boolean stopsAtOperand, String... specifications) {
    this.command = command;
    this.stopsAtOperand = stopsAtOperand;
    for (String text : specifications) {
      for (String option : text.split(" ")) {
        String names = option.replace(":", "");
        int colons = option.length() - names.length();
        String name = names.substring(names.indexOf(',') + 1);
        arityByName.put(name, Arity.values()[colons]);
        if (names.indexOf(',') == 1) {
          namesByLetter.put(names.charAt(0), name);
        }
      }
    }
  }

  /** The option values, keyed by long name, and the operands. */
  public record Result(Map<String, String> options, List<String> operands) {
    public boolean has(String name) {
      return options.containsKey(name);
    }

    public String text(String name) {
      return options.get(name);
    }
  }

  /**
   * Parses the arguments.
   *
   * @throws Failure a usage error for an unknown option or a missing or unexpected value
   */
  public Result parse(List<String> arguments) {
    Map<String, String> values = new LinkedHashMap<>();
    List<String> operands = new ArrayList<>();
    int nextIndex = 0;
    while (nextIndex < arguments.size()) {
      String argument = arguments.get(nextIndex++);
      if (argument.equals("--")) {
        operands.addAll(arguments.subList(nextIndex, arguments.size()));
        break;
      }
      if (argument.length() < 2 || argument.charAt(0) != '-') {
        operands.add(argument);
        if (stopsAtOperand) {
          operands.addAll(arguments.subList(nextIndex, arguments.size()));
          break;
        }
        continue;
      }
      nextIndex =
          argument.startsWith("--")
              ? parseLongOption(argument, arguments, nextIndex, values)
              : parseShortOptions(argument, arguments, nextIndex, values);
    }
    return new Result(values, operands);
  }

  /** Parses a signal name or number; {@code example} shows valid usage in the error's hint. */
  public static int parseSignal(String text, String example) {
    try {
      return SignalNames.parseSignal(text);
    } catch (Failure e) {
      throw Failure.usage(
          "invalid signal '" + text + "' for --signal",
          "use a signal name or number, e.g. '" + example + "'");
    }
  }

  private int parseLongOption(
      String argument, List<String> arguments, int nextIndex, Map<String, String> values) {
    int equalsIndex = argument.indexOf('=');
    String name =
        expandAbbreviation(
            argument.substring(2, equalsIndex < 0 ? argument.length() : equalsIndex));
    Arity arity = arityByName.get(name);
    if (equalsIndex >= 0 && arity == Arity.NONE) {
      throw Failure.usage("option --" + name + " does not take a value", /* hint= */ null);
    }
    if (equalsIndex < 0 && arity == Arity.REQUIRED) {
      put(values, name, requireValue("--" + name, arguments, nextIndex));
      return nextIndex + 1;
    }
    put(values, name, equalsIndex < 0 ? "" : argument.substring(equalsIndex + 1));
    return nextIndex;
  }

  private int parseShortOptions(
      String argument, List<String> arguments, int nextIndex, Map<String, String> values) {
    for (int i = 1; i < argument.length(); i++) {
      String name = namesByLetter.get(argument.charAt(i));
      if (name == null) {
        throw unknownOption("-" + argument.charAt(i));
      }
      String rest = argument.substring(i + 1);
      if (arityByName.get(name) == Arity.NONE) {
        values.put(name, "");
        continue;
      }
      boolean isValueInNextArgument = rest.isEmpty() && arityByName.get(name) == Arity.REQUIRED;
      put(
          values,
          name,
          isValueInNextArgument
              ? requireValue("-" + argument.charAt(i), arguments, nextIndex)
              : rest);
      return isValueInNextArgument ? nextIndex + 1 : nextIndex;
    }
    return nextIndex;
  }

  /** Stores a value. Repeated --jobs values accumulate; for other options the last one wins. */
  private static void put(Map<String, String> values, String name, String value) {
    values.merge(
        name,
        value,
        (oldValue, newValue) -> name.equals("jobs") ? oldValue + "," + newValue : newValue);
  }

  private static String requireValue(String option, List<String> arguments, int nextIndex) {
    if (nextIndex == arguments.size()) {
      throw Failure.usage("option " + option + " requires a value", /* hint= */ null);
    }
    return arguments.get(nextIndex);
  }

  private String expandAbbreviation(String prefix) {
    if (arityByName.containsKey(prefix)) {
      return prefix;
    }
    List<String> candidates =
        arityByName.keySet().stream().filter(name -> name.startsWith(prefix)).toList();
    if (candidates.size() != 1 || prefix.isEmpty()) {
      throw unknownOption("--" + prefix);
    }
    return candidates.getFirst();
  }

  private Failure unknownOption(String option) {
    return Failure.usage(
        "unknown or unsupported option " + option,
        "run '" + command + " --help' to see the supported options");
  }
}
