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
 * Checks that an exit, migration or checkpoint is not journaled before its output is durable.
 * Otherwise an attempt could resume at an offset beyond the stored output. An exit also waits for
 * its result files.
 */
final class OutputGate {
  private final Written written;
  private final Function<Image, ResultFiles.State> files;

  /** Reports how much of an attempt's output is durable. */
  interface Written {
    /**
     * True if both streams are durable up to the given offsets, or the rest will never be stored.
     */
    boolean has(ProcessId id, int incarnation, OutputEnds ends);
  }

  /**
   * Creates the gate.
   *
   * @param written reports the durable output
   * @param files returns the transfer state of a task's result files
   */
  OutputGate(Written written, Function<Image, ResultFiles.State> files) {
    this.written = written;
    this.files = files;
  }

  /**
   * Returns a copy of the report in which guests with overdue result files appear as still running.
   */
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

  /** True if all output that the report depends on is durable. */
  boolean passes(Report report) {
    for (Guest guest : report.guests()) {
      if (!passes(guest)) {
        return false;
      }
    }
    return true;
  }

  /** Returns the tasks whose output is incomplete. */
  List<ProcessId> incomplete(Report report) {
    return report.guests().stream().filter(guest -> !passes(guest)).map(Guest::id).toList();
  }

  /**
   * Returns a copy of the report in which guests with incomplete output appear as still running.
   */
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
