package dev.mosey.node.home;

import dev.mosey.policy.home.BatchResult;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.home.HomeEffect.QueueChanged;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.api.EventView;
import java.util.List;
import java.util.Optional;

/**
 * The result of a batch that is applied in memory but not yet durable. Nothing in it may be
 * published before the commit.
 *
 * @param items the commands of the batch
 * @param record the journal record, or null if nothing changed
 * @param sequenceNumber the sequence number of the record, or 0 if there is none
 * @param rows the rows for the history
 * @param news the events for subscribers
 */
record UncommittedBatch(
    List<BatchItem> items,
    BatchResult turn,
    BooksRecord record,
    long sequenceNumber,
    List<HistoryRow> rows,
    List<EventView> news) {
  /** Applies the commands to the state. The journal record, if any, is numbered {@code next}. */
  static UncommittedBatch of(
      List<BatchItem> items, PersistentHomeState state, long next, ClockReading now) {
    BatchResult turn = state.machine().turn(items.stream().map(BatchItem::command).toList(), now);
    if (turn.events().isEmpty()) {
      return new UncommittedBatch(items, turn, null, 0, List.of(), List.of());
    }
    BooksRecord record = new BooksRecord(turn.events());
    List<HistoryRow> rows = state.turned(record, next);
    return new UncommittedBatch(items, turn, record, next, rows, state.news());
  }

  /** True if the batch produced no events and needs no write. */
  boolean isWritten() {
    return record == null;
  }

  /** True if the batch has an event for this job. */
  boolean changes(long job) {
    return turn.events().stream().anyMatch(event -> event.job() == job);
  }

  Optional<QueueChanged> queueChanged() {
    return turn.effects().stream()
        .filter(QueueChanged.class::isInstance)
        .map(QueueChanged.class::cast)
        .findFirst();
  }

  void answer() {
    for (int i = 0; i < items.size(); i++) {
      BooksReply reply = turn.replies().get(i);
      if (items.get(i).replyTo() != null && reply != null) {
        items.get(i).replyTo().tell(reply);
      }
    }
  }
}
