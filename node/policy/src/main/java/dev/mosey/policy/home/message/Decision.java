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
  public static final Decision EMPTY = withoutReply(List.of());

  /** Copies the list. */
  public Decision {
    events = List.copyOf(events);
  }

  /** Records events for a command whose sender expects no reply. */
  public static Decision withoutReply(List<BooksEvent> events) {
    return new Decision(events, /* reply= */ null);
  }

  /** Refuses a command for which there is no remedy to suggest. */
  public static Decision refused(String code, String message) {
    return refused(code, message, /* hint= */ null);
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
