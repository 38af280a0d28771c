package dev.mosey.protocol.option;

/**
 * A positional command-line argument.
 *
 * @param label its name in help
 * @param help a one-sentence description
 * @param least the minimum number of occurrences
 * @param most the maximum number of occurrences
 * @param values its possible values
 */
public record Operand(String label, String help, int least, int most, Values values) {
  /** Creates an operand that must occur exactly once. */
  public static Operand one(String label, Values values, String help) {
    return new Operand(label, help, 1, 1, values);
  }

  /** Creates an operand that may occur at most once. */
  public static Operand maybe(String label, Values values, String help) {
    return new Operand(label, help, 0, 1, values);
  }

  /** Creates an operand that may occur zero or more times. */
  public static Operand any(String label, Values values, String help) {
    return new Operand(label, help, 0, Integer.MAX_VALUE, values);
  }

  /** Creates an operand that must occur at least once. */
  public static Operand some(String label, Values values, String help) {
    return new Operand(label, help, 1, Integer.MAX_VALUE, values);
  }

  /** Formats the operand for a usage line, such as {@code ID...} or {@code [NODE]}. */
  public String synopsis() {
    String text = most > 1 ? label + "..." : label;
    return least == 0 ? "[" + text + "]" : text;
  }
}
