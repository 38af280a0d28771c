package dev.mosey.node.home.journal;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect.QueueChanged;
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
 * @param jobEvents the events for subscribers
 */
public record UncommittedBatch(
    List<BatchItem> items,
    BatchResult result,
    BooksRecord record,
    long sequenceNumber,
    List<HistoryRow> rows,
    List<EventView> jobEvents) {
  /**
   * Applies the commands to the state. The journal record, if any, is numbered {@code
   * nextSequenceNumber}.
   */
  public static UncommittedBatch apply(
      List<BatchItem> items, PersistentHomeState state, long nextSequenceNumber, ClockReading now) {
    BatchResult result =
        state.machine().processBatch(items.stream().map(BatchItem::command).toList(), now);
    if (result.events().isEmpty()) {
      return new UncommittedBatch(
          items, result, /* record= */ null, /* sequenceNumber= */ 0, List.of(), List.of());
    }
    BooksRecord record = new BooksRecord(result.events());
    List<HistoryRow> rows = state.onBatchApplied(record, nextSequenceNumber);
    return new UncommittedBatch(
        items, result, record, nextSequenceNumber, rows, state.takeEvents());
  }

  /** True if the batch produced no events and needs no write. */
  public boolean hasNothingToWrite() {
    return record == null;
  }

  /** True if the batch has an event for this job. */
  public boolean affectsJob(long job) {
    return result.events().stream().anyMatch(event -> event.job() == job);
  }

  public Optional<QueueChanged> queueChanged() {
    return result.effects().stream()
        .filter(QueueChanged.class::isInstance)
        .map(QueueChanged.class::cast)
        .findFirst();
  }

  public void sendReplies() {
    for (int i = 0; i < items.size(); i++) {
      BooksReply reply = result.replies().get(i);
      if (items.get(i).replyTo() != null && reply != null) {
        items.get(i).replyTo().tell(reply);
      }
    }
  }
}
