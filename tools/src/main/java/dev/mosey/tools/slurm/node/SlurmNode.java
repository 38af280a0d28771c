package dev.mosey.tools.slurm.node;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.slurm.format.RowOrder;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A node with Slurm's notions of state and allocation.
 *
 * @param json the node as returned by the API
 */
public record SlurmNode(JsonValue json) {
  /** The node states that occur in Mosey, in Slurm's sort order. */
  public enum State {
    IDLE("idle", "idle"),
    ALLOCATED("alloc", "allocated"),
    MIXED("mix", "mixed"),
    DRAINED("drain", "drained"),
    DRAINING("drng", "draining"),
    DOWN("down*", "down*");

    private final String shortName;
    private final String longName;

    State(String shortName, String longName) {
      this.shortName = shortName;
      this.longName = longName;
    }

    @SuppressWarnings("EnumOrdinal") // The key is never stored or printed.
    public String sortKey() {
      return Integer.toString(ordinal());
    }

    public String shortName() {
      return shortName;
    }

    public String longName() {
      return longName;
    }
  }

  /** Converts nodes from the API, and sorts them by name. */
  public static List<SlurmNode> sorted(List<JsonValue> nodes) {
    return nodes.stream()
        .map(SlurmNode::new)
        .sorted(Comparator.comparing(node -> RowOrder.naturalKey(node.name())))
        .toList();
  }

  public String name() {
    return json.text(NodeKey.NAME);
  }

  public boolean isResponding() {
    return json.text(NodeKey.STATE, "up").equals("up");
  }

  /** True if the node accepts new tasks. */
  public boolean isAvailable() {
    return isResponding() && json.text(NodeKey.MODE, "open").equals("open");
  }

  public long cpus() {
    return (long) json.number(NodeKey.SLOTS);
  }

  /**
   * Returns the memory that jobs may request, which is a share of the machine's on a trial node.
   */
  public double memoryMb() {
    JsonValue resources = json.get(NodeKey.RESOURCES);
    return resources.has("memory_mb")
        ? resources.number("memory_mb")
        : json.number(NodeKey.MEMORY_TOTAL_MB);
  }

  /** Returns the allocated CPUs. Older nodes report only the number of tasks. */
  public long allocatedCpus() {
    return isResponding()
        ? Math.min(
            cpus(), Math.max(allocated(Resources.CORES), (long) json.number(NodeKey.RUNNING)))
        : 0;
  }

  public long allocated(String resource) {
    return (long) Math.ceil(json.get(NodeKey.ALLOCATED).number(resource));
  }

  public State state() {
    if (!isResponding()) {
      return State.DOWN;
    }
    if (isAvailable()) {
      return allocationState();
    }
    return allocatedCpus() == 0 ? State.DRAINED : State.DRAINING;
  }

  private State allocationState() {
    if (allocatedCpus() == 0) {
      return State.IDLE;
    }
    return allocatedCpus() < cpus() ? State.MIXED : State.ALLOCATED;
  }

  /** Returns the base state and its flags, such as {@code idle+drain}. */
  public String stateWithFlags() {
    return isResponding()
        ? allocationState().longName() + (isAvailable() ? "" : "+drain")
        : "down+not_responding";
  }

  /** True if the node or one of its GPUs is unavailable. */
  public boolean hasReason() {
    return !isAvailable() || json.has(NodeKey.GPU_FAULTS);
  }

  /** Returns why the node or a GPU is unavailable, or {@code none}. */
  public String reason() {
    if (!isResponding()) {
      return json.isTrue(NodeKey.ASLEEP)
          ? "Asleep"
          : json.isTrue(NodeKey.SHUT_DOWN) ? "Shut down" : "Not responding";
    }
    if (!NodeText.problems(json).isEmpty()) {
      return String.join("; ", NodeText.problems(json));
    }
    return isAvailable() ? "none" : json.text(NodeKey.CLOSED, json.text(NodeKey.MODE));
  }

  /** Parses a state filter, in which a comma means "or" and an ampersand means "and". */
  public static Predicate<SlurmNode> parseStates(String text) {
    Predicate<SlurmNode> filter = node -> false;
    for (String alternative : text.split(",")) {
      filter =
          filter.or(
              Stream.of(alternative.split("&"))
                  .map(SlurmNode::parseState)
                  .reduce(node -> true, Predicate::and));
    }
    return filter;
  }

  private static Predicate<SlurmNode> parseState(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "all" -> node -> true;
      case "idle" -> node -> node.state() == State.IDLE;
      case "alloc", "allocated" -> node -> node.allocatedCpus() > 0;
      case "mix", "mixed" -> node -> node.allocationState() == State.MIXED;
      case "drain" -> node -> node.isResponding() && !node.isAvailable();
      case "drained" -> node -> node.state() == State.DRAINED;
      case "drng", "draining" -> node -> node.state() == State.DRAINING;
      case "down", "no_respond" -> node -> !node.isResponding();
      case "cloud",
          "comp",
          "completing",
          "fail",
          "future",
          "futr",
          "maint",
          "npc",
          "perfctrs",
          "planned",
          "power_down",
          "powered_down",
          "powering_down",
          "powering_up",
          "reboot",
          "reboot_issued",
          "reboot_requested",
          "resv",
          "reserved",
          "unk",
          "unknown" ->
          node -> false;
      default ->
          throw Failure.refused(
              "invalid node state '" + name + "'",
              "use idle, mixed, allocated, drain, drained, draining or down");
    };
  }
}
