package dev.mosey.node.home;

import dev.mosey.policy.home.BatchResult;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.home.HomeEffect.QueueChanged;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.api.EventView;
import java.util.List;
import java.util.Optional;

/**
 * What one batch has led to: applied to the books in memory, and told to nobody before its record
 * is on the disk.
 *
 * @param items of the batch
 * @param record to be written; null when nothing has changed
 * @param sequenceNumber of the record; 0 when there is none
 * @param rows for the history
 * @param news for those who watch
 */
record UncommittedBatch(
    List<BatchItem> items,
    BatchResult turn,
    BooksRecord record,
    long sequenceNumber,
    List<HistoryRow> rows,
    List<EventView> news) {
  /** Decides the commands of a batch; {@code next} is the number of the next record. */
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

  /** Whether there is nothing to write. */
  boolean isWritten() {
    return record == null;
  }

  /** Whether the batch has an event of this job. */
  boolean changes(long job) {
    return turn.events().stream().anyMatch(event -> event.job() == job);
  }

  Optional<QueueChanged> queueChanged() {
    return turn.effects().stream()
        .filter(QueueChanged.class::isInstance)
        .map(QueueChanged.class::cast)
        .findFirst();
  }

  /** Tells who has asked what came of it. */
  void answer() {
    for (int i = 0; i < items.size(); i++) {
      BooksReply reply = turn.replies().get(i);
      if (items.get(i).replyTo() != null && reply != null) {
        items.get(i).replyTo().tell(reply);
      }
    }
  }
}
