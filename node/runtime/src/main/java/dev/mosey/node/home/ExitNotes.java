package dev.mosey.node.home;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Exit;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What its user should know of an end, beside how it was. */
final class ExitNotes {
  private ExitNotes() {}

  /** In one line, or null. */
  static String of(BooksEvent.Ended ended) {
    Exit exit = ended.exit();
    boolean done = ended.outcome() == Outcome.DONE;
    String line =
        Stream.of(
                // Where it has failed, this stands with its status.
                exit != null && done && exit.lacksFiles() ? exit.why() : null,
                exit == null || exit.endedWithIt() == null
                    ? null
                    : Exit.wereEndedWithIt(exit.endedWithIt()),
                ended.delivery() == null ? null : ended.delivery().note())
            .filter(Objects::nonNull)
            .collect(Collectors.joining("; "));
    return line.isEmpty() ? null : line;
  }
}
