package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;

/** Injects faults into a {@link Fleet} and schedules their repair. */
final class FleetFaults {
  private static final FaultKind[] ALL = FaultKind.values();
  private static final long LONGEST = 40_000;

  /** How long a handover waits for tasks that are not ready. */
  private static final long HAND_OVER_MILLIS = 4_000;

  private final Fleet fleet;
  private final long end;

  FleetFaults(Fleet fleet, long end) {
    this.fleet = fleet;
    this.end = end;
  }

  /** Injects a random fault into a random node. */
  void strike() {
    SplittableRandom random = fleet.random;
    FleetNode node = fleet.nodes.get(random.nextInt(fleet.nodes.size()));
    FaultKind what = ALL[random.nextInt(ALL.length)];
    if (node.down || node.frozen) {
      return;
    }
    fleet.note(node.name.value(), what);
    long millis = 100 + random.nextLong(random.nextLong(LONGEST) + 1);
    switch (what) {
      case KILLED -> kill(node, millis, false);
      case POWER_LOST -> kill(node, millis, true);
      case FROZEN -> freeze(node, millis);
      case DISK_STALLS -> stall(node, millis);
      case BOOKS_REOPENED -> reopen(node);
      case BOOKS_LOST -> loseBooks(node, millis);
      case HANDED_OVER -> handOver(node);
      case CUT_OFF -> cutOff(node, millis);
      case MUTE -> cut(Set.of(node.name), others(Set.of(node.name)), millis);
      case DEAF -> cut(others(Set.of(node.name)), Set.of(node.name), millis);
    }
  }

  /** Ends the fault phase and repairs all remaining faults. */
  void over() {
    fleet.network.becomesCalm();
    for (FleetNode node : fleet.nodes) {
      returns(node, false);
      if (node.frozen) {
        fleet.thaws(node);
      }
      goesOn(node);
    }
    fleet.releaseAll();
  }

  private void kill(FleetNode node, long millis, boolean power) {
    node.down = true;
    node.waiting.clear();
    node.host.bodies.clear();
    node.host.inbox.clear();
    node.keeperAt = Long.MAX_VALUE;
    fleet.after(millis, () -> returns(node, power));
  }

  private void returns(FleetNode node, boolean power) {
    if (!node.down) {
      return;
    }
    node.down = false;
    if (power) {
      node.boots(fleet.time());
    }
    node.host.restart(fleet);
    if (node.home != null && node.backup != null) {
      node.home.bringBack(node.backup, fleet, node.host.id());
      node.backup = null;
    } else if (node.home != null) {
      node.home.restart(fleet, node.host.id());
    }
    fleet.touched(node);
  }

  private void freeze(FleetNode node, long millis) {
    node.frozen = true;
    fleet.after(
        millis,
        () -> {
          if (node.frozen) {
            fleet.thaws(node);
          }
        });
  }

  private void stall(FleetNode node, long millis) {
    if (node.home != null && fleet.time() < end) {
      node.home.stalls();
      fleet.after(millis, () -> goesOn(node));
    }
  }

  /** Ends a disk stall. A suspended daemon sees the completed write only after it resumes. */
  private void goesOn(FleetNode node) {
    if (node.frozen) {
      fleet.after(HAND_OVER_MILLIS, () -> goesOn(node));
    } else if (node.home != null && !node.down) {
      node.home.goesOn(fleet);
      fleet.touched(node);
    }
  }

  private void reopen(FleetNode node) {
    if (node.home != null) {
      node.home.restart(fleet, node.host.id());
      fleet.touched(node);
    }
  }

  /**
   * Takes a backup now and later crashes the home, losing all changes in between. The home may
   * first reopen its job records, so that the hosts have seen a newer generation than the backup
   * has.
   */
  private void loseBooks(FleetNode node, long millis) {
    if (node.home == null) {
      return;
    }
    HomeNode.Entry backup = node.home.journal;
    long epoch = node.home.books().id().epoch();
    for (int openings = fleet.random.nextInt(4); openings > 0; openings--) {
      reopen(node);
    }
    fleet.after(
        millis,
        () -> {
          // Skip a backup that predates another restore, because it would reuse that epoch.
          boolean last = node.home.books().id().epoch() == epoch;
          if (last && node.acts() && fleet.time() < end) {
            fleet.note(node.name.value(), "crashes and will be restored from its backup");
            node.backup = backup;
            kill(node, 1_000, false);
          }
        });
  }

  private void handOver(FleetNode node) {
    fleet.take(node, new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    fleet.after(
        HAND_OVER_MILLIS,
        () -> {
          if (node.acts() && node.host.guests.handsOver() && !node.host.mayHandOver()) {
            fleet.take(node, new HostInput.LeaveAll(InterruptionReasons.DAEMON_RESTART));
          }
          fleet.handOverIfReady(node);
        });
  }

  private void cutOff(FleetNode node, long millis) {
    Set<NodeName> side = new HashSet<>();
    side.add(node.name);
    double share = fleet.random.nextDouble() / 2;
    for (FleetNode each : fleet.nodes) {
      if (fleet.random.nextDouble() < share) {
        side.add(each.name);
      }
    }
    cut(side, others(side), millis);
    cut(others(side), side, millis);
  }

  private void cut(Set<NodeName> from, Set<NodeName> to, long millis) {
    if (fleet.time() < end) {
      FleetNetwork.Cut cut = new FleetNetwork.Cut(from, to);
      fleet.network.cut(cut);
      fleet.after(millis, () -> fleet.network.mend(cut));
    }
  }

  private Set<NodeName> others(Set<NodeName> side) {
    Set<NodeName> others = new HashSet<>();
    for (FleetNode each : fleet.nodes) {
      if (!side.contains(each.name)) {
        others.add(each.name);
      }
    }
    return others;
  }
}
