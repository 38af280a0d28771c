package dev.mosey.policy.host;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.TakeImage;
import java.util.Locale;

/** What a host's {@link HostMachine} are told. A body is named by process and incarnation. */
public sealed interface HostInput {
  /** Orders from a home. */
  record OrdersIn(Orders orders) implements HostInput {}

  /**
   * A source asks for room.
   *
   * @param source who asks
   * @param unable why this host can't run it at all (kind, directory, command), as the caller
   *     checked; null when it can
   */
  record OfferIn(NodeName source, Offer offer, String unable) implements HostInput {}

  /** A target's answer to an offer of ours. */
  record OfferAnswerIn(OfferAnswer answer) implements HostInput {}

  /** A source has packed: the image is to be taken. */
  record TakeImageIn(NodeName source, TakeImage take) implements HostInput {}

  /** A target has taken an image of ours, or has not. */
  record ImageTakenIn(ImageTaken taken) implements HostInput {}

  /** A source gives up. */
  record OfferWithdrawnIn(OfferWithdrawn withdrawn) implements HostInput {}

  /** The body runs. */
  record BodyStarted(ProcessId id, int incarnation, long epochMillis) implements HostInput {}

  /** The body could not be started; nothing of it runs. */
  record BodyFailedToStart(ProcessId id, int incarnation, RefusalCode code, String why)
      implements HostInput {}

  /**
   * The body stands still at a safe point and does nothing until resumed.
   *
   * @param image what was packed and synced here; null when it would begin again
   * @param ends how much output it has produced
   */
  record BodyPaused(ProcessId id, int incarnation, Image image, OutputEnds ends, long epochMillis)
      implements HostInput {}

  /**
   * The body stands still and is packed, but not all that {@link BodyPaused} promises holds yet:
   * that or {@link BodyPauseFailed} follows. Told of large images only, and need not be told.
   *
   * @param image can be read here, and may not outlive a crash
   */
  record BodyPacked(ProcessId id, int incarnation, Image image) implements HostInput {}

  /** The body can't be paused now; it runs on. */
  record BodyPauseFailed(ProcessId id, int incarnation, String why) implements HostInput {}

  /** A checkpoint could not be taken, and the body runs on. */
  record CheckpointFailed(ProcessId id, int incarnation, String why) implements HostInput {}

  /** The body has committed a checkpoint and runs on; the image is synced here. */
  record BodyCheckpointed(ProcessId id, int incarnation, Image image) implements HostInput {}

  /**
   * The body and all that it started are gone, by themselves or because the keeper ended them.
   * Every started body ends with exactly one of these, also after a kill of ours.
   *
   * @param outputTaken whether the home already has all of its output; else {@link OutputTakenAll}
   *     follows
   * @param files what it has left behind for its home, packed and synced here, or null
   */
  record BodyEnded(
      ProcessId id,
      int incarnation,
      Exit exit,
      OutputEnds ends,
      long epochMillis,
      boolean outputTaken,
      Image files)
      implements HostInput {
    /** It has left no files. */
    public BodyEnded(
        ProcessId id,
        int incarnation,
        Exit exit,
        OutputEnds ends,
        long epochMillis,
        boolean outputTaken) {
      this(id, incarnation, exit, ends, epochMillis, outputTaken, null);
    }
  }

  /**
   * The body is gone by no doing of its own and not for the lapse of its lease: its keeper died. It
   * stands in the place of {@link BodyEnded}; the guest leaves with its last checkpoint.
   *
   * @param ends how much output it has produced
   */
  record BodyLost(ProcessId id, int incarnation, Reason why, OutputEnds ends)
      implements HostInput {}

  /** The home has acknowledged all output of a body that has ended. */
  record OutputTakenAll(ProcessId id, int incarnation) implements HostInput {}

  /**
   * What the body uses, for reports and views.
   *
   * @param wroteAtMillis when its output last grew, epoch milliseconds; 0 = it has not
   */
  record Measured(
      ProcessId id,
      int incarnation,
      long cpuMillis,
      long rssBytes,
      String progress,
      long wroteAtMillis)
      implements HostInput {}

  /**
   * An image asked for by {@link HostEffect.FetchImage} is here, checked and synced.
   *
   * @param image as it is here now: {@code at} is this node
   */
  record ImageFetched(ProcessId id, int incarnation, Image image) implements HostInput {}

  /** An image asked for could not be had. */
  record ImageFetchFailed(ProcessId id, int incarnation, RefusalCode code, String why)
      implements HostInput {}

  /**
   * Give the process away; the outcome is told by {@link HostEffect.MoveOver}.
   *
   * @param reason one word of the move ledger
   */
  record MoveOut(ProcessId id, NodeName target, String reason, double predictedGainSeconds)
      implements HostInput {}

  /**
   * Pack it and let it leave to the queue, because of what this host is like; nothing is done when
   * it can't be packed now.
   */
  record Freeze(ProcessId id, FrozenBy by) implements HostInput {}

  /** Whether guests are let in, and how much room there is. */
  record CapacityChanged(Capacity capacity, Mode mode) implements HostInput {}

  /**
   * For what this host keeps room from now on: what only the balancer of another host wants to come
   * leaves that alone.
   *
   * @param wish null for nothing
   */
  record RoomKept(RoomWish wish) implements HostInput {}

  /**
   * The operator's word that this home is gone for good: other books may take its name from now on.
   */
  record HomeForgotten(NodeName home) implements HostInput {}

  /** A node is unreachable or gone: moves to it that have not asked for the commit are given up. */
  record NodeAway(NodeName node) implements HostInput {}

  /** The report that {@link HostEffect.ReportSoon} announced is due, or a node is to hear of us. */
  record ReportDue(NodeName home) implements HostInput {}

  /**
   * This daemon ends: what can is paused and packed, all else is ended; each guest leaves.
   *
   * @param why one line
   */
  record LeaveAll(Reason why) implements HostInput {}

  /**
   * This daemon ends and another takes its place at once: commands run on for it, all else leaves.
   * Over when {@link HostMachine#isReadyToHandOver}; what is not by then should {@link LeaveAll}.
   *
   * @param why one line
   */
  record HandOver(Reason why) implements HostInput {}

  /** Time has passed; at least four times in the shortest lease, and about once a second. */
  record Tick() implements HostInput {}

  /**
   * The owner of this machine needs it, or does no longer: until then what is at home elsewhere
   * stands still here.
   */
  record OwnerNeeds(boolean all) implements HostInput {}

  /** Whether a host lets guests in. */
  enum Mode {
    /** It does. */
    OPEN,
    /** It lets none in. */
    BLOCKED,
    /** It lets none in and gives away what it has. */
    DRAINING,
    /** It lets in what is at home there, and nothing else. */
    ISOLATED,
    /** The same, because of its owner. */
    IN_USE,
    /** The same, because of the time. */
    OFF_HOURS,
    /** The same, because of its owner's programs. */
    BUSY;

    /** Whether it lets in at least what is at home there. */
    public boolean admitsOwn() {
      return this != BLOCKED && this != DRAINING;
    }

    /** Why a node lets no guests in that says this word; null when the word says all. */
    public static String why(String word) {
      return switch (word == null ? "" : word) {
        case "in-use" -> "the owner is at the keyboard";
        case "off-hours" -> "outside the configured guest hours";
        case "busy" -> "the owner's programs are keeping the CPU busy";
        default -> null;
      };
    }

    /** As users, other nodes and the file of the node's switches have it. */
    public String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }
}
