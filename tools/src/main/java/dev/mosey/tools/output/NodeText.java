package dev.mosey.tools.output;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.List;

/** Formats the fields of a node for {@code mosctl} and {@code mon}. */
public final class NodeText {
  private NodeText() {}

  /** Returns the mode, or null if unknown. The API reports a drained node as {@code draining}. */
  public static String mode(JsonValue node) {
    String mode = node.text(NodeKey.MODE);
    return "draining".equals(mode) && node.number(NodeKey.RUNNING) == 0 ? "drained" : mode;
  }

  /** Describes each snapshot that the node is copying. */
  public static List<String> copies(JsonValue node) {
    return node.get(NodeKey.COPYING).members().entrySet().stream()
        .map(copy -> "software of " + copy.getKey() + " (" + copy.getValue().asText() + "%)")
        .toList();
  }
}
