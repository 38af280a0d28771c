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
 * The state of the persistent entity: the books in memory, and the rows that the history has not
 * taken yet.
 *
 * <p>Every event is applied exactly once. A turn applies its events in memory while it decides, so
 * that each command sees the ones before it; the record that it then persists is remembered, and
 * the event handler, which Pekko calls for it as well, passes it over. Records read from the
 * journal are applied by the event handler. If the write fails, this whole object is thrown away
 * and another one is filled from the journal: nothing of a turn that is not on the disk survives.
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
   * Empty books.
   *
   * @param historyAt the last record that the history has: rows up to it need not be written again
   */
  static PersistentHomeState empty(NodeName home, BooksLimits limits, long historyAt) {
    return new PersistentHomeState(new Books(home, limits), historyAt);
  }

  /** Those of a snapshot; {@code historyAt} as for empty ones. */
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

  /** From here on the books change by turns. */
  void opened(HomeMachine round, InstantSource wallClock) {
    machine = round;
    queueWaits = new QueueWaitTracker(books, wallClock::millis);
    rowWriter.write(true);
    rowWriter.measureWith(round.view());
  }

  /** What is read from the journal is no news. */
  private void before(BooksEvent event) {
    rowWriter.before(event);
    if (machine != null) {
      newsWriter.before(event);
      queueWaits.before(event);
      TaskLogEntries.of(event, books).ifPresent(logEntries::add);
    }
  }

  /** What the last turn has to tell, once it is on the disk. */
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

  /** What a turn has applied already, about to be persisted under this number. */
  List<HistoryRow> turned(BooksRecord record, long sequenceNumber) {
    turned = record;
    return written(record, sequenceNumber);
  }

  /** The event handler: applies what was read from the journal. */
  @SuppressWarnings("ReferenceEquality") // It is this very record that has been applied.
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

  /** The history has everything up to this record. */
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

  /** The record to write before the last snapshot. */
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
