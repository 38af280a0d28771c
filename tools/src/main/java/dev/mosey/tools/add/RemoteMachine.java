package dev.mosey.tools.add;

import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Map;

/**
 * The facts that a remote machine has reported.
 *
 * @param said the values, keyed by the names that {@code there.sh} prints
 */
record RemoteMachine(Map<String, String> said) {
  private static final int KB_OF_MB = 1024;

  String text(String name) {
    return said.getOrDefault(name, "").strip();
  }

  /** Returns 0 if the value is missing or not a number. */
  long number(String name) {
    String text = text(name);
    return text.matches("[0-9]{1,18}") ? Long.parseLong(text) : 0;
  }

  long megabytes(String name) {
    return number(name) / KB_OF_MB;
  }

  /** Returns the user's nodes on the machine, as listed by {@code mosixd status}. */
  List<JsonValue> nodes() {
    try {
      return JsonText.parse(text("nodes")).get("items").items();
    } catch (IllegalArgumentException noneOrOdd) {
      return List.of();
    }
  }

  /** Returns the first line of tab-separated command output, without the program name prefix. */
  static String firstLine(String answer) {
    return answer.replaceFirst("\t.*", "").replaceFirst("^[a-z-]+: ", "").strip();
  }

  /** Returns the hint line of tab-separated command output, or null. */
  static String hint(String answer) {
    int at = answer.indexOf("\thint: ");
    return at < 0 ? null : answer.substring(at + "\thint: ".length()).replaceFirst("\t.*", "");
  }
}
