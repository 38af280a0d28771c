package dev.mosey.tools.output;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Formats the fields of a node for {@code mosctl} and {@code mon}. */
public final class NodeText {
  private NodeText() {}

  /** Returns the mode, or null if unknown. The API reports a drained node as {@code draining}. */
  public static String mode(JsonValue node) {
    String mode = node.text(NodeKey.MODE);
    return "draining".equals(mode) && node.number(NodeKey.RUNNING) == 0 ? "drained" : mode;
  }

  /** Says whether a node that is away sleeps, was stopped or has vanished. */
  public static String absence(JsonValue node) {
    if (node.isTrue(NodeKey.ASLEEP)) {
      return "asleep";
    }
    return node.isTrue(NodeKey.SHUT_DOWN) ? "shut down" : "unreachable";
  }

  /** Returns why the node takes no new tasks, if a reason is known, and why it withholds GPUs. */
  public static List<String> problems(JsonValue node) {
    return Stream.concat(
            Stream.ofNullable(node.text(NodeKey.REASON)), node.texts(NodeKey.GPU_FAULTS).stream())
        .toList();
  }

  /** Describes each snapshot that the node is copying. */
  public static List<String> copies(JsonValue node) {
    return node.get(NodeKey.COPYING).members().entrySet().stream()
        .map(copy -> "software of " + copy.getKey() + " (" + copy.getValue().asText() + "%)")
        .toList();
  }

  /** Describes a measured GPU, as in {@code 0: load 93%, memory 12G of 24G}. */
  public static String gpu(JsonValue gpu) {
    return gpu.text("index")
        + ": load "
        + (gpu.has("load_percent") ? gpu.text("load_percent") + "%" : "unknown")
        + ", memory "
        + (gpu.has("memory_used_mb")
            ? Units.formatSize(gpu.number("memory_used_mb"))
                + " of "
                + Units.formatSize(gpu.number("memory_total_mb"))
            : "unknown")
        + (gpu.isTrue("occupied") ? ", occupied by other programs" : "");
  }

  /** Describes the GPUs with these comma-separated indices, with the node's measurements if any. */
  public static String gpus(JsonValue node, String indices) {
    return Stream.of(indices.split(","))
        .map(index ->
            node.get(NodeKey.GPUS).items().stream()
                .filter(gpu -> index.equals(gpu.text("index")))
                .findAny()
                .map(NodeText::gpu)
                .orElse(index))
        .collect(Collectors.joining("; "));
  }

  /** Returns the slots that tasks hold: one per core, and at least one per task. NaN if unknown. */
  public static double usedSlots(JsonValue node) {
    double cores = node.get(NodeKey.ALLOCATED).number("cores");
    double tasks = node.number(NodeKey.RUNNING);
    // A node that declares its cores separately counts only tasks against its slots.
    return cores > tasks && !node.get(NodeKey.RESOURCES).has("cores") ? Math.ceil(cores) : tasks;
  }

  /** Formats the used and total slots like {@code 3/8}, or returns null if unknown. */
  public static String slots(JsonValue node) {
    return node.has(NodeKey.RUNNING)
        ? (long) usedSlots(node) + "/" + node.text(NodeKey.SLOTS, "-")
        : null;
  }
}
