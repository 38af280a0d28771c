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
   * The maximum fault duration, capped at two leases. Partitions and daemon freezes last twice as
   * long.
   */
  private static final long DOWN_MILLIS_MOST = 8_000;

  private static final int COUNT_MOST = 2;

  /** The total number of lanes in a CI build: two for each of the two stores. */
  private static final int LANES = 4;

  /** The protocol steps of homes and hosts at which a daemon can be crashed. */
  static final List<String> STEPS =
      List.of(
          "SendOrders",
          "FetchImage",
          "Send",
          "ReportSoon",
          "StartBody",
          "PauseBody",
          "StopBody",
          "KillBody",
          "SetLease",
          "SpoolPut",
          "SpoolDrop",
          "MoveOver");

  private final Random random;
  private final List<String> own;
  private final List<String> all;
  private final List<Kind> possible;
  private final List<Kind> left;
  private final int kinds;
  private final long downMillisMost;

  /** The upcoming crash points. Used steps rotate to the end. */
  private final List<String> steps = new ArrayList<>(STEPS);

  /** A testbed feature that a fault requires. */
  enum Needs {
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
    KILL_BODY,
    FREEZE_BODY,
    RESTART,
    REPLACE,
    HALT_AT,
    TORN_JOURNAL,
    FLIPPED_JOURNAL,
    FLIPPED_IMAGE,
    FULL_DISK(Needs.DISKS, false),
    STALLED_DISK(Needs.DISKS, false),
    CUT(Needs.NETWORKS, true),
    CUT_ONE_WAY(Needs.NETWORKS, true),
    CRASH_DATABASE(Needs.DATABASE, true),
    POWER_CUT(Needs.NOTHING, true);

    private final Needs needs;
    private final boolean ofAll;

    Kind() {
      this(Needs.NOTHING, false);
    }

    Kind(Needs needs, boolean ofAll) {
      this.needs = needs;
      this.ofAll = ofAll;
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
      List<String> own,
      List<String> all,
      Set<Needs> there,
      double leaseSeconds) {
    boolean first = lane == 0;
    this.downMillisMost = Math.min(DOWN_MILLIS_MOST, (long) (2_000 * leaseSeconds));
    this.random = new Random(seed + lane);
    this.own = own;
    this.all = all;
    this.possible =
        Arrays.stream(Kind.values())
            .filter(kind -> there.contains(kind.needs))
            .filter(kind -> first || !kind.ofAll)
            .toList();
    this.left = firstRound(new Random(seed), first, there);
    this.kinds = left.size();
    // All lanes share one cyclic order of steps, but start at different offsets.
    Collections.shuffle(steps, new Random(seed));
    int before = there.contains(Needs.DATABASE) ? lane + LANES / 2 : lane;
    Collections.rotate(steps, -before * steps.size() / LANES);
  }

  /**
   * Returns one plan per lane. The lanes have disjoint nodes, and the first has the smaller half.
   *
   * @param there the requirements that the testbed meets
   */
  static List<FaultPlan> lanes(
      long seed, List<String> nodes, Set<Needs> there, double leaseSeconds) {
    int half = nodes.size() / 2;
    return List.of(
        new FaultPlan(seed, 0, nodes.subList(0, half), nodes, there, leaseSeconds),
        new FaultPlan(seed, 1, nodes.subList(half, nodes.size()), nodes, there, leaseSeconds));
  }

  /** Gives each lane half of the kinds. Both get HALT_AT, because they cover different steps. */
  private List<Kind> firstRound(Random same, boolean first, Set<Needs> there) {
    List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
    kinds.removeIf(kind -> kind == Kind.HALT_AT || !there.contains(kind.needs));
    Collections.shuffle(kinds, same);
    // Cluster-wide faults sort first, which assigns them to the first lane.
    kinds.sort(Comparator.comparing(kind -> !kind.ofAll));
    int half = kinds.size() / 2;
    List<Kind> own =
        new ArrayList<>(first ? kinds.subList(0, half) : kinds.subList(half, kinds.size()));
    own.add(Kind.HALT_AT);
    Collections.shuffle(own, random);
    return own;
  }

  /** Returns the number of steps after which the lanes together have covered every kind. */
  int kinds() {
    return kinds;
  }

  Step next() {
    if (left.isEmpty()) {
      left.addAll(possible);
      Collections.shuffle(left, random);
    }
    Kind kind = left.removeLast();
    return new Step(random.nextLong(downMillisMost / 2), kind, fault(kind));
  }

  private Fault fault(Kind kind) {
    String node = own.get(random.nextInt(own.size()));
    long millis = 500 + random.nextLong(downMillisMost);
    return switch (kind) {
      case KILL_DAEMON -> new Fault.KillDaemon(node, millis);
      case FREEZE_DAEMON -> new Fault.FreezeDaemon(node, 2 * millis);
      case FREEZE_BOTH -> new Fault.FreezeBoth(node, 2 * millis);
      case FREEZE_KEEPER -> new Fault.FreezeKeeper(node, millis);
      case KILL_KEEPER -> new Fault.KillKeeper(node);
      case KILL_WARDEN -> new Fault.KillWarden(node);
      case FREEZE_WARDEN -> new Fault.FreezeWarden(node, millis);
      case KILL_BODY -> new Fault.KillBody(node);
      case FREEZE_BODY -> new Fault.FreezeBody(node, millis);
      case RESTART -> new Fault.Restart(node);
      case REPLACE -> new Fault.Replace(node);
      case HALT_AT ->
          new Fault.HaltAt(node, nextSteps(), 1 + random.nextInt(COUNT_MOST), millis / 2);
      case TORN_JOURNAL -> new Fault.TornJournal(node, millis / 2);
      case FLIPPED_JOURNAL -> new Fault.FlippedJournal(node, random.nextDouble());
      case FLIPPED_IMAGE -> new Fault.FlippedImage(node, random.nextDouble());
      case FULL_DISK -> new Fault.FullDisk(node, millis);
      case STALLED_DISK -> new Fault.StalledDisk(node, millis);
      case CUT -> new Fault.Cut(some(), false, 2 * millis);
      case CUT_ONE_WAY -> new Fault.Cut(some(), true, 2 * millis);
      case CRASH_DATABASE -> new Fault.CrashDatabase(millis);
      case POWER_CUT -> new Fault.PowerCut(shuffled(), millis / 2);
    };
  }

  /** Returns enough crash points for the lanes of one CI build to cover all of them. */
  private List<String> nextSteps() {
    int count = (steps.size() + LANES - 1) / LANES;
    List<String> next = List.copyOf(steps.subList(0, count));
    Collections.rotate(steps, -count);
    return next;
  }

  private List<String> shuffled() {
    List<String> order = new ArrayList<>(all);
    Collections.shuffle(order, random);
    return order;
  }

  /** Returns a random non-empty proper subset of the nodes. */
  private Set<String> some() {
    return new TreeSet<>(shuffled().subList(0, 1 + random.nextInt(all.size() - 1)));
  }
}
