package dev.mosey.node.home;

import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.home.HomeMachine;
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
final class PersistentHomeState {
  private final Books books;
  private final long historyAt;
  private final TreeMap<Long, List<HistoryRow>> unprojected = new TreeMap<>();
  private final HistoryRowWriter rowWriter;
  private final JobEventPublisher newsWriter;
  private final List<TaskLogEntry> logEntries = new ArrayList<>();
  private QueueWaitTracker queueWaits;
  private HomeMachine machine;
  private BooksRecord turned;
  private int unprojectedRows;
  private int eventsSinceSnapshot;
  private boolean closing;

  private PersistentHomeState(Books books, long historyAt) {
    this.books = books;
    this.historyAt = historyAt;
    this.rowWriter = new HistoryRowWriter(books);
    this.newsWriter = new JobEventPublisher(books);
    books.witness(this::before);
  }

  /**
   * Creates an empty state.
   *
   * @param historyAt the last journal record that the history covers; no rows are built up to this
   *     record
   */
  static PersistentHomeState empty(NodeName home, BooksLimits limits, long historyAt) {
    return new PersistentHomeState(new Books(home, limits), historyAt);
  }

  /** Restores the state from a snapshot. See {@link #empty} for {@code historyAt}. */
  static PersistentHomeState restore(HomeSnapshot snapshot, BooksLimits limits, long historyAt) {
    PersistentHomeState state =
        new PersistentHomeState(Books.restore(snapshot.books(), limits), historyAt);
    state.books.restoreUsed(snapshot.used());
    for (HomeSnapshot.Unprojected part : snapshot.unprojected()) {
      state.unprojected.put(part.sequenceNumber(), part.rows());
      state.unprojectedRows += part.rows().size();
    }
    return state;
  }

  HomeSnapshot snapshot() {
    eventsSinceSnapshot = 0;
    List<HomeSnapshot.Unprojected> rows = new ArrayList<>();
    unprojected.forEach((number, list) -> rows.add(new HomeSnapshot.Unprojected(number, list)));
    return new HomeSnapshot(books.snapshot(), rows, books.used());
  }

  /** Ends recovery. From now on, batches change the job records. */
  void opened(HomeMachine round, InstantSource wallClock) {
    machine = round;
    queueWaits = new QueueWaitTracker(books, wallClock::millis);
    rowWriter.write(true);
    rowWriter.measureWith(round.view());
  }

  /** Observes an event before it is applied. Replayed events only produce history rows. */
  private void before(BooksEvent event) {
    rowWriter.before(event);
    if (machine != null) {
      newsWriter.before(event);
      queueWaits.before(event);
      TaskLogEntries.of(event, books).ifPresent(logEntries::add);
    }
  }

  /** Returns and clears the events to publish after the current batch is committed. */
  List<EventView> news() {
    return newsWriter.take();
  }

  /** Returns the log entries since the last call. They must not be logged before the commit. */
  List<TaskLogEntry> takeLogEntries() {
    List<TaskLogEntry> taken = List.copyOf(logEntries);
    logEntries.clear();
    return taken;
  }

  /** Returns the queue waits, in seconds, of the tasks that were placed since the last call. */
  DoubleStream takeQueueWaits() {
    return queueWaits.take();
  }

  HomeMachine machine() {
    return machine;
  }

  Books books() {
    return books;
  }

  /** Registers a record whose events a batch has already applied, and returns its history rows. */
  List<HistoryRow> turned(BooksRecord record, long sequenceNumber) {
    turned = record;
    return written(record, sequenceNumber);
  }

  /** The Pekko event handler. Applies the records that are replayed from the journal. */
  @SuppressWarnings("ReferenceEquality") // Identity marks the record that is already applied.
  PersistentHomeState onRecord(BooksRecord record, long sequenceNumber) {
    if (turned == record) {
      turned = null;
      return this;
    }
    rowWriter.write(sequenceNumber > historyAt);
    for (BooksEvent event : record.events()) {
      books.apply(event);
    }
    written(record, sequenceNumber);
    return this;
  }

  private List<HistoryRow> written(BooksRecord record, long sequenceNumber) {
    eventsSinceSnapshot += record.events().size();
    List<HistoryRow> rows = rowWriter.take();
    if (!rows.isEmpty()) {
      unprojected.put(sequenceNumber, rows);
      unprojectedRows += rows.size();
    }
    return rows;
  }

  /** Drops the rows up to this journal record, which are now in the history. */
  void projected(long sequenceNumber) {
    while (!unprojected.isEmpty() && unprojected.firstKey() <= sequenceNumber) {
      unprojectedRows -= unprojected.pollFirstEntry().getValue().size();
    }
  }

  SortedMap<Long, List<HistoryRow>> unprojected() {
    return unprojected;
  }

  int lag() {
    return unprojectedRows;
  }

  int eventsSinceSnapshot() {
    return eventsSinceSnapshot;
  }

  /** Marks the state as closing and returns the record that triggers the final snapshot. */
  BooksRecord close(long sequenceNumber) {
    closing = true;
    BooksRecord last = new BooksRecord(List.of());
    turned(last, sequenceNumber);
    return last;
  }

  boolean isClosing() {
    return closing;
  }
}
