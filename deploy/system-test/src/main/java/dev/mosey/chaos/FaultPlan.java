package dev.mosey.chaos;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * The deterministic fault sequence of one lane, derived from the seed. A lane is a group of nodes
 * whose faults run sequentially; lanes run concurrently. In the first round the lanes split the
 * fault kinds, so that every kind occurs early. Afterwards each lane uses all kinds, but only the
 * first lane injects cluster-wide faults.
 */
final class FaultPlan {
  /**
   * The maximum random part of a fault's duration, further limited to two leases. Partitions and
   * daemon freezes last twice as long.
   */
  private static final long DOWN_MILLIS_MAX = 8_000;

  private static final int HALT_COUNT_MAX = 2;
  private static final int ABSENCE_LEASES = 6;

  /** The total number of lanes in a CI build: two for each of the two stores. */
  private static final int TOTAL_LANES = 4;

  /** The protocol steps of homes and hosts at which a daemon can be crashed. */
  static final List<String> HALT_STEPS =
      List.of(
          "SendOrders",
          "FetchImage",
          "Send",
          "ReportSoon",
          "StartWorkload",
          "PauseWorkload",
          "StopWorkload",
          "KillWorkload",
          "SetLease",
          "StartBatch",
          "SpoolPut",
          "SpoolDrop",
          "MigrationFinished");

  private final Random random;
  private final List<String> laneNodes;
  private final List<String> allNodes;
  private final List<Kind> eligibleKinds;
  private final List<Kind> remainingKinds;
  private final int firstRoundSize;
  private final long downMillisMax;
  private final long absenceMillis;

  /** The upcoming crash points. Used steps rotate to the end. */
  private final List<String> haltSteps = new ArrayList<>(HALT_STEPS);

  /** A testbed feature that a fault requires. */
  enum Requirement {
    NOTHING,
    /** A separate network namespace for each node. */
    NETWORKS,
    /** A separate file system for each node. */
    DISKS,
    /** Job records stored in PostgreSQL. */
    DATABASE
  }

  enum Kind {
    KILL_DAEMON,
    FREEZE_DAEMON,
    FREEZE_BOTH,
    FREEZE_KEEPER,
    KILL_KEEPER,
    KILL_WARDEN,
    FREEZE_WARDEN,
    KILL_WORKLOAD,
    FREEZE_WORKLOAD,
    RESTART,
    REPLACE,
    HALT_AT,
    TORN_JOURNAL,
    FLIPPED_JOURNAL,
    FLIPPED_IMAGE,
    FULL_DISK(Requirement.DISKS, /* isClusterWide= */ false),
    STALLED_DISK(Requirement.DISKS, /* isClusterWide= */ false),
    CUT(Requirement.NETWORKS, /* isClusterWide= */ true),
    CUT_ONE_WAY(Requirement.NETWORKS, /* isClusterWide= */ true),
    /** Cuts one node off for several leases, like a laptop that leaves. */
    LONG_ABSENCE(Requirement.NETWORKS, /* isClusterWide= */ true),
    PARTIAL_REPAIR(Requirement.NETWORKS, /* isClusterWide= */ true),
    /** Keeps one node off for several leases, like a desktop at night. */
    LONG_OUTAGE,
    CRASH_DATABASE(Requirement.DATABASE, /* isClusterWide= */ true),
    NIGHT(Requirement.NOTHING, /* isClusterWide= */ true),
    POWER_CUT(Requirement.NOTHING, /* isClusterWide= */ true);

    private final Requirement requirement;
    private final boolean isClusterWide;

    Kind() {
      this(Requirement.NOTHING, /* isClusterWide= */ false);
    }

    Kind(Requirement requirement, boolean isClusterWide) {
      this.requirement = requirement;
      this.isClusterWide = isClusterWide;
    }
  }

  /**
   * One scheduled fault.
   *
   * @param pauseMillis the delay after the previous fault was repaired
   */
  record Step(long pauseMillis, Kind kind, Fault fault) {}

  private FaultPlan(
      long seed,
      int lane,
      List<String> laneNodes,
      List<String> allNodes,
      Set<Requirement> capabilities,
      double leaseSeconds) {
    boolean isFirstLane = lane == 0;
    this.downMillisMax = Math.min(DOWN_MILLIS_MAX, (long) (2_000 * leaseSeconds));
    this.absenceMillis = (long) (ABSENCE_LEASES * 1_000 * leaseSeconds);
    this.random = new Random(seed + lane);
    this.laneNodes = laneNodes;
    this.allNodes = allNodes;
    this.eligibleKinds =
        Arrays.stream(Kind.values())
            .filter(kind -> capabilities.contains(kind.requirement))
            .filter(kind -> isFirstLane || !kind.isClusterWide)
            .toList();
    this.remainingKinds = firstRound(new Random(seed), isFirstLane, capabilities);
    this.firstRoundSize = remainingKinds.size();
    // All lanes share one cyclic order of steps, but start at different offsets.
    Collections.shuffle(haltSteps, new Random(seed));
    int laneIndex = capabilities.contains(Requirement.DATABASE) ? lane + TOTAL_LANES / 2 : lane;
    Collections.rotate(haltSteps, -laneIndex * haltSteps.size() / TOTAL_LANES);
  }

  /**
   * Returns one plan per lane. The lanes have disjoint nodes, and the first has the smaller half.
   *
   * @param capabilities the requirements that the testbed meets
   */
  static List<FaultPlan> createLanes(
      long seed, List<String> nodes, Set<Requirement> capabilities, double leaseSeconds) {
    int half = nodes.size() / 2;
    return List.of(
        new FaultPlan(seed, 0, nodes.subList(0, half), nodes, capabilities, leaseSeconds),
        new FaultPlan(
            seed, 1, nodes.subList(half, nodes.size()), nodes, capabilities, leaseSeconds));
  }

  /** Gives each lane half of the kinds. Both get HALT_AT, because they cover different steps. */
  private List<Kind> firstRound(
      Random sharedRandom, boolean isFirstLane, Set<Requirement> capabilities) {
    List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
    kinds.removeIf(kind -> kind == Kind.HALT_AT || !capabilities.contains(kind.requirement));
    Collections.shuffle(kinds, sharedRandom);
    // Cluster-wide faults sort first, which assigns them to the first lane.
    kinds.sort(Comparator.comparing(kind -> !kind.isClusterWide));
    int half = kinds.size() / 2;
    List<Kind> laneKinds =
        new ArrayList<>(isFirstLane ? kinds.subList(0, half) : kinds.subList(half, kinds.size()));
    laneKinds.add(Kind.HALT_AT);
    Collections.shuffle(laneKinds, random);
    return laneKinds;
  }

  /** Returns the number of steps after which the lanes together have covered every kind. */
  int firstRoundSize() {
    return firstRoundSize;
  }

  /** Returns this lane's nodes in turn. */
  String nodeAt(int turn) {
    return laneNodes.get(turn % laneNodes.size());
  }

  Step next() {
    if (remainingKinds.isEmpty()) {
      remainingKinds.addAll(eligibleKinds);
      Collections.shuffle(remainingKinds, random);
    }
    Kind kind = remainingKinds.removeLast();
    return new Step(random.nextLong(downMillisMax / 2), kind, createFault(kind));
  }

  private Fault createFault(Kind kind) {
    String node = laneNodes.get(random.nextInt(laneNodes.size()));
    long millis = 500 + random.nextLong(downMillisMax);
    return switch (kind) {
      case KILL_DAEMON -> new Fault.KillDaemon(node, millis);
      case FREEZE_DAEMON -> new Fault.FreezeDaemon(node, 2 * millis);
      case FREEZE_BOTH -> new Fault.FreezeDaemonAndKeeper(node, 2 * millis);
      case FREEZE_KEEPER -> new Fault.FreezeKeeper(node, millis);
      case KILL_KEEPER -> new Fault.KillKeeper(node);
      case KILL_WARDEN -> new Fault.KillWarden(node);
      case FREEZE_WARDEN -> new Fault.FreezeWarden(node, millis);
      case KILL_WORKLOAD -> new Fault.KillWorkload(node);
      case FREEZE_WORKLOAD -> new Fault.FreezeWorkload(node, millis);
      case RESTART -> new Fault.Restart(node);
      case REPLACE -> new Fault.Replace(node);
      case HALT_AT ->
          new Fault.HaltAt(node, nextHaltSteps(), 1 + random.nextInt(HALT_COUNT_MAX), millis / 2);
      case TORN_JOURNAL -> new Fault.TornJournal(node, millis / 2);
      case FLIPPED_JOURNAL -> new Fault.JournalBitFlip(node, random.nextDouble());
      case FLIPPED_IMAGE -> new Fault.ImageBitFlip(node, random.nextDouble());
      case FULL_DISK -> new Fault.FullDisk(node, millis);
      case STALLED_DISK -> new Fault.StalledDisk(node, millis);
      case CUT -> new Fault.Partition(randomSubset(), /* oneWay= */ false, 2 * millis);
      case CUT_ONE_WAY -> new Fault.Partition(randomSubset(), /* oneWay= */ true, 2 * millis);
      case LONG_ABSENCE -> new Fault.Partition(Set.of(node), /* oneWay= */ false, absenceMillis);
      case PARTIAL_REPAIR -> new Fault.PartialRepair(linksAcross(randomSubset()), absenceMillis);
      case LONG_OUTAGE -> new Fault.KillDaemon(node, absenceMillis);
      case CRASH_DATABASE -> new Fault.CrashDatabase(millis);
      case NIGHT -> new Fault.Night(shuffledNodes());
      case POWER_CUT -> new Fault.PowerCut(shuffledNodes(), millis / 2);
    };
  }

  /** Returns enough crash points for the lanes of one CI build to cover all of them. */
  private List<String> nextHaltSteps() {
    int count = (haltSteps.size() + TOTAL_LANES - 1) / TOTAL_LANES;
    List<String> selectedSteps = List.copyOf(haltSteps.subList(0, count));
    Collections.rotate(haltSteps, -count);
    return selectedSteps;
  }

  private List<List<String>> linksAcross(Set<String> side) {
    List<List<String>> links = new ArrayList<>();
    side.forEach(node ->
        allNodes.stream()
            .filter(other -> !side.contains(other))
            .forEach(other -> links.add(List.of(node, other))));
    Collections.shuffle(links, random);
    return links;
  }

  private List<String> shuffledNodes() {
    List<String> order = new ArrayList<>(allNodes);
    Collections.shuffle(order, random);
    return order;
  }

  /** Returns a random non-empty proper subset of the nodes. */
  private Set<String> randomSubset() {
    return new TreeSet<>(shuffledNodes().subList(0, 1 + random.nextInt(allNodes.size() - 1)));
  }
}
