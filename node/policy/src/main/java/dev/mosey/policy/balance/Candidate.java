package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The balancer's view of a task that runs on this node.
 *
 * @param request the requested resources
 * @param residentMillis the time since the task started or arrived on this node
 * @param onFirstHost true if the task has never run elsewhere, which exempts it from {@code
 *     residency}
 * @param rssBytes the resident memory
 * @param imageBytes the actual or estimated image size
 * @param moveMode how the task can migrate
 * @param locked true if the owner has locked the task to this node
 * @param settled true if the task is running, rather than starting or migrating
 * @param backingOff true if the task's last migration failed recently
 * @param eligibility the checks that a target must pass
 * @param busyCores the recent CPU usage in cores, or {@link #UNKNOWN}
 * @param dirtyBytes the bytes that differ from the previous image, which can be pre-copied; the
 *     full image size if unknown
 * @param demand the cores with which the task counts as load
 * @param forced true if the task needs no free slot or cores on its target
 * @param isOneWay true for a desktop from which the task could not come back
 * @param writeRate the measurement for a task that migrates directly, or null
 */
@RecordBuilder
@RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
public record Candidate(
    ProcessId id,
    Resources request,
    long residentMillis,
    boolean onFirstHost,
    long rssBytes,
    long imageBytes,
    MoveMode moveMode,
    boolean locked,
    boolean settled,
    boolean backingOff,
    Eligibility eligibility,
    double busyCores,
    long dirtyBytes,
    double demand,
    boolean forced,
    Predicate<NodeState> isOneWay,
    @Nullable WriteRate writeRate) {
  /** The CPU usage of a task that does not report any. */
  public static final double UNKNOWN = CpuUsage.UNKNOWN;

  /** For a task that can come back from every node. */
  public static final Predicate<NodeState> NEVER_ONE_WAY = _ -> false;

  /** A target is nearly as good as a one-way target if it has this share of the benefit. */
  static final double NEARLY_AS_GOOD = 0.75;

  static final int LISTED_NODES_MAX = 4;

  /** Caps the dirty size at the image size. */
  public Candidate {

    dirtyBytes = Math.min(dirtyBytes, imageBytes);
  }

  /** Creates an unrestricted candidate whose CPU usage and dirty size are unknown. */
  public Candidate(
      ProcessId id,
      Resources request,
      long residentMillis,
      boolean onFirstHost,
      long rssBytes,
      long imageBytes,
      MoveMode moveMode,
      boolean locked,
      boolean settled,
      boolean backingOff) {
    this(
        id,
        request,
        residentMillis,
        onFirstHost,
        rssBytes,
        imageBytes,
        moveMode,
        locked,
        settled,
        backingOff,
        Eligibility.ANY_NODE,
        UNKNOWN,
        imageBytes,
        Loads.demand(request),
        /* forced= */ false,
        NEVER_ONE_WAY,
        /* writeRate= */ null);
  }

  /** Returns the cores that the task uses beyond its request. */
  public double undeclaredDemand() {
    return demand - Loads.demand(request);
  }

  /** True if the node is eligible, and has the capacity that the task needs. */
  boolean fits(NodeState node) {
    return eligibility.allows(node)
        && (forced ? node.hasResources(request.with(Resources.CORES, 0)) : node.fits(request));
  }

  /** Returns the node's load after the task has arrived. */
  double loadOn(NodeState node) {
    return node.loadAfter(request) + undeclaredDemand() * node.loadPerTask();
  }

  /** Returns the node's state after the task has arrived. */
  NodeState addedTo(NodeState node) {
    return node.withArrival(request)
        .withLoad(loadOn(node))
        .withMemoryFreed(
            -Math.round(Math.max(0, rssMb() - request.memoryMb())), /* isPressureCurrent= */ true);
  }

  /** Explains why none of the nodes can accept the task. */
  Stay explainNoTarget(List<NodeState> nodes) {
    List<NodeState> eligibleNodes =
        nodes.stream().filter(eligibility.without(Check.CHECKPOINT)::allows).toList();
    if (nodes.isEmpty() || eligibleNodes.stream().anyMatch(eligibility::allows)) {
      return Stay.because(StayReason.NO_ROOM);
    }
    if (eligibleNodes.isEmpty()) {
      return Stay.because(
          StayReason.NO_ROOM, "no available node is eligible: " + listObstacles(nodes));
    }
    StayReason reason = StayReason.OTHER_MACHINES;
    return Stay.because(reason, reason.message() + ": " + listObstacles(eligibleNodes));
  }

  private String listObstacles(List<NodeState> nodes) {
    return nodes.stream()
        .limit(LISTED_NODES_MAX)
        .map(node -> eligibility.findObstacle(node).orElseThrow().describe(node.name()))
        .collect(Collectors.joining(", ", "", nodes.size() > LISTED_NODES_MAX ? ", and more" : ""));
  }

  /** Resident memory in MiB. */
  public double rssMb() {
    return rssBytes / (double) (1 << 20);
  }

  /** Returns the task as it would migrate to the node, which may need a stored image. */
  Candidate towards(NodeState node) {
    return writeRate == null || node.totalResources().get(Resources.RECEIVES_MEMORY) > 0
        ? this
        : CandidateBuilder.builder(this).writeRate(null).build();
  }

  /** Returns the size to which the tune {@code cost.image-max} applies. */
  long limitedBytes() {
    return writeRate == null ? imageBytes : writeRate.changingBytes();
  }

  double imageMb() {
    return imageBytes / (double) (1 << 20);
  }

  /** Returns the size of the changed part of the image in MiB. */
  double dirtyMb() {
    return dirtyBytes / (double) (1 << 20);
  }

  /**
   * Estimates the remaining run time at the current speed as the time already spent on this node.
   * Process lifetimes are heavy-tailed, so a process of age t can be expected to run for about
   * another t (Harchol-Balter and Downey, 1997). Counting from the arrival ensures that a migrated
   * task runs for a while before it migrates again.
   */
  public double remainingSeconds() {
    return residentMillis / 1_000.0;
  }
}
