package dev.mosey.protocol.option;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A parsed command line.
 *
 * @param <R> the context type that is passed to actions
 * @param tool the program
 * @param command the selected subcommand, or the program itself
 * @param values each option's values, in order; a flag has an empty string per occurrence
 * @param operands the positional arguments, in order
 */
public record Parsed<R>(
    Command<R> tool, Command<R> command, Map<Option, List<String>> values, List<String> operands) {
  /** Makes immutable copies of the collections. */
  public Parsed {
    values = Map.copyOf(new LinkedHashMap<>(values));
    operands = List.copyOf(operands);
  }

  /** Whether the option was given. */
  public boolean has(Option option) {
    return values.containsKey(option);
  }

  /** Returns the option's last value, or null if it was not given. */
  public String text(Option option) {
    List<String> optionValues = values.get(option);
    return optionValues == null ? null : optionValues.getLast();
  }

  /** Returns the option's last value, or the default if it was not given. */
  public String text(Option option, String defaultValue) {
    return has(option) ? text(option) : defaultValue;
  }

  /** Returns all values of a repeatable option. */
  public List<String> all(Option option) {
    return values.getOrDefault(option, List.of());
  }

  /** Parses the option as an integer in an inclusive range. Returns null if it was not given. */
  public Long number(Option option, long min, long max) {
    String text = text(option);
    if (text == null) {
      return null;
    }
    try {
      long value = Long.parseLong(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException ignored) {
      // Reported as a usage error below.
    }
    throw Failure.usage(
        "invalid value '"
            + text
            + "' for "
            + option.name()
            + ": expected an integer "
            + (max == Long.MAX_VALUE ? "of at least " + min : "from " + min + " to " + max),
        /* hint= */ null);
  }

  /**
   * Parses the option as an integer in an inclusive range. Returns the default if it was not given.
   */
  public long number(Option option, long defaultValue, long min, long max) {
    Long value = number(option, min, max);
    return value == null ? defaultValue : value;
  }

  /** Returns the first operand. */
  public String operand() {
    return operands.getFirst();
  }
}
