package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Derives from Slurm's options over how many nodes a job or step spreads, and what each node needs.
 */
public final class NodeSpread {
  /** The range of nodes of a job that must keep to one node. */
  public static final String ONE_NODE = "1-1";

  private static final Pattern NODE_RANGE = Pattern.compile("(\\d{1,9})(-(\\d{1,9})?)?");

  private final OptionValues values;
  private final int nodesRequested;
  private final int nodesMin;
  private final int nodesMax;

  /** The most nodes that the options allow, should an update add tasks. */
  private final int nodesAllowed;

  private final int tasks;
  private final Allocation node;

  /** Fails with a usage error if a value is invalid. */
  public NodeSpread(OptionValues values) {
    this.values = values;
    Matcher range = NODE_RANGE.matcher(values.text("nodes", "1-").replaceFirst("^-", "1-"));
    int min = range.matches() ? Integer.parseInt(range.group(1)) : 0;
    int max =
        min == 0 || range.group(2) == null
            ? min
            : range.group(3) == null ? Integer.MAX_VALUE : Integer.parseInt(range.group(3));
    if (min == 0 || max < min) {
      throw values.invalid("nodes", "expected a positive number or a range such as 1-4");
    }
    this.nodesRequested = min;
    this.nodesAllowed = max;
    int requested = values.count("ntasks", 0);
    if (requested > 0 && (min > 1 || !values.has("nodes"))) {
      // Slurm reduces the node count to the task count.
      min =
          Math.min(
              requested,
              Math.clamp(
                  Math.ceilDiv(requested, values.count("ntasks-per-node", requested)), min, max));
    }
    this.nodesMin = min;
    this.node = Allocation.of(min == 1 ? values : onOneNode(values, min));
    this.tasks = Allocation.bounded(requested > 0 ? requested : (long) node.tasks() * min, "tasks");
    this.nodesMax = requested > 0 && isFlexible() ? Math.min(max, tasks) : min;
  }

  private static OptionValues onOneNode(OptionValues values, int nodes) {
    OptionValues result =
        values.has("ntasks")
            ? values.with(
                "ntasks", Integer.toString(Math.ceilDiv(values.count("ntasks", 0), nodes)))
            : values;
    long gpus = Allocation.gpuCount(values, "gpus");
    if (gpus == 0) {
      return result;
    }
    if (gpus % nodes != 0) {
      throw values.unsupported(
          "gpus",
          "the GPUs cannot be divided evenly among " + nodes + " nodes",
          "use --gpus-per-node or --gpus-per-task");
    }
    return result.with(
        "gpus", values.text("gpus").replaceFirst("\\d+$", Long.toString(gpus / nodes)));
  }

  /** Returns a notice if the task count overrides another option of several nodes, or null. */
  public String notice() {
    if (nodesMin > 1 && nodesMin < nodesRequested) {
      return "using "
          + nodesMin
          + " nodes: "
          + values.describe("ntasks")
          + " is less than "
          + values.describe("nodes");
    }
    return nodesMin > 1 && node.tasks() > values.count("ntasks-per-node", tasks)
        ? "ignoring "
            + values.describe("ntasks-per-node")
            + ": "
            + values.describe("ntasks")
            + " needs more on "
            + nodesMin
            + " nodes"
        : null;
  }

  public int nodesMin() {
    return nodesMin;
  }

  public int nodesMax() {
    return nodesMax;
  }

  public int tasks() {
    return tasks;
  }

  /** Returns the needs of the fullest node, if the tasks are divided evenly. */
  public Allocation node() {
    return node;
  }

  /** True if a node's amount of the resource is proportional to its number of tasks. */
  public boolean followsTasks(String resource) {
    return switch (resource) {
      case Resources.CORES -> hasNone("overcommit", "mincpus", "cpus-per-gpu");
      case Resources.GPU ->
          values.has("gpus-per-task")
              && hasNone("gres", "gpus", "gpus-per-node", "gpus-per-socket");
      default ->
          hasNone("mem")
              && (values.has("mem-per-cpu")
                  ? followsTasks(Resources.CORES)
                  : values.has("mem-per-gpu") && followsTasks(Resources.GPU));
    };
  }

  /** True if the amounts per node hold for any number of tasks. */
  private boolean isFlexible() {
    return followsTasks(Resources.CORES)
        && hasNone("gpus", "ntasks-per-gpu")
        && (hasNone("gpus-per-task") || followsTasks(Resources.GPU));
  }

  private boolean hasNone(String... keys) {
    return Stream.of(keys).noneMatch(values::has);
  }

  /** Returns the most tasks on one node. As in Slurm, --ntasks overrides --ntasks-per-node. */
  public int tasksPerNodeMax() {
    return isFlexible() && values.has("ntasks")
        ? Math.max(node.tasks(), values.count("ntasks-per-node", tasks))
        : node.tasks();
  }

  /** Returns the job's request, in which the amounts that follow the tasks are totals. */
  Allocation allocation() {
    return new Allocation(
        nodesMin,
        tasks,
        node.cpusPerTask(),
        Allocation.bounded(amount(Resources.CORES, node.cores()), "cores"),
        amount(Resources.MEMORY_MB, node.memoryMb()),
        Allocation.bounded(amount(Resources.GPU, node.gpus()), "GPUs"),
        node.gpuType(),
        node.named(),
        node.isExclusive());
  }

  private long amount(String resource, long onNode) {
    return nodesMin > 1 && followsTasks(resource) ? onNode / node.tasks() * tasks : onNode;
  }

  /**
   * Adds the options of a job that may have several nodes to a request that has its placement
   * fields.
   */
  void addTo(JsonValue.Members fields) {
    if (nodesMax == 1) {
      if (!isFlexible() || !hasNone("nodes", "ntasks-per-node", "gpus-per-task")) {
        // Otherwise an update that adds tasks may add nodes.
        fields.put("options", new JsonValue.Members().put(NodeRequest.NODES, ONE_NODE));
      }
      return;
    }
    String divided =
        Stream.of(Resources.CORES, Resources.MEMORY_MB, Resources.GPU)
            .filter(this::followsTasks)
            .collect(Collectors.joining(","));
    JsonValue.Members options =
        new JsonValue.Members()
            .put(
                NodeRequest.NODES,
                nodesMin
                    + (nodesMax > nodesMin
                        ? "-" + Math.max(nodesMax, Math.min(nodesAllowed, NodeRequest.NODES_MAX))
                        : ""))
            .put(NodeRequest.RANKS, Integer.toString(tasks))
            .put(
                NodeRequest.RANKS_PER_NODE,
                tasksPerNodeMax() < tasks || (nodesMin == 1 && values.has("ntasks-per-node"))
                    ? Integer.toString(tasksPerNodeMax())
                    : null)
            .put(NodeRequest.DIVIDED, divided.isEmpty() ? null : divided);
    List<String> named = fields.texts("on");
    if (!named.isEmpty() && named.size() < nodesMin) {
      options.put(NodeRequest.REQUIRED, String.join(",", named));
      fields.entries().remove("on");
    }
    fields.put("options", options);
  }
}
