package dev.mosey.tools.slurm.step;

import static dev.mosey.tools.slurm.step.StepResources.cannotCreate;

import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.job.NodeLayout.Node;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.Allocation;
import dev.mosey.tools.slurm.option.Distribution;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeSpread;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * Sizes a step of a multi-node job, and limits its tasks on each node. {@code mosd-step} then
 * chooses among the nodes, because only it knows the job's other steps.
 */
final class MultiNodeStep {
  private static final String NO_SUCH_NODES = "Requested node configuration is not available";

  private final Map<String, String> job;
  private final NodeLayout layout;
  private final List<String> named;
  private final List<Node> allowed;
  private final OptionValues values;
  private final NodeSpread spread;

  /** Empty unless the distribution is arbitrary. */
  private final List<String> nodesByRank;

  MultiNodeStep(OptionValues options, Map<String, String> job) {
    this.job = job;
    try {
      this.layout = NodeLayout.parse(job.get(NodeLayout.VARIABLE));
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), "do not change that variable");
    }
    this.named = hostList(options, "nodelist");
    this.nodesByRank = Distribution.hostsByRank(options).stream().map(HostList::nodeName).toList();
    List<String> excluded = hostList(options, "exclude");
    int skipped = "0".equals(options.text("relative")) ? 0 : options.count("relative", 0);
    List<Node> remaining =
        layout.nodes().stream()
            .skip(skipped)
            .filter(node -> !excluded.contains(node.name()))
            .toList();
    if (remaining.isEmpty() || !new NodeLayout(remaining).names().containsAll(named)) {
      throw cannotCreate(
          job, NO_SUCH_NODES, "the job has the nodes " + String.join(",", layout.names()));
    }
    this.values = withCounts(options, named.isEmpty() ? remaining.size() : named.size());
    this.spread = new NodeSpread(values);
    this.allowed =
        remaining.stream()
            .filter(node -> named.size() < spread.nodesMin() || named.contains(node.name()))
            .limit(options.has("relative") ? spread.nodesMin() : remaining.size())
            .toList();
    if (allowed.size() < spread.nodesMin()) {
      throw cannotCreate(
          job,
          NO_SUCH_NODES,
          "the step needs " + spread.nodesMin() + " nodes and can use " + allowed.size());
    }
    if (values.has("pty")
        && !(nodesByRank.isEmpty() ? allowed.getFirst().name() : nodesByRank.getFirst())
            .equals(layout.names().getFirst())) {
      throw values.unsupported(
          "pty",
          "only the job's first node has the terminal",
          "remove --pty, or use 'mosrun -r NODE bash'");
    }
  }

  private static List<String> hostList(OptionValues options, String key) {
    return HostList.expand(options.text(key, "")).stream()
        .map(HostList::nodeName)
        .distinct()
        .toList();
  }

  /** By default, a step has all nodes that it may use, and the job's tasks. */
  private OptionValues withCounts(OptionValues options, int available) {
    OptionValues result = options;
    if (!options.has("ntasks") || options.isFromEnvironment("ntasks")) {
      if (options.has("ntasks-per-node") || options.has("ntasks-per-gpu")) {
        result = options.without("ntasks");
      } else if (job.containsKey("SLURM_NTASKS_PER_NODE")
          && (options.has("nodes") || available < layout.nodes().size())) {
        result =
            options.without("ntasks").with("ntasks-per-node", job.get("SLURM_NTASKS_PER_NODE"));
      }
    }
    int nodes = Math.min(available, result.count("ntasks", available));
    if (result.has("nodes")) {
      NodeSpread range = new NodeSpread(result);
      nodes = Math.clamp(available, range.nodesMin(), range.nodesMax());
    } else if (result.has("ntasks") && result.has("ntasks-per-node")) {
      nodes = Math.max(named.size(), new NodeSpread(result).nodesMin());
    }
    return result.with("nodes", Integer.toString(nodes));
  }

  int tasks() {
    return spread.tasks();
  }

  void addTo(StepPlan plan) {
    ToLongFunction<Node> limit = _ -> spread.node().tasks();
    if (StepResources.isLauncher(values)) {
      plan.flag("overlap", true).flag("mpi", false);
    } else {
      limit = addResources(plan);
    }
    for (Node node : layout.nodes()) {
      plan.put(
          "node",
          String.format(
              Locale.ROOT,
              "%s %d %d %d %d %d",
              node.name(),
              node.cores(),
              node.memoryMb(),
              node.gpus(),
              allowed.contains(node) ? limit.applyAsLong(node) : 0,
              isRequired(node) ? 1 : 0));
    }
    if (!values.has("preserve-env")) {
      plan.set("SLURM_NTASKS", tasks())
          .set("SLURM_NPROCS", tasks())
          .set("SLURM_NNODES", spread.nodesMin())
          .flag("set_tasks_per_node", true);
    }
    plan.note(spread.notice())
        .put("nodes", spread.nodesMin())
        .set("SLURM_STEP_NUM_TASKS", tasks())
        .set("SLURM_STEP_NUM_NODES", spread.nodesMin())
        .set("SLURM_NTASKS_PER_NODE", values.text("ntasks-per-node"))
        .put("plane", Distribution.planeSize(values));
    if (!nodesByRank.isEmpty()) {
      List<String> names = new NodeLayout(allowed).names();
      plan.put(
          "rank_shares",
          nodesByRank.stream()
              .map(name -> Integer.toString(names.indexOf(name)))
              .collect(Collectors.joining(",")));
    }
  }

  private boolean isRequired(Node node) {
    return (named.size() <= spread.nodesMin() && named.contains(node.name()))
        || (values.has("pty") && node.equals(layout.nodes().getFirst()));
  }

  /** Adds what the step reserves, and returns the most tasks that each node may get. */
  private ToLongFunction<Node> addResources(StepPlan plan) {
    Allocation request = spread.node();
    boolean isExact = StepResources.isExact(values, request);
    String perTask = job.getOrDefault("SLURM_CPUS_PER_TASK", "");
    long wantedCores =
        request.cores()
            * (!isExact && perTask.matches("[1-9]\\d{0,5}") ? Long.parseLong(perTask) : 1);
    int gpus = StepResources.hideGpus(plan, values) ? 0 : request.gpus();
    reserve(plan, "cpus", Resources.CORES, wantedCores);
    reserve(plan, "memory_mb", Resources.MEMORY_MB, request.memoryMb());
    reserve(plan, "gpus", Resources.GPU, gpus);
    plan.put("cpus", values.has("whole") ? Integer.MAX_VALUE : null)
        .flag("exact", isExact && !values.has("whole"))
        .put("gpus_per_task", StepResources.gpusPerTask(values))
        .set("SLURM_CPUS_PER_TASK", values.has("cpus-per-task") ? request.cpusPerTask() : null);
    StepResources.addSharing(plan, values, request);
    StepResources.addThreads(
        plan, values, job, request, allowed.stream().mapToLong(Node::cores).max().orElseThrow());

    ToLongFunction<Node> limit = _ -> spread.tasksPerNodeMax();
    if (!nodesByRank.isEmpty()) {
      // As in Slurm, a list chooses a job's nodes, but not the cores on each.
      limit = node -> Collections.frequency(nodesByRank, node.name());
    } else if (!values.has("overcommit")) {
      limit =
          require(
              lower(limit, node -> tasksIn(Resources.CORES, request.cores(), node.cores())),
              "More processors requested than permitted",
              "cores",
              Node::cores);
    }
    if (layout.nodes().getFirst().memoryMb() > 0) {
      limit =
          require(
              lower(
                  limit, node -> tasksIn(Resources.MEMORY_MB, request.memoryMb(), node.memoryMb())),
              "Memory required by task is not available",
              "MB",
              Node::memoryMb);
    }
    limit =
        require(
            lower(
                limit,
                node ->
                    tasksIn(Resources.GPU, gpus, Math.min(node.gpus(), StepResources.GPUS_MAX))),
            "Invalid generic resource (gres) specification",
            "GPUs",
            Node::gpus);
    // Unless the step has more tasks, it keeps to the job's own division.
    return fits(lower(limit, Node::ranks)) ? lower(limit, Node::ranks) : limit;
  }

  private void reserve(StepPlan plan, String key, String resource, long onNode) {
    if (spread.followsTasks(resource)) {
      plan.put("task_" + key, onNode / spread.node().tasks());
    } else {
      plan.put(key, onNode);
    }
  }

  private long tasksIn(String resource, long onNode, long available) {
    if (onNode > 0 && spread.followsTasks(resource)) {
      return available * spread.node().tasks() / onNode;
    }
    return onNode <= available ? tasks() : 0;
  }

  private static ToLongFunction<Node> lower(ToLongFunction<Node> a, ToLongFunction<Node> b) {
    return node -> Math.min(a.applyAsLong(node), b.applyAsLong(node));
  }

  private ToLongFunction<Node> require(
      ToLongFunction<Node> limit, String reason, String unit, ToLongFunction<Node> amount) {
    if (!fits(limit)) {
      throw cannotCreate(
          job,
          reason,
          "the step has --ntasks="
              + tasks()
              + " --nodes="
              + spread.nodesMin()
              + ", and its nodes have "
              + new NodeLayout(allowed).counts(amount)
              + " "
              + unit);
    }
    return limit;
  }

  /** True if the step could start in an otherwise idle job. */
  private boolean fits(ToLongFunction<Node> limit) {
    LongSummaryStatistics best =
        allowed.stream()
            .sorted(Comparator.comparing(this::isRequired).thenComparingLong(limit).reversed())
            .limit(spread.nodesMin())
            .mapToLong(limit)
            .summaryStatistics();
    return best.getMin() > 0 && best.getSum() >= tasks();
  }
}
