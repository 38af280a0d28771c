package dev.mosey.node.home;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * Keeps back what must not be journalled before the output that belongs to it is on the disk: an
 * end, a move, and a checkpoint, from which an incarnation could otherwise go on beyond the end of
 * what is kept. An end waits for the files that were left behind as well.
 */
final class OutputGate {
  private final Written written;
  private final Function<Image, ResultFiles.State> files;

  /** How much of an incarnation's output is on the disk. */
  interface Written {
    /** Whether so much of both streams is there, or will never be. */
    boolean has(ProcessId id, int incarnation, OutputEnds ends);
  }

  /**
   * The gate.
   *
   * @param written what is on the disk
   * @param files how far those are that a process has left behind
   */
  OutputGate(Written written, Function<Image, ResultFiles.State> files) {
    this.written = written;
    this.files = files;
  }

  /** The report with those guests shown as still running whose files it can't wait for. */
  Report withoutLate(Report report) {
    return report.guests().stream().noneMatch(this::isLate)
        ? report
        : report.with(
            report.guests().stream().map(each -> isLate(each) ? asRunning(each) : each).toList());
  }

  private boolean isLate(Guest guest) {
    return guest.state() instanceof GuestState.Ended ended
        && ended.files() != null
        && files.apply(ended.files()) == ResultFiles.State.LATE;
  }

  /** Whether all output that the report depends on is on the disk. */
  boolean passes(Report report) {
    for (Guest guest : report.guests()) {
      if (!passes(guest)) {
        return false;
      }
    }
    return true;
  }

  /** Whose output is not complete. */
  List<ProcessId> incomplete(Report report) {
    return report.guests().stream().filter(guest -> !passes(guest)).map(Guest::id).toList();
  }

  /** The report with those guests shown as still running whose output is not complete. */
  Report withoutIncomplete(Report report) {
    List<Guest> guests = new ArrayList<>(report.guests().size());
    for (Guest guest : report.guests()) {
      guests.add(passes(guest) ? guest : asRunning(guest));
    }
    return report.with(guests);
  }

  private boolean passes(Guest guest) {
    return switch (guest.state()) {
      case GuestState.Preparing preparing -> true;
      case GuestState.Running running ->
          running.checkpoint() == null || has(guest, OutputEnds.NONE, running.checkpoint());
      case GuestState.AsksToMove move -> has(guest, move.ends(), move.image());
      case GuestState.Left left -> has(guest, left.ends(), left.image());
      case GuestState.Refused refused -> true;
      case GuestState.Ended ended ->
          has(guest, ended.ends(), null)
              && (ended.files() == null || files.apply(ended.files()) == ResultFiles.State.HERE);
    };
  }

  private boolean has(Guest guest, OutputEnds ends, Image image) {
    OutputEnds said = ends == null ? OutputEnds.NONE : ends;
    long stdout = Math.max(said.stdout(), image == null ? 0 : image.stdout());
    long stderr = Math.max(said.stderr(), image == null ? 0 : image.stderr());
    return stdout == 0 && stderr == 0
        || written.has(guest.id(), guest.incarnation(), new OutputEnds(stdout, stderr));
  }

  private static Guest asRunning(Guest guest) {
    long startedAt =
        switch (guest.state()) {
          case GuestState.Running running -> running.startedAtMillis();
          case GuestState.Ended ended -> ended.startedAtMillis();
          case GuestState.AsksToMove move -> move.pausedAtMillis();
          case GuestState.Preparing preparing -> 0;
          case GuestState.Left left -> 0;
          case GuestState.Refused refused -> 0;
        };
    return guest.in(new GuestState.Running(startedAt, null));
  }
}
