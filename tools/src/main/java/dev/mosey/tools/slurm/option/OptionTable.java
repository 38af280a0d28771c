package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.slurm.option.OptionValues.Setting;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * All options of one Slurm command. The table parses as Slurm does: long names may be abbreviated,
 * the last value wins, and the command line overrides the environment. {@link SlurmCommand} derives
 * the help from the same table.
 */
public final class OptionTable {
  private final String command;
  private final Map<String, SlurmOption> optionsByKey;
  private final Map<String, SlurmOption> optionsByName = new LinkedHashMap<>();
  private final boolean stopsAtOperand;

  private OptionTable(
      String command, Map<String, SlurmOption> optionsByKey, boolean stopsAtOperand) {
    this.command = command;
    this.optionsByKey = optionsByKey;
    this.stopsAtOperand = stopsAtOperand;
    for (SlurmOption option : optionsByKey.values()) {
      for (String name : option.syntax().names()) {
        if (optionsByName.put(name, option) != null) {
          throw new IllegalArgumentException(command + " declares " + name + " twice");
        }
      }
    }
  }

  /**
   * Creates a table, and adds the help and version options. A later option replaces an earlier one
   * with the same key.
   */
  @SafeVarargs
  public static OptionTable of(String command, List<SlurmOption>... groups) {
    Map<String, SlurmOption> options = new LinkedHashMap<>();
    boolean isHelpLetterTaken = false;
    for (List<SlurmOption> group : groups) {
      for (SlurmOption option : group) {
        options.put(option.key(), option);
        isHelpLetterTaken |= option.syntax().names().contains("-h");
      }
    }
    options.put(
        "help",
        SlurmOption.flag(isHelpLetterTaken ? "--help, --usage" : "-h, --help, --usage", ""));
    options.put("version", SlurmOption.flag("-V, --version", ""));
    return new OptionTable(command, options, /* stopsAtOperand= */ false);
  }

  /** Returns a copy in which the first operand ends option parsing. */
  public OptionTable stoppingAtOperand() {
    return new OptionTable(command, optionsByKey, /* stopsAtOperand= */ true);
  }

  /** Returns a copy with more input variables, given as whitespace-separated VARIABLE=KEY pairs. */
  public OptionTable withVariables(String pairs) {
    Map<String, SlurmOption> options = new LinkedHashMap<>(optionsByKey);
    for (String pair : pairs.strip().split("\\s+")) {
      String[] parts = pair.split("=", 2);
      options.put(parts[1], Objects.requireNonNull(options.get(parts[1]), pair).env(parts[0]));
    }
    return new OptionTable(command, options, stopsAtOperand);
  }

  public String command() {
    return command;
  }

  public List<SlurmOption> options() {
    return List.copyOf(optionsByKey.values());
  }

  SlurmOption option(String key) {
    return Objects.requireNonNull(optionsByKey.get(key), key);
  }

  /**
   * Parses the input variables and the arguments, which override them.
   *
   * @throws Failure a usage error for an unknown or rejected option, or a missing value
   */
  public OptionValues parse(List<String> arguments, Map<String, String> environment) {
    OptionValues commandLine = parse(arguments);
    if (commandLine.has("help") || commandLine.has("version")) {
      return commandLine;
    }
    Map<String, Setting> settings = new LinkedHashMap<>();
    for (SlurmOption option : optionsByKey.values()) {
      for (String variable : option.variables()) {
        String value = valueOfVariable(option, environment.get(variable));
        if (value != null) {
          settings.keySet().removeAll(option.rivals());
          store(settings, new Setting(option, value, variable));
        }
      }
    }
    return commandLine.withDefaults(new OptionValues(this, settings, List.of()));
  }

  /** Parses arguments alone, such as those of an {@code #SBATCH} line. */
  public OptionValues parse(List<String> arguments) {
    Map<String, Setting> settings = new LinkedHashMap<>();
    List<String> operands = new ArrayList<>();
    Deque<String> remaining = new ArrayDeque<>(arguments);
    while (!remaining.isEmpty() && (operands.isEmpty() || !stopsAtOperand)) {
      String argument = remaining.removeFirst();
      if (argument.equals("--")) {
        break;
      } else if (argument.startsWith("--")) {
        parseLongOption(argument, remaining, settings);
      } else if (argument.length() > 1 && argument.startsWith("-")) {
        parseLetters(argument, remaining, settings);
      } else {
        operands.add(argument);
      }
    }
    operands.addAll(remaining);
    return new OptionValues(this, settings, operands);
  }

  /** Returns the value that a variable gives to its option, or null if it leaves it unset. */
  private static String valueOfVariable(SlurmOption option, String text) {
    if (text == null || (text.isEmpty() && option.requiresValue())) {
      return null;
    }
    if (option.syntax().isFlag()) {
      return text.matches("(?i)|yes|-?0*[1-9]\\d*") ? "" : null;
    }
    return text;
  }

  private void parseLongOption(
      String argument, Deque<String> remaining, Map<String, Setting> settings) {
    String[] parts = argument.split("=", 2);
    SlurmOption option = findByPrefix(parts[0]);
    if (parts.length == 2 && option.syntax().isFlag()) {
      throw Failure.usage("option " + option.name() + " does not take a value", /* hint= */ null);
    }
    String value = parts.length == 2 ? parts[1] : nextValue(option, option.name(), remaining);
    storeArgument(settings, option, value);
  }

  private void parseLetters(
      String argument, Deque<String> remaining, Map<String, Setting> settings) {
    for (int i = 1; i < argument.length(); i++) {
      String name = "-" + argument.charAt(i);
      SlurmOption option = optionsByName.get(name);
      if (option == null) {
        throw unknownOption(name, /* suggestion= */ null);
      }
      if (!option.syntax().isFlag()) {
        String rest = argument.substring(i + 1);
        storeArgument(settings, option, rest.isEmpty() ? nextValue(option, name, remaining) : rest);
        return;
      }
      storeArgument(settings, option, "");
    }
  }

  private static String nextValue(SlurmOption option, String name, Deque<String> remaining) {
    if (!option.requiresValue()) {
      return "";
    }
    if (remaining.isEmpty()) {
      throw Failure.usage("option " + name + " requires a value", /* hint= */ null);
    }
    return remaining.removeFirst();
  }

  private static void storeArgument(
      Map<String, Setting> settings, SlurmOption option, String value) {
    Setting earlier = option.accumulates() ? settings.get(option.key()) : null;
    String joined = earlier == null ? value : earlier.value() + "," + value;
    store(settings, new Setting(option, joined, /* variable= */ null));
  }

  private static void store(Map<String, Setting> settings, Setting setting) {
    SlurmOption option = setting.option();
    if (option.support() == SlurmOption.Support.REJECTED) {
      throw Failure.usage(
          setting.source() + " is not supported: " + option.syntax().help(),
          setting.variable() == null
              ? "remove the option if you can do without it"
              : "unset the variable if you can do without it");
    }
    setting.addTo(settings);
  }

  private SlurmOption findByPrefix(String prefix) {
    SlurmOption exactMatch = optionsByName.get(prefix);
    if (exactMatch != null) {
      return exactMatch;
    }
    List<SlurmOption> candidates =
        optionsByName.keySet().stream()
            .filter(name -> name.startsWith(prefix))
            .map(optionsByName::get)
            .distinct()
            .toList();
    if (candidates.isEmpty() || prefix.equals("--")) {
      throw unknownOption(prefix, Nearest.to(prefix, optionsByName.keySet()));
    }
    // An option that can never be used does not make the abbreviation of another ambiguous.
    List<SlurmOption> usable =
        candidates.stream()
            .filter(option -> option.support() != SlurmOption.Support.REJECTED)
            .toList();
    if (usable.size() == 1) {
      return usable.getFirst();
    }
    if (candidates.size() > 1) {
      throw Failure.usage(
          "option " + prefix + " is ambiguous",
          "use one of " + String.join(", ", candidates.stream().map(SlurmOption::name).toList()));
    }
    return candidates.getFirst();
  }

  private Failure unknownOption(String name, String suggestion) {
    return Failure.usage(
        "unknown option " + name,
        suggestion == null
            ? "run '" + command + " --help' to see the supported options"
            : "did you mean " + suggestion + "?");
  }
}
