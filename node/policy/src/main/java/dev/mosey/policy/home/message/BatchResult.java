package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The result of a command batch. The caller writes the events, then sends the replies, then
 * executes the effects.
 *
 * @param events the events to write and sync as one journal record; already applied in memory
 * @param replies one reply per command, in order; null for a command that expects none
 * @param effects the effects to execute after the sync
 */
public record BatchResult(
    List<BooksEvent> events, List<BooksReply> replies, List<HomeEffect> effects) {
  /** Copies the lists. */
  public BatchResult {
    events = List.copyOf(events);
    replies = Collections.unmodifiableList(new ArrayList<>(replies));
    effects = List.copyOf(effects);
  }
}
