package dev.mosey.node.home.output;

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
  private final StoredOutput storedOutput;
  private final Function<Image, ResultFiles.State> resultFilesState;

  /** Reports how much of an attempt's output is durable. */
  public interface StoredOutput {
    /**
     * True if both streams are durable up to the given offsets, or the rest will never be stored.
     */
    boolean isDurable(ProcessId id, int incarnation, OutputEnds endOffsets);
  }

  /**
   * Creates the gate.
   *
   * @param storedOutput reports the durable output
   * @param resultFilesState returns the transfer state of a task's result files
   */
  OutputGate(StoredOutput storedOutput, Function<Image, ResultFiles.State> resultFilesState) {
    this.storedOutput = storedOutput;
    this.resultFilesState = resultFilesState;
  }

  /**
   * Returns a copy of the report in which guests with overdue result files appear as still running.
   */
  Report withoutOverdue(Report report) {
    return report.guests().stream().noneMatch(this::isOverdue)
        ? report
        : report.with(
            report.guests().stream()
                .map(guest -> isOverdue(guest) ? asRunning(guest) : guest)
                .toList());
  }

  private boolean isOverdue(Guest guest) {
    return guest.state() instanceof GuestState.Ended ended
        && ended.files() != null
        && resultFilesState.apply(ended.files()) == ResultFiles.State.OVERDUE;
  }

  /** True if all output that the report depends on is durable. */
  boolean isComplete(Report report) {
    for (Guest guest : report.guests()) {
      if (!isComplete(guest)) {
        return false;
      }
    }
    return true;
  }

  /** Returns the tasks whose output is incomplete. */
  List<ProcessId> incompleteTasks(Report report) {
    return report.guests().stream().filter(guest -> !isComplete(guest)).map(Guest::id).toList();
  }

  /**
   * Returns a copy of the report in which guests with incomplete output appear as still running.
   */
  Report withoutIncomplete(Report report) {
    List<Guest> guests = new ArrayList<>(report.guests().size());
    for (Guest guest : report.guests()) {
      guests.add(isComplete(guest) ? guest : asRunning(guest));
    }
    return report.with(guests);
  }

  private boolean isComplete(Guest guest) {
    return switch (guest.state()) {
      case GuestState.Preparing preparing -> true;
      case GuestState.Running running ->
          running.checkpoint() == null || isDurable(guest, OutputEnds.NONE, running.checkpoint());
      case GuestState.AsksToMove move -> isDurable(guest, move.ends(), move.image());
      case GuestState.Left left -> isDurable(guest, left.ends(), left.image());
      case GuestState.Refused refused -> true;
      case GuestState.Ended ended ->
          isDurable(guest, ended.ends(), /* image= */ null)
              && (ended.files() == null
                  || resultFilesState.apply(ended.files()) == ResultFiles.State.COMPLETE);
    };
  }

  private boolean isDurable(Guest guest, OutputEnds endOffsets, Image image) {
    OutputEnds reportedOffsets = endOffsets == null ? OutputEnds.NONE : endOffsets;
    long stdout = Math.max(reportedOffsets.stdout(), image == null ? 0 : image.stdout());
    long stderr = Math.max(reportedOffsets.stderr(), image == null ? 0 : image.stderr());
    return stdout == 0 && stderr == 0
        || storedOutput.isDurable(guest.id(), guest.incarnation(), new OutputEnds(stdout, stderr));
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
    return guest.in(new GuestState.Running(startedAt, /* checkpoint= */ null));
  }
}
