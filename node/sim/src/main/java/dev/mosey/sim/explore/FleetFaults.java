package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;

/** Injects faults into a {@link Fleet} and schedules their repair. */
final class FleetFaults {
  private static final FaultKind[] KINDS = FaultKind.values();
  private static final long FAULT_MILLIS_MAX = 40_000;

  /** How long a handover waits for tasks that are not ready. */
  private static final long HANDOVER_TIMEOUT_MILLIS = 4_000;

  private final Fleet fleet;
  private final long faultPhaseEnd;

  FleetFaults(Fleet fleet, long faultPhaseEnd) {
    this.fleet = fleet;
    this.faultPhaseEnd = faultPhaseEnd;
  }

  /** Injects a random fault into a random node. */
  void injectRandomFault() {
    SplittableRandom random = fleet.random;
    FleetNode node = fleet.nodes.get(random.nextInt(fleet.nodes.size()));
    FaultKind kind = KINDS[random.nextInt(KINDS.length)];
    if (!node.isActive()) {
      return;
    }
    fleet.recordTrace(node.name.value(), kind);
    long millis = 100 + random.nextLong(random.nextLong(FAULT_MILLIS_MAX) + 1);
    switch (kind) {
      case KILLED -> kill(node, millis, /* isPowerLoss= */ false);
      case POWER_LOST -> kill(node, millis, /* isPowerLoss= */ true);
      case SUSPENDED -> suspendDaemon(node, millis);
      case DISK_STALLED -> stallDisk(node, millis);
      case JOB_RECORDS_REOPENED -> reopen(node);
      case BACKUP_RESTORED -> scheduleRestore(node, millis);
      case HANDED_OVER -> handOver(node);
      case PARTITIONED -> partition(node, millis);
      case OUTBOUND_BLOCKED ->
          blockTraffic(Set.of(node.name), nodesOutside(Set.of(node.name)), millis);
      case INBOUND_BLOCKED ->
          blockTraffic(nodesOutside(Set.of(node.name)), Set.of(node.name), millis);
    }
  }

  /** Ends the fault phase and repairs all remaining faults. */
  void repairAll() {
    fleet.network.makeReliable();
    for (FleetNode node : fleet.nodes) {
      restart(node, /* isPowerLoss= */ false);
      if (node.isSuspended()) {
        fleet.resumeDaemon(node);
      }
      resumeDisk(node);
    }
    fleet.releaseAll();
  }

  private void kill(FleetNode node, long millis, boolean isPowerLoss) {
    node.daemon = node.daemon.stop();
    node.queuedMessages.clear();
    node.host.workloads.clear();
    node.host.keeperEvents.clear();
    node.nextLeaseCheckAt = Long.MAX_VALUE;
    fleet.scheduleAfter(millis, () -> restart(node, isPowerLoss));
  }

  private void restart(FleetNode node, boolean isPowerLoss) {
    if (!node.isDown()) {
      return;
    }
    node.daemon = node.daemon.start();
    if (isPowerLoss) {
      node.reboot(fleet.time());
    }
    node.host.restart(fleet);
    if (node.home != null && node.backup != null) {
      node.home.restoreBackup(node.backup, fleet, node.host.id());
      node.backup = null;
    } else if (node.home != null) {
      node.home.restart(fleet, node.host.id());
    }
    fleet.onHostChanged(node);
  }

  private void suspendDaemon(FleetNode node, long millis) {
    node.daemon = node.daemon.suspend();
    fleet.scheduleAfter(
        millis,
        () -> {
          if (node.isSuspended()) {
            fleet.resumeDaemon(node);
          }
        });
  }

  private void stallDisk(FleetNode node, long millis) {
    if (node.home != null && fleet.time() < faultPhaseEnd) {
      node.home.stallDisk();
      fleet.scheduleAfter(millis, () -> resumeDisk(node));
    }
  }

  /** Ends a disk stall. A suspended daemon sees the completed write only after it resumes. */
  private void resumeDisk(FleetNode node) {
    if (node.isSuspended()) {
      fleet.scheduleAfter(HANDOVER_TIMEOUT_MILLIS, () -> resumeDisk(node));
    } else if (node.home != null && !node.isDown()) {
      node.home.resumeDisk(fleet);
      fleet.onHostChanged(node);
    }
  }

  private void reopen(FleetNode node) {
    if (node.home != null) {
      node.home.restart(fleet, node.host.id());
      fleet.onHostChanged(node);
    }
  }

  /**
   * Takes a backup now and later crashes the home, losing all changes in between. The home may
   * first reopen its job records, so that the hosts have seen a newer generation than the backup
   * has.
   */
  private void scheduleRestore(FleetNode node, long millis) {
    if (node.home == null) {
      return;
    }
    HomeNode.JournalEntry backup = node.home.journal;
    long epoch = node.home.books().id().epoch();
    for (int reopenCount = fleet.random.nextInt(4); reopenCount > 0; reopenCount--) {
      reopen(node);
    }
    fleet.scheduleAfter(
        millis,
        () -> {
          // Skip a backup that predates another restore, because it would reuse that epoch.
          boolean isSameEpoch = node.home.books().id().epoch() == epoch;
          if (isSameEpoch && node.isActive() && fleet.time() < faultPhaseEnd) {
            fleet.recordTrace(node.name.value(), "crashes and will be restored from its backup");
            node.backup = backup;
            kill(node, 1_000, /* isPowerLoss= */ false);
          }
        });
  }

  private void handOver(FleetNode node) {
    fleet.deliverToHost(node, new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    fleet.scheduleAfter(
        HANDOVER_TIMEOUT_MILLIS,
        () -> {
          if (node.isActive()
              && node.host.hostMachine.isHandingOver()
              && !node.host.canHandOver()) {
            fleet.deliverToHost(node, new HostInput.EvictAll(InterruptionReasons.DAEMON_RESTART));
          }
          fleet.handOverIfReady(node);
        });
  }

  private void partition(FleetNode node, long millis) {
    Set<NodeName> side = new HashSet<>();
    side.add(node.name);
    double probability = fleet.random.nextDouble() / 2;
    for (FleetNode peer : fleet.nodes) {
      if (fleet.random.nextDouble() < probability) {
        side.add(peer.name);
      }
    }
    blockTraffic(side, nodesOutside(side), millis);
    blockTraffic(nodesOutside(side), side, millis);
  }

  private void blockTraffic(Set<NodeName> from, Set<NodeName> to, long millis) {
    if (fleet.time() < faultPhaseEnd) {
      FleetNetwork.Partition partition = new FleetNetwork.Partition(from, to);
      fleet.network.addPartition(partition);
      fleet.scheduleAfter(millis, () -> fleet.network.heal(partition));
    }
  }

  private Set<NodeName> nodesOutside(Set<NodeName> side) {
    Set<NodeName> outsideNodes = new HashSet<>();
    for (FleetNode peer : fleet.nodes) {
      if (!side.contains(peer.name)) {
        outsideNodes.add(peer.name);
      }
    }
    return outsideNodes;
  }
}
