package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent;
import java.util.List;

/**
 * The outcome of one command.
 *
 * @param events the events to write and apply, in order
 * @param reply the reply to send after the sync, or null if none is expected
 */
public record Decision(List<BooksEvent> events, BooksReply reply) {
  /** No events and no reply. */
  public static final Decision EMPTY = new Decision(List.of(), null);

  /** Copies the list. */
  public Decision {
    events = List.copyOf(events);
  }

  /** Refuses a command without producing events. */
  public static Decision refused(String code, String message, String hint) {
    return new Decision(List.of(), new BooksReply.Refused(code, message, hint));
  }

  /** Accepts a command that affects the given number of tasks. */
  public static Decision done(int tasks, List<? extends BooksEvent> events) {
    return new Decision(List.copyOf(events), new BooksReply.Done(tasks));
  }
}
