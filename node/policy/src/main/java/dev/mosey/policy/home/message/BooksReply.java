package dev.mosey.policy.home.message;

import dev.mosey.protocol.id.JobId;
import java.util.List;

/** A home's reply to a command, sent after the command's events have been synced. */
public sealed interface BooksReply {
  /**
   * The job was accepted.
   *
   * @param id the new job, or the existing job with the same idempotency key
   * @param isDuplicate true if the key was already known
   */
  record Accepted(JobId id, boolean isDuplicate) implements BooksReply {}

  /**
   * The command succeeded or had already taken effect.
   *
   * @param tasks the number of tasks affected
   */
  record Done(int tasks) implements BooksReply {}

  /**
   * The assignments that were committed. Omitted tasks were no longer pending or could not run on
   * the proposed host.
   *
   * @param assignments the committed assignments, in request order
   */
  record Placed(List<Assignment> assignments) implements BooksReply {
    /** Copies the list. */
    public Placed {
      assignments = List.copyOf(assignments);
    }
  }

  /**
   * The command was refused and changed nothing.
   *
   * @param code a stable error code, such as {@code not-found}, {@code ended}, {@code not-running},
   *     {@code too-many}, {@code too-large}, {@code bad-request} or {@code not-open}
   * @param message a one-line description of the error
   * @param hint a suggested fix, or null
   */
  record Refused(String code, String message, String hint) implements BooksReply {}
}
