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
    List<String> all = values.get(option);
    return all == null ? null : all.getLast();
  }

  /** Returns the option's last value, or the default if it was not given. */
  public String text(Option option, String otherwise) {
    return has(option) ? text(option) : otherwise;
  }

  /** Returns all values of a repeatable option. */
  public List<String> all(Option option) {
    return values.getOrDefault(option, List.of());
  }

  /** Parses the option as an integer in an inclusive range. Returns null if it was not given. */
  public Long number(Option option, long least, long most) {
    String text = text(option);
    if (text == null) {
      return null;
    }
    try {
      long value = Long.parseLong(text);
      if (value >= least && value <= most) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported as a usage error below.
    }
    throw Failure.usage(
        "invalid value '"
            + text
            + "' for "
            + option.name()
            + ": expected an integer "
            + (most == Long.MAX_VALUE ? "of at least " + least : "from " + least + " to " + most),
        null);
  }

  /**
   * Parses the option as an integer in an inclusive range. Returns the default if it was not given.
   */
  public long number(Option option, long otherwise, long least, long most) {
    Long given = number(option, least, most);
    return given == null ? otherwise : given;
  }

  /** Returns the first operand. */
  public String operand() {
    return operands.getFirst();
  }
}
