package dev.mosey.protocol.option;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A command line, understood.
 *
 * @param <R> what its verbs are given when they run
 * @param tool the program
 * @param command the verb, or the program itself
 * @param values what each option was given, in order; of a switch one empty text for each time
 * @param operands in order
 */
public record Parsed<R>(
    Command<R> tool, Command<R> command, Map<Option, List<String>> values, List<String> operands) {
  /** Copies. */
  public Parsed {
    values = Map.copyOf(new LinkedHashMap<>(values));
    operands = List.copyOf(operands);
  }

  /** Whether the option was given. */
  public boolean has(Option option) {
    return values.containsKey(option);
  }

  /** The value of an option, or null when it was not given. */
  public String text(Option option) {
    List<String> all = values.get(option);
    return all == null ? null : all.getLast();
  }

  /** The value of an option, or another when it was not given. */
  public String text(Option option, String otherwise) {
    return has(option) ? text(option) : otherwise;
  }

  /** All values of an option that repeats. */
  public List<String> all(Option option) {
    return values.getOrDefault(option, List.of());
  }

  /** A whole number, or null when it was not given. */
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
      // said below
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

  /** A whole number, or another when it was not given. */
  public long number(Option option, long otherwise, long least, long most) {
    Long given = number(option, least, most);
    return given == null ? otherwise : given;
  }

  /** The only or first operand. */
  public String operand() {
    return operands.getFirst();
  }
}
