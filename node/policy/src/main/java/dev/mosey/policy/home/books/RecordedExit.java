package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Exit;

/**
 * The part of a task's result that the job records keep. The history has the details.
 *
 * @param outcome the final outcome
 * @param exit the exit of the last attempt, or null if there is none
 * @param incarnation the last attempt number, or 0 if the task never ran
 */
public record RecordedExit(Outcome outcome, Exit exit, int incarnation) {
  /** Drops the exit's note, because the records group the tasks that have equal exits. */
  public RecordedExit {
    exit = exit == null || exit.note() == null ? exit : exit.withNote(/* text= */ null);
  }
}
