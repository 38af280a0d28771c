package dev.mosey.sim.explore;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/** One machine of a {@link Fleet}, with a host, an optional home and a drifting clock. */
final class FleetNode {
  /** Identifies the workload of one attempt. */
  record WorkloadId(ProcessId id, int incarnation) {}

  final NodeName name;
  final HostNode host;

  /** Null if the node is not a home. */
  HomeNode home;

  /** The journal to restore at the next restart, or null to keep the current one. */
  HomeNode.JournalEntry backup;

  /** The rate of the node's clock relative to true time. */
  private final double clockRate;

  /** The true time at which the boot-time clock read zero. */
  private double bootedAt;

  DaemonState daemon = DaemonState.RUNNING;

  /** The messages that arrived while the daemon was suspended. */
  final Deque<InFlightMessage> queuedMessages = new ArrayDeque<>();

  /** The workloads whose exit is already scheduled. */
  final Set<WorkloadId> scheduledExits = new HashSet<>();

  /** The workloads whose kill is already scheduled to complete. */
  final Set<WorkloadId> scheduledKills = new HashSet<>();

  /**
   * The true time of the keeper's next lease check. Checks scheduled for other times are ignored.
   */
  long nextLeaseCheckAt = Long.MAX_VALUE;

  FleetNode(NodeName name, HostNode host, double clockRate, double bootedAt) {
    this.name = name;
    this.host = host;
    this.clockRate = clockRate;
    this.bootedAt = bootedAt;
  }

  /** True if the daemon can process events. */
  boolean isActive() {
    return daemon == DaemonState.RUNNING;
  }

  boolean isDown() {
    return daemon == DaemonState.DOWN;
  }

  boolean isSuspended() {
    return daemon == DaemonState.SUSPENDED;
  }

  ClockReading nowAt(long trueMillis) {
    return new ClockReading(trueMillis, (long) ((trueMillis - bootedAt) * clockRate));
  }

  /** Returns the true time by which the boot-time clock has reached the given value. */
  long toTrueTime(long bootMillis) {
    return (long) Math.ceil(bootMillis / clockRate + bootedAt) + 1;
  }

  /** Resets the boot-time clock after a power loss. */
  void reboot(long trueMillis) {
    bootedAt = trueMillis - 1;
  }

  boolean hasImage(String blob) {
    return !isDown() && (host.images.contains(blob) || home != null && home.images.contains(blob));
  }
}
