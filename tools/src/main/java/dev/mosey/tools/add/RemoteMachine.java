package dev.mosey.tools.add;

import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Map;

/**
 * What a machine has said of itself.
 *
 * @param said values by the names that {@code there.sh} gives them
 */
record RemoteMachine(Map<String, String> said) {
  private static final int KB_OF_MB = 1024;

  String text(String name) {
    return said.getOrDefault(name, "").strip();
  }

  /** A number; 0 when it was not said. */
  long number(String name) {
    String text = text(name);
    return text.matches("[0-9]{1,18}") ? Long.parseLong(text) : 0;
  }

  long megabytes(String name) {
    return number(name) / KB_OF_MB;
  }

  /** The user's own nodes there, as {@code mosixd status} shows them. */
  List<JsonValue> nodes() {
    try {
      return JsonText.parse(text("nodes")).get("items").items();
    } catch (IllegalArgumentException noneOrOdd) {
      return List.of();
    }
  }

  /** The first line of an answer of several, without the name of who said it. */
  static String firstLine(String answer) {
    return answer.replaceFirst("\t.*", "").replaceFirst("^[a-z-]+: ", "").strip();
  }

  /** The hint below it, or null. */
  static String hint(String answer) {
    int at = answer.indexOf("\thint: ");
    return at < 0 ? null : answer.substring(at + "\thint: ".length()).replaceFirst("\t.*", "");
  }
}
