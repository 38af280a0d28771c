package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.place.NodeSets;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeCountRange;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullUnmarked;

/** Gives a submitted job the fewest nodes that its request allows and that can hold it. */
@NullUnmarked
final class NodeCounts {
  private static final int RANKS_MAX = 9_999_999;

  private final boolean asksToMove;
  private final JobOptions options;
  private final int min;
  private final int max;

  /** The options must have passed {@link JobOptions#validate}. */
  NodeCounts(SubmitRequest submission) {
    this(
        submission.options(),
        submission.move() != null && !submission.move().matches("(?i)auto|never"));
  }

  private NodeCounts(JobOptions options, boolean asksToMove) {
    this.options = options;
    this.asksToMove = asksToMove;
    NodeCountRange range = options.get(OptionKey.NODES).orElse(NodeCountRange.ONE);
    this.min = range.min();
    NodeRequest request = NodeRequest.of(options, min);
    this.max = Math.min(range.max(), Math.min(request.ranks(), NodeRequest.NODES_MAX));
    if (min > NodeRequest.NODES_MAX) {
      throw ApiException.refused(
          "a job can have at most " + NodeRequest.NODES_MAX + " nodes",
          "submit independent tasks as an array");
    }
    if (max < min
        || (long) min * request.ranksPerNodeMax() < request.ranks()
        || request.required().size() > (min > 1 ? min : 0)) {
      throw ApiException.refused(
          "the options nodes, ranks, ranks_per_node and required_nodes contradict each other",
          "each node needs at least one rank");
    }
  }

  /**
   * A batch job with one node may get more after a change, as far as its submitter allowed that.
   */
  static NodeCounts ofStoredJob(JobSpec spec) {
    // An earlier version did not record whether the user requested exactly one node.
    boolean isFixed =
        spec.options().isMultiNode()
            || spec.attached() != null
            || !spec.options().has(OptionKey.REQUESTED);
    return new NodeCounts(
        isFixed ? JobOptions.NONE : currentRequest(spec),
        spec.move().moves() && !spec.options().liveIfPossible());
  }

  /**
   * Undoes {@link #widen} for a batch job that accepts one node, so that admission chooses again.
   */
  static JobSpec withoutAddedNodes(JobSpec spec) {
    NodeRequest shape = NodeRequest.of(spec);
    if (shape.nodes() == 1
        || spec.attached() != null
        || spec.options().requested().nodeCount() > 1
        || shape.divided().contains(Resources.GPU)) {
      return spec;
    }
    return spec.toBuilder()
        .resources(shape.submittedFor(spec.resources()))
        .options(
            spec.options()
                .withNodeCount(1)
                .withLiveObstacle("the job had several nodes before an update"))
        .build();
  }

  /** Returns the options that sbatch would send for the job's current number of tasks. */
  private static JobOptions currentRequest(JobSpec spec) {
    JobOptions requested = spec.options().requested().withFailuresMax(spec.options().failuresMax());
    SlurmSpec slurm = spec.slurm();
    if (slurm == null || slurm.ntasks() == null) {
      return requested;
    }
    int ranks = slurm.ntasks();
    boolean dividesGpus =
        requested.get(OptionKey.DIVIDED).orElse(List.of()).contains(Resources.GPU);
    if (ranks < 1
        || ranks > RANKS_MAX
        || spec.resources().cores()
            != (double) ranks * Objects.requireNonNullElse(slurm.cpusPerTask(), 1)
        || ranks > requested.get(OptionKey.RANKS_PER_NODE).orElse(ranks)
        || dividesGpus) {
      return JobOptions.NONE;
    }
    return requested
        .with(
            OptionKey.NODES,
            requested.get(OptionKey.NODES).orElse(new NodeCountRange(1, NodeRequest.NODES_MAX)))
        .with(OptionKey.RANKS, ranks)
        .with(
            OptionKey.DIVIDED,
            Objects.requireNonNullElse(slurm.memPerCpuMb(), 0L) > 0
                ? List.of(Resources.CORES, Resources.MEMORY_MB)
                : List.of(Resources.CORES));
  }

  /** Returns the job with the fewest nodes that it accepts. */
  JobSpec withFewestNodes(JobSpec spec) {
    String conflict = min > 1 ? findConflict(spec) : null;
    if (conflict != null) {
      throw ApiException.refused(
          "a multi-node job cannot use " + conflict, "remove that option, or request one node");
    }
    return withNodes(spec.toBuilder().options(spec.options().withNodeCount(1)).build(), min);
  }

  /** True if the cluster's nodes decide the count. */
  boolean hasChoice(JobSpec spec) {
    return max > min && findConflict(spec) == null;
  }

  /** True if one node can hold the job, but every such node is unreachable. */
  boolean awaitsLargeNode(JobSpec spec, Collection<MembershipView.Node> nodes) {
    Eligibility eligibility = Eligibility.of(spec);
    List<MembershipView.Node> large =
        nodes.stream()
            .filter(node -> node.resources().get(Resources.NODE_CORES) >= spec.resources().cores())
            .filter(
                node -> eligibility.allows(new NodeProfile.Member(node.name(), node.resources())))
            .toList();
    return min == 1 && !large.isEmpty() && large.stream().noneMatch(MembershipView.Node::reachable);
  }

  /**
   * Adds nodes until the job fits on those that are up, or else on all known ones. If those are too
   * few, it waits for more of their size.
   */
  JobSpec widen(
      JobSpec spec,
      Collection<MembershipView.Node> nodes,
      BiFunction<JobSpec, Map<NodeName, Resources>, List<NodeState>> suitableNodes) {
    Map<NodeName, Resources> absent =
        nodes.stream()
            .filter(node -> !node.reachable() && node.resources().get(Resources.NODE_CORES) > 0)
            .collect(Collectors.toMap(MembershipView.Node::name, MembershipView.Node::resources));
    BiPredicate<JobSpec, Map<NodeName, Resources>> fits =
        (job, others) -> new NodeSets(job).findShortage(suitableNodes.apply(job, others)).isEmpty();
    return withFewest(spec, job -> fits.test(job, Map.of()))
        .or(() -> withFewest(spec, job -> fits.test(job, absent)))
        .or(() ->
            withFewest(
                spec,
                job ->
                    (job.on().isEmpty() || job.on().size() >= job.options().nodeCount())
                        && new NodeSets(job).fitsWithMoreNodes(suitableNodes.apply(job, absent))))
        .orElse(spec);
  }

  private Optional<JobSpec> withFewest(JobSpec spec, Predicate<JobSpec> fits) {
    return IntStream.rangeClosed(min, max)
        .mapToObj(count -> withNodes(spec, count))
        .filter(fits)
        .findFirst();
  }

  /** Warns if a job that named no node count has several, because a plain command uses only one. */
  String notice(JobSpec spec) {
    return min == 1 && spec.options().isMultiNode() && !spec.command().getFirst().equals("srun")
        ? "no single node can hold the job, so it needs "
            + spec.options().nodeCount()
            + " nodes; only srun and mpirun start tasks on the other nodes"
        : null;
  }

  private JobSpec withNodes(JobSpec spec, int count) {
    if (count == 1) {
      return spec;
    }
    return spec.toBuilder()
        .move(MoveMode.NEVER)
        .resources(
            NodeRequest.of(options, count)
                .totalOf(NodeRequest.of(spec).submittedFor(spec.resources()))
                .withLabels(List.of(Resources.MOVES_ANY), 0))
        .options(
            spec.options()
                .plus(options)
                .withNodeCount(count)
                .withoutLive()
                .withLiveObstacle("the job has several nodes"))
        .build();
  }

  private String findConflict(JobSpec spec) {
    if (spec.kind() != Kind.COMMAND) {
      return "--jar";
    }
    if (spec.staging() != null) {
      return "--in or --out";
    }
    if (spec.idleLimitMillis() > 0) {
      return "--idle-limit";
    }
    if (spec.startsNow()) {
      return "an immediate start";
    }

    return asksToMove || spec.checkpointMillis() > 0 ? "--move, MOSEY_MOVE or -A" : null;
  }
}
