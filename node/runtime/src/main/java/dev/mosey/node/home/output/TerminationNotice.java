package dev.mosey.node.home.output;

import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Exit;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;

/** Formats the last line of a killed Slurm job's log, with the phrases for which scripts search. */
final class TerminationNotice {
  private TerminationNotice() {}

  /** Returns the line, or null if the job ended by itself. */
  static String of(long number, String host, Outcome outcome, Exit exit, LocalDateTime time) {
    String reason =
        switch (exit == null ? null : exit.cause()) {
          case TIME_LIMIT -> " DUE TO TIME LIMIT ***";
          case MEMORY_LIMIT, OUT_OF_MEMORY -> " DUE TO OUT OF MEMORY *** (" + exit.why() + ")";
          case IDLE_LIMIT, PROCESS_LIMIT -> " *** (" + exit.why() + ")";
          case null, default -> outcome == Outcome.CANCELLED ? " ***" : null;
        };
    return reason == null
        ? null
        : "slurmstepd: error: *** JOB "
            + number
            + " ON "
            + host
            + " CANCELLED AT "
            + DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(time.withNano(0))
            + reason
            + "\n";
  }
}
