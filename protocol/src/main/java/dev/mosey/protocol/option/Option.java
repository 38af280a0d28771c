package dev.mosey.protocol.option;

import java.util.List;

/**
 * A command-line option.
 *
 * @param names its names, short before long: {@code -p}, {@code --priority}
 * @param label the name of its value in help, or null for a flag
 * @param help a one-sentence description
 * @param repeats true if it may be given several times
 * @param values its possible values
 */
public record Option(
    List<String> names, String label, String help, boolean repeats, Values values) {
  /** Copies the names. */
  public Option {
    names = List.copyOf(names);
  }

  /** Creates an option without a value, from names such as {@code "-f, --follow"}. */
  public static Option flag(String names, String help) {
    return new Option(split(names), /* label= */ null, help, /* repeats= */ false, Values.ANY);
  }

  /**
   * Creates an option with a value, from names such as {@code "-p, --priority"} and a label such as
   * {@code "N"}.
   */
  public static Option value(String names, String label, String help) {
    return new Option(split(names), label, help, /* repeats= */ false, Values.ANY);
  }

  /**
   * Creates an option whose value is optional and must be attached, as in {@code -q} or {@code
   * -q7}.
   */
  public static Option maybe(String names, String label, String help) {
    return new Option(split(names), "[" + label + "]", help, /* repeats= */ false, Values.ANY);
  }

  /** Returns a copy that may be given several times. */
  public Option many() {
    return new Option(names, label, help, /* repeats= */ true, values);
  }

  /**
   * Returns a copy with these possible values, which are used for completion and to validate
   * keywords.
   */
  public Option of(Values candidates) {
    return new Option(names, label, help, repeats, candidates);
  }

  /** Returns a copy without these names. */
  Option without(List<String> excludedNames) {
    List<String> remainingNames =
        names.stream().filter(name -> !excludedNames.contains(name)).toList();
    return new Option(remainingNames, label, help, repeats, values);
  }

  /** True if the option takes no value. */
  public boolean isFlag() {
    return label == null;
  }

  /** True if the value may be omitted; see {@link #maybe}. */
  public boolean isValueOptional() {
    return label != null && label.startsWith("[");
  }

  /** True if the value is a comma-separated list, with a label such as {@code NODE,..}. */
  public boolean isList() {
    return label != null && label.endsWith(",..");
  }

  /** Returns the name used in messages, which is the long name if there is one. */
  public String name() {
    return names.getLast();
  }

  /** Compares only the names, which is fast and sufficient within one command. */
  @Override
  public boolean equals(Object other) {
    return other instanceof Option that && names.equals(that.names);
  }

  @Override
  public int hashCode() {
    return names.hashCode();
  }

  private static List<String> split(String names) {
    return List.of(names.split(", "));
  }
}
