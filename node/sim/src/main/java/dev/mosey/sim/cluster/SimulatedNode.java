package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.InFlightLoad;
import dev.mosey.policy.balance.MoveAudit;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.SmoothedLoads;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/** The load monitor and scheduler state of one simulated node. */
final class SimulatedNode {
  /** Mirrors the daemon's {@code visible-after} setting. */
  private static final long VISIBLE_AFTER_MILLIS = 1_500;

  /** Mirrors the daemon's {@code move-patience} setting. */
  private static final long MIGRATION_TIMEOUT_MILLIS = 600_000;

  /** Mirrors the daemon's {@code invitation-age-max} setting. */
  private static final long RESERVATION_TTL_MILLIS = 10_000;

  private static final int IN_FLIGHT_MAX = 20_000;

  /** After this time, the smoothed loads are within 0.1% of a constant load. */
  private static final int CONVERGENCE_SECONDS = 60;

  final NodeName name;
  final Machine machine;
  final InFlightLoad<Integer> inFlightLoad =
      new InFlightLoad<>(VISIBLE_AFTER_MILLIS, MIGRATION_TIMEOUT_MILLIS, IN_FLIGHT_MAX);
  final Deque<Integer> pendingTasks = new ArrayDeque<>();
  final Map<Integer, Long> backoffDeadlines = new HashMap<>();
  final Map<NodeName, Double> measuredBandwidths = new HashMap<>();
  final BackfillReservation reservation = new BackfillReservation(RESERVATION_TTL_MILLIS);
  ReservationRequests reservationRequests = new ReservationRequests();

  /** The host that reserves capacity for this node's first blocked job, or null. */
  NodeName reservationHost;

  LoadTable table;
  MoveAudit audit = MoveAudit.INITIAL;
  NodeName lastGossipTarget;
  int outgoingCount;
  private final int tableCapacity;
  private SmoothedLoads loads = SmoothedLoads.NONE;
  private HostId host;
  private long seq;
  private double lastLoad;
  private long sampledAtMillis;

  SimulatedNode(NodeName name, Machine machine, int tableCapacity) {
    this.name = name;
    this.machine = machine;
    this.tableCapacity = tableCapacity;
    this.host = new HostId(name, 1);
    this.table = new LoadTable(tableCapacity, 8);
  }

  /** Clears the volatile state, as a restart of the machine does. */
  void reset() {
    table = new LoadTable(tableCapacity, 8);
    loads = SmoothedLoads.NONE;
    lastGossipTarget = null;
    host = new HostId(name, host.session() + 1);
    backoffDeadlines.clear();
    reservationRequests = new ReservationRequests();
    reservationHost = null;
  }

  /** Updates the smoothed loads. Called once per second. */
  void sample(double load, long nowMillis) {
    sampledAtMillis = nowMillis;
    loads = loads.withSample(load);
  }

  /** Takes the samples that were skipped while the load was constant, then applies the new load. */
  void catchUp(double load, long nowMillis) {
    long seconds = (nowMillis - sampledAtMillis) / 1_000;
    sampledAtMillis += 1_000 * seconds;
    if (seconds > CONVERGENCE_SECONDS) {
      loads = new SmoothedLoads(lastLoad, lastLoad);
    } else {
      for (int i = 0; i < seconds; i++) {
        loads = loads.withSample(lastLoad);
      }
    }
    refresh(load);
  }

  /** Applies a change in the node's own tasks without waiting for the next sample. */
  private void refresh(double load) {
    lastLoad = load;
    loads = loads.withImmediateChange(load);
  }

  double localLoad(double load) {
    refresh(load);
    return loads.internal();
  }

  LoadReport report(double load, Resources free) {
    refresh(load);
    return buildReport(++seq, free);
  }

  /** Returns a report that supersedes the last one, without consuming a sequence number. */
  LoadReport peekNextReport(Resources free) {
    return buildReport(seq + 1, free);
  }

  private LoadReport buildReport(long reportSeq, Resources free) {
    MachineSpec spec = machine.spec;
    return new LoadReport(
        host,
        reportSeq,
        /* ageMillis= */ 0,
        loads.exported(),
        spec.speed(),
        spec.cores(),
        spec.slots(),
        machine.runningCount() + machine.incomingCount + outgoingCount,
        free,
        spec.memoryMb(),
        spec.memoryMb() - machine.memoryMb,
        /* pressureCpu= */ -1,
        /* pressureMemory= */ -1,
        /* pressureIo= */ -1,
        "open",
        pendingTasks.size(),
        /* headPriority= */ 0,
        /* headAgeMillis= */ 0,
        /* machine= */ null,
        /* foreign= */ 0);
  }
}
