package dev.mosey.examples;

import java.util.List;

/** Parses numeric arguments, with a one-line error message for invalid values. */
final class Arguments {
  private Arguments() {}

  static int parseInt(List<String> arguments, int position, String description, int min, int max) {
    return (int) parseLong(arguments, position, description, min, max);
  }

  static long parseLong(
      List<String> arguments, int position, String description, long min, long max) {
    String requirement = description + " must be " + min + " to " + max;
    if (position >= arguments.size()) {
      throw new IllegalArgumentException(requirement + "; it is missing");
    }
    String argument = arguments.get(position);
    try {
      long number = Long.parseLong(argument);
      if (number >= min && number <= max) {
        return number;
      }
    } catch (NumberFormatException notANumber) {
      // Falls through to the out-of-range error, which states the expected value.
    }
    throw new IllegalArgumentException(requirement + ", not '" + argument + "'");
  }
}
