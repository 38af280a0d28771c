package dev.mosey.node.home.journal;

import dev.mosey.protocol.event.BooksEvent;
import java.util.List;

/**
 * A journal record with the events of one batch of commands. A record is stored atomically.
 *
 * @param events the events in order; empty in the record that triggers the snapshot at a clean
 *     shutdown
 */
public record BooksRecord(List<BooksEvent> events) {
  public BooksRecord {
    events = List.copyOf(events);
  }
}
