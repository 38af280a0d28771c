package dev.mosey.policy.host;

import dev.mosey.policy.lease.Lease;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;

/** A mutable copy of a {@link Guest}, used to build its next state. */
final class GuestBuilder {
  final ProcessId id;
  final int incarnation;
  final JobSpec spec;
  final String entry;
  final long arrivedAtMillis;
  Guest.Phase phase;
  boolean hasWorkload;
  Lease lease;
  Image startImage;
  boolean imageReady;
  int lastMove;
  Guest.Move move;
  Image image;
  OutputEnds outputEnds;
  Exit exit;
  boolean outputAcknowledged;
  RefusalCode refusal;
  Reason reason;
  Reason evictionReason;
  long startedAtMillis;
  long endedAtMillis;
  long cpuMillis;
  long rssBytes;
  String progress;
  long lastCheckpointMillis;
  boolean wasPartitioned;
  FrozenBy frozenBy;
  Map<String, List<String>> devices = Map.of();
  long lastOutputMillis;
  Report.CheckpointFailure checkpointFailure;

  GuestBuilder(ProcessId id, int incarnation, JobSpec spec, String entry, long arrivedAtMillis) {
    this.id = id;
    this.incarnation = incarnation;
    this.spec = spec;
    this.entry = entry;
    this.arrivedAtMillis = arrivedAtMillis;
    this.phase = Guest.Phase.PREPARING;
    this.lease = Lease.NONE;
    this.outputEnds = OutputEnds.NONE;
  }

  static GuestBuilder forStart(Order.Start start, JobSpec spec, Lease lease, long epochMillis) {
    GuestBuilder builder =
        new GuestBuilder(start.id(), start.incarnation(), spec, start.entry(), epochMillis);
    builder.lease = lease;
    builder.lastMove = start.move();
    builder.startImage = start.image();
    return builder;
  }

  /** Creates a guest without a job spec, for an attempt whose start order has not arrived. */
  static GuestBuilder forStopBeforeStart(Order.Stop stop, long epochMillis) {
    return new GuestBuilder(
        stop.id(), stop.incarnation(), /* spec= */ null, /* entry= */ null, epochMillis);
  }

  static GuestBuilder of(Guest guest) {
    GuestBuilder builder =
        new GuestBuilder(
            guest.id(), guest.incarnation(), guest.spec(), guest.entry(), guest.arrivedAtMillis());
    builder.phase = guest.phase();
    builder.hasWorkload = guest.bodyThere();
    builder.lease = guest.lease();
    builder.startImage = guest.startImage();
    builder.imageReady = guest.imageReady();
    builder.lastMove = guest.lastMove();
    builder.move = guest.move();
    builder.image = guest.image();
    builder.outputEnds = guest.ends();
    builder.exit = guest.exit();
    builder.outputAcknowledged = guest.outputTaken();
    builder.refusal = guest.refusal();
    builder.reason = guest.why();
    builder.evictionReason = guest.leaving();
    builder.startedAtMillis = guest.startedAtMillis();
    builder.endedAtMillis = guest.endedAtMillis();
    builder.cpuMillis = guest.cpuMillis();
    builder.rssBytes = guest.rssBytes();
    builder.progress = guest.progress();
    builder.lastCheckpointMillis = guest.savedAtMillis();
    builder.wasPartitioned = guest.cutOff();
    builder.frozenBy = guest.frozen();
    builder.devices = guest.devices();
    builder.lastOutputMillis = guest.wroteAtMillis();
    builder.checkpointFailure = guest.checkpointFailure();
    return builder;
  }

  Guest build() {
    return new Guest(
        id,
        incarnation,
        spec,
        phase,
        hasWorkload,
        lease,
        startImage,
        imageReady,
        entry,
        lastMove,
        move,
        image,
        outputEnds,
        exit,
        outputAcknowledged,
        refusal,
        reason,
        evictionReason,
        arrivedAtMillis,
        startedAtMillis,
        endedAtMillis,
        cpuMillis,
        rssBytes,
        progress,
        lastCheckpointMillis,
        wasPartitioned,
        frozenBy,
        devices,
        lastOutputMillis,
        checkpointFailure);
  }
}
