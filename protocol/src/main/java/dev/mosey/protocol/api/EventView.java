package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import java.time.Instant;

/**
 * An event from {@code /mosey/v1/events}. Field names are stable; fields and event types are only
 * ever added. Fields that do not apply are absent.
 *
 * @param event the type: {@code job-submitted}, {@code job-started} (assigned to a host), {@code
 *     job-moved}, {@code job-requeued}, {@code job-changed} (held, released, reordered, cancelled
 *     or retried; see {@code reason}), {@code job-ended}, {@code move} (a move ledger entry,
 *     including failed migrations), {@code tunes-changed}, {@code node-up}, {@code node-away}, or
 *     {@code reread} (earlier events were lost, so the client must reload its lists)
 * @param at the time of the event
 * @param node the reporting node: the job's home, or the source of a migration
 * @param job the job's id
 * @param tasks the affected array tasks, such as {@code 1-9,12} or {@code 1-9:2}; absent for the
 *     whole job
 * @param count the number of affected tasks; 1 for a single-task job
 * @param name the job's name
 * @param user the job's owner
 * @param state the tasks' new state, as in a job's {@code state}; for a migration, its outcome
 * @param from the previous host
 * @param to the new host, or the subject of a {@code node-} event
 * @param incarnation the task's attempt number
 * @param exit how the task exited
 * @param reason a one-line explanation
 * @param pauseSeconds the downtime of a migration
 * @param cause the code for the {@code reason} of {@code job-requeued}
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record EventView(
    String event,
    Instant at,
    String node,
    String job,
    String tasks,
    Integer count,
    String name,
    String user,
    String state,
    String from,
    String to,
    Integer incarnation,
    Exit exit,
    String reason,
    Double pauseSeconds,
    Cause cause) {
  /** The type of the event that tells a client that it has missed events. */
  public static final String REREAD = "reread";

  /** Derives the cause from the text if an older node sent no code. */
  public EventView {
    cause = "job-requeued".equals(event) ? Cause.resolve(cause, reason) : cause;
  }

  /** Creates an event without a code. */
  public EventView(
      String event,
      Instant at,
      String node,
      String job,
      String tasks,
      Integer count,
      String name,
      String user,
      String state,
      String from,
      String to,
      Integer incarnation,
      Exit exit,
      String reason,
      Double pauseSeconds) {
    this(
        event,
        at,
        node,
        job,
        tasks,
        count,
        name,
        user,
        state,
        from,
        to,
        incarnation,
        exit,
        reason,
        pauseSeconds,
        /* cause= */ null);
  }

  /** Creates the event that reports the loss of earlier events. */
  public static EventView reread(Instant time, String node, String reason) {
    return withoutJob(REREAD, time, node, /* to= */ null, reason);
  }

  /** Creates an event for a node that became reachable or unreachable. */
  public static EventView node(String event, Instant time, String self, String node) {
    return withoutJob(event, time, self, node, /* reason= */ null);
  }

  /** Creates an event for a change of the tunes. {@code changes} lists the old and new values. */
  public static EventView tuned(Instant time, String self, String changes) {
    return withoutJob("tunes-changed", time, self, /* to= */ null, changes);
  }

  private static EventView withoutJob(
      String event, Instant time, String node, String to, String reason) {
    return new EventView(
        event,
        time,
        node,
        /* job= */ null,
        /* tasks= */ null,
        /* count= */ null,
        /* name= */ null,
        /* user= */ null,
        /* state= */ null,
        /* from= */ null,
        to,
        /* incarnation= */ null,
        /* exit= */ null,
        reason,
        /* pauseSeconds= */ null);
  }

  /** Creates an event from a move ledger entry. */
  public static EventView move(Instant time, String self, MoveView move) {
    return new EventView(
        "move",
        time,
        self,
        move.id(),
        /* tasks= */ null,
        /* count= */ null,
        /* name= */ null,
        /* user= */ null,
        move.outcome(),
        move.from(),
        move.to(),
        /* incarnation= */ null,
        /* exit= */ null,
        move.reason(),
        move.pauseSeconds());
  }
}
