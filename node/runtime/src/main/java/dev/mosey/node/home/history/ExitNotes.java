package dev.mosey.node.home.history;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Exit;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds the note that tells the user about missing or leftover files, killed child processes and
 * delivery problems of a finished task.
 */
final class ExitNotes {
  private ExitNotes() {}

  /** Returns the note as one line, or null if there is nothing to report. */
  static String of(BooksEvent.Ended event) {
    Exit exit = event.exit();
    boolean succeeded = event.outcome() == Outcome.DONE;
    String line =
        Stream.of(
                // For a failed task, this reason is already shown with the exit status.
                exit != null && succeeded && exit.lacksFiles() ? exit.why() : null,
                exit == null || exit.endedWithIt() == null
                    ? null
                    : Exit.wereEndedWithIt(exit.endedWithIt()),
                exit == null ? null : exit.note(),
                event.delivery() == null ? null : event.delivery().note())
            .filter(Objects::nonNull)
            .collect(Collectors.joining("; "));
    return line.isEmpty() ? null : line;
  }
}
