package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Map;

/**
 * The facts that a remote machine has reported.
 *
 * @param facts the values, keyed by the names that {@code there.sh} prints
 */
record RemoteMachine(Map<String, String> facts) {
  private static final int KB_PER_MB = 1024;

  String text(String name) {
    return facts.getOrDefault(name, "").strip();
  }

  /** Returns 0 if the value is missing or not a number. */
  long number(String name) {
    String text = text(name);
    return text.matches("[0-9]{1,18}") ? Long.parseLong(text) : 0;
  }

  long megabytes(String name) {
    return number(name) / KB_PER_MB;
  }

  /** Returns the user's nodes on the machine, as listed by {@code mosixd status}. */
  List<JsonValue> nodes() {
    try {
      return JsonText.parse(text("nodes")).get("items").items();
    } catch (IllegalArgumentException missingOrInvalid) {
      return List.of();
    }
  }

  List<String> nodeNames() {
    return nodes().stream().map(node -> node.text("name", "")).toList();
  }

  boolean hasRunningNode() {
    return nodes().stream().anyMatch(node -> node.has("pid"));
  }

  /** Fails unless the account on the machine has this cluster's key. */
  void checkMember(String fingerprint) {
    if (!text("key").equals(fingerprint)) {
      throw Failure.refused(
          "found no node of this cluster on that machine",
          "check the user and host name; use sudo if the nodes are system services");
    }
  }

  /** Returns the first line of tab-separated command output, without the program name prefix. */
  static String firstLine(String output) {
    return output.replaceFirst("\t.*", "").replaceFirst("^[a-z-]+: ", "").strip();
  }

  /** Returns the hint line of tab-separated command output, or null. */
  static String hint(String output) {
    int index = output.indexOf("\thint: ");
    return index < 0
        ? null
        : output.substring(index + "\thint: ".length()).replaceFirst("\t.*", "");
  }
}
