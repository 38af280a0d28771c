package dev.mosey.sim.explore;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/** One machine of a {@link Fleet}: a host, perhaps a home, a clock that is not quite right. */
final class FleetNode {
  /** A body by the name its keeper has for it. */
  record Started(ProcessId id, int incarnation) {}

  final NodeName name;
  final HostNode host;

  /** Null where the node is no home. */
  HomeNode home;

  /** With which its home comes back; null = with the books that it has. */
  HomeNode.Entry backup;

  /** How fast its clock runs, beside true time. */
  private final double rate;

  /** True time at which its boot-time clock stood at zero. */
  private double bootedAt;

  /** The machine is off, or its daemon dead. */
  boolean down;

  /** The daemon is stopped; its keeper is not. */
  boolean frozen;

  /** What a stopped daemon finds when it goes on. */
  final Deque<InFlightMessage> waiting = new ArrayDeque<>();

  /** Whose ends have been drawn. */
  final Set<Started> begun = new HashSet<>();

  /** Whose deaths have been drawn. */
  final Set<Started> killed = new HashSet<>();

  /** True time of the keeper's next look; what was asked for later is void. */
  long keeperAt = Long.MAX_VALUE;

  FleetNode(NodeName name, HostNode host, double rate, double bootedAt) {
    this.name = name;
    this.host = host;
    this.rate = rate;
    this.bootedAt = bootedAt;
  }

  /** Whether its daemon can do anything now. */
  boolean acts() {
    return !down && !frozen;
  }

  ClockReading nowAt(long trueMillis) {
    return new ClockReading(trueMillis, (long) ((trueMillis - bootedAt) * rate));
  }

  /** The first millisecond of true time at which its boot-time clock shows this or more. */
  long trueAt(long bootMillis) {
    return (long) Math.ceil(bootMillis / rate + bootedAt) + 1;
  }

  /** The machine was off: its boot-time clock begins anew. */
  void boots(long trueMillis) {
    bootedAt = trueMillis - 1;
  }

  boolean has(String blob) {
    return !down && (host.images.contains(blob) || home != null && home.images.contains(blob));
  }
}
