package dev.mosey.node.home.journal;

import dev.mosey.node.home.events.JobEventPublisher;
import dev.mosey.node.home.events.QueueWaitTracker;
import dev.mosey.node.home.events.TaskLogEntries;
import dev.mosey.node.home.events.TaskLogEntry;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.history.HistoryRowWriter;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.NodeName;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.DoubleStream;

/**
 * The state of the persistent entity: the in-memory job records, and the rows not yet written to
 * the history.
 *
 * <p>Every event is applied exactly once. A batch applies its events as it runs, so that each
 * command sees the effects of earlier ones. Pekko later passes the batch's record to the event
 * handler, which skips it and applies only replayed records. If a write fails, this object is
 * discarded and rebuilt from the journal, so no uncommitted change survives.
 */
public final class PersistentHomeState {
  private final Books books;
  private final long historyOffset;
  private final TreeMap<Long, List<HistoryRow>> rowsBySequenceNumber = new TreeMap<>();
  private final HistoryRowWriter rowWriter;
  private final JobEventPublisher eventPublisher;
  private final List<TaskLogEntry> logEntries = new ArrayList<>();
  private QueueWaitTracker queueWaits;
  private HomeMachine machine;
  private BooksRecord appliedRecord;
  private int unprojectedRowCount;
  private int eventsSinceSnapshot;
  private int recordsSinceSnapshot;

  private PersistentHomeState(Books books, long historyOffset) {
    this.books = books;
    this.historyOffset = historyOffset;
    this.rowWriter = new HistoryRowWriter(books);
    this.eventPublisher = new JobEventPublisher(books);
    books.setEventListener(this::beforeEvent);
  }

  /**
   * Creates an empty state.
   *
   * @param historyOffset the last journal record that the history covers; no rows are built up to
   *     this record
   */
  public static PersistentHomeState empty(NodeName home, BooksLimits limits, long historyOffset) {
    return new PersistentHomeState(new Books(home, limits), historyOffset);
  }

  /** Restores the state from a snapshot. See {@link #empty} for {@code historyOffset}. */
  public static PersistentHomeState restore(
      HomeSnapshot snapshot, BooksLimits limits, long historyOffset) {
    PersistentHomeState state =
        new PersistentHomeState(Books.restore(snapshot.books(), limits), historyOffset);
    state.books.restoreUsage(snapshot.used());
    for (HomeSnapshot.UnprojectedRows entry : snapshot.unprojected()) {
      state.rowsBySequenceNumber.put(entry.sequenceNumber(), entry.rows());
      state.unprojectedRowCount += entry.rows().size();
    }
    return state;
  }

  public HomeSnapshot snapshot() {
    eventsSinceSnapshot = 0;
    recordsSinceSnapshot = 0;
    List<HomeSnapshot.UnprojectedRows> rows = new ArrayList<>();
    rowsBySequenceNumber.forEach((sequenceNumber, recordRows) ->
        rows.add(new HomeSnapshot.UnprojectedRows(sequenceNumber, recordRows)));
    return new HomeSnapshot(books.snapshot(), rows, books.usageSnapshot());
  }

  /** Ends recovery. From now on, batches change the job records. */
  public void onRecovered(HomeMachine newMachine, InstantSource wallClock) {
    machine = newMachine;
    queueWaits = new QueueWaitTracker(books, wallClock::millis);
    rowWriter.setEnabled(true);
    rowWriter.setUsageSource(newMachine.view());
  }

  /** Observes an event before it is applied. Replayed events only produce history rows. */
  private void beforeEvent(BooksEvent event) {
    rowWriter.beforeEvent(event);
    if (machine != null) {
      eventPublisher.beforeEvent(event);
      queueWaits.beforeEvent(event);
      TaskLogEntries.of(event, books).ifPresent(logEntries::add);
    }
  }

  /** Returns and clears the events to publish after the current batch is committed. */
  List<EventView> takeEvents() {
    return eventPublisher.drainEvents();
  }

  /** Returns the log entries since the last call. They must not be logged before the commit. */
  public List<TaskLogEntry> takeLogEntries() {
    List<TaskLogEntry> entries = List.copyOf(logEntries);
    logEntries.clear();
    return entries;
  }

  /** Returns the queue waits, in seconds, of the tasks that were placed since the last call. */
  public DoubleStream takeQueueWaits() {
    return queueWaits.drainWaits();
  }

  public HomeMachine machine() {
    return machine;
  }

  public Books books() {
    return books;
  }

  /** Registers a record whose events a batch has already applied, and returns its history rows. */
  List<HistoryRow> onBatchApplied(BooksRecord record, long sequenceNumber) {
    appliedRecord = record;
    return collectRows(record, sequenceNumber);
  }

  /** The Pekko event handler. Applies the records that are replayed from the journal. */
  @SuppressWarnings("ReferenceEquality") // Identity marks the record that is already applied.
  public PersistentHomeState onRecord(BooksRecord record, long sequenceNumber) {
    if (appliedRecord == record) {
      appliedRecord = null;
      return this;
    }
    rowWriter.setEnabled(sequenceNumber > historyOffset);
    for (BooksEvent event : record.events()) {
      books.apply(event);
    }
    collectRows(record, sequenceNumber);
    return this;
  }

  private List<HistoryRow> collectRows(BooksRecord record, long sequenceNumber) {
    recordsSinceSnapshot++;
    eventsSinceSnapshot += record.events().size();
    List<HistoryRow> rows = rowWriter.drainRows();
    if (!rows.isEmpty()) {
      rowsBySequenceNumber.put(sequenceNumber, rows);
      unprojectedRowCount += rows.size();
    }
    return rows;
  }

  /** Drops the rows up to this journal record, which are now in the history. */
  public void onProjected(long sequenceNumber) {
    while (!rowsBySequenceNumber.isEmpty() && rowsBySequenceNumber.firstKey() <= sequenceNumber) {
      unprojectedRowCount -= rowsBySequenceNumber.pollFirstEntry().getValue().size();
    }
  }

  public SortedMap<Long, List<HistoryRow>> unprojectedRows() {
    return rowsBySequenceNumber;
  }

  public int historyLag() {
    return unprojectedRowCount;
  }

  public int eventsSinceSnapshot() {
    return eventsSinceSnapshot;
  }

  public int recordsSinceSnapshot() {
    return recordsSinceSnapshot;
  }

  /** Returns an empty record, which gives the final snapshot its own sequence number. */
  public BooksRecord close(long sequenceNumber) {
    BooksRecord finalRecord = new BooksRecord(List.of());
    onBatchApplied(finalRecord, sequenceNumber);
    return finalRecord;
  }
}
