package dev.mosey.node.store.postgres;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Checksum;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.Commit.Operation;
import dev.mosey.node.store.table.GroupCommitWriter;
import dev.mosey.node.store.table.ReadTimeout;
import dev.mosey.protocol.id.NodeName;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the job records of one home in PostgreSQL. Each group of commits is one transaction that
 * also checks the writer lease, so nothing is written once another node has taken over.
 *
 * <p>While the database is unavailable, reads are retried, and so are writes, in order. The home
 * therefore pauses and resumes automatically. A retry is safe even if the earlier commit succeeded
 * unnoticed, because puts and deletes are idempotent and there is no other writer.
 */
public final class PostgresStore implements BooksStore {
  private static final Logger LOG = LoggerFactory.getLogger(PostgresStore.class);
  private static final BootClock CLOCK = BootClock.system();
  private static final int INITIAL_PAGE_ROWS = 4;
  private static final int PAGE_GROWTH = 4;
  private static final int PAGE_ROWS_MAX = 512;
  private static final long PAGE_BYTES = 8 << 20;

  /** The maximum number of rows deleted per statement, which bounds the statement's duration. */
  static final int DELETE_SLICE_ROWS = 64;

  private static final int RENEWALS_PER_LEASE = 4;
  private static final long CLOSE_TIMEOUT_MILLIS = 5_000;

  private static final String PUT =
      "insert into mosey_entry (home, family, key, value) values (?, ?, ?, ?)"
          + " on conflict (home, family, key) do update set value = excluded.value";
  private static final String DELETE =
      "delete from mosey_entry where home = ? and family = ? and key = ?";
  private static final String DELETE_RANGE =
      "delete from mosey_entry where home = ? and family = ? and key >= ? and key < ?";
  private static final String SLICE_END =
      "select key from mosey_entry where home = ? and family = ? and key >= ? and key < ?"
          + " order by key limit 1 offset "
          + DELETE_SLICE_ROWS;
  private static final String GET =
      "select value from mosey_entry where home = ? and family = ? and key = ?";
  private static final String SCAN =
      "select key, value from mosey_entry"
          + " where home = ? and family = ? and key >= ? and key < ? order by key ";

  private final SharedDatabase database;
  private final NodeName home;
  private final String description;
  private final WriterLease lease;
  private final GroupCommitWriter writer;
  private final ExecutorService readers;
  private final ScheduledExecutorService renewer;
  private volatile long closedAtMillis = Long.MAX_VALUE;
  private volatile Runnable writeObserver = () -> {};

  private PostgresStore(
      SharedDatabase database, NodeName home, WriterLease lease, StoreSettings.Books settings) {
    this.database = database;
    this.home = home;
    this.description = "the job records of " + home + " in " + database.name();
    this.lease = lease;
    this.writer = new GroupCommitWriter(description, new Sink(), settings);
    this.readers =
        Executors.newFixedThreadPool(
            settings.readers(),
            Thread.ofPlatform().name("mosey-store-read-", 0).daemon().factory());
    this.renewer =
        Executors.newScheduledThreadPool(
            2, Thread.ofPlatform().name("mosey-store-right-", 0).daemon().factory());
    long intervalMillis = database.settings().writerLease().toMillis() / RENEWALS_PER_LEASE;
    schedulePeriodically(() -> renewLease(intervalMillis), intervalMillis);
    // A separate task, because the observer writes to a possibly slow local disk and must not delay
    // lease renewal.
    schedulePeriodically(() -> writeObserver.run(), intervalMillis);
  }

  private void schedulePeriodically(Runnable task, long intervalMillis) {
    var _ =
        renewer.scheduleWithFixedDelay(task, intervalMillis, intervalMillis, TimeUnit.MILLISECONDS);
  }

  /**
   * Opens the job records of a home once the previous writer's lease has expired.
   *
   * @param candidate the node that requests the lease
   * @param timeout how long to wait for the lease
   * @throws StoreException IN_USE if another node keeps the lease, or another kind if the database
   *     is unusable
   */
  public static PostgresStore open(
      SharedDatabase database,
      NodeName home,
      WriterLease.Candidate candidate,
      StoreSettings.Books settings,
      Duration timeout,
      RandomGenerator random) {
    WriterLease lease = WriterLease.acquire(database, home, candidate, timeout, random);
    return new PostgresStore(database, home, lease, settings);
  }

  /**
   * Returns the identity of the job records, which does not change when another machine opens them.
   */
  public String storeId() {
    return lease.storeId();
  }

  /**
   * Returns the home's session number, which is higher than all its earlier sessions on any
   * machine.
   */
  public long session() {
    return lease.session();
  }

  /**
   * True if the job records need a new epoch because the lease holder has changed. {@link
   * LastSeenWrite} detects restores separately.
   */
  public boolean needsNewEpoch() {
    return lease.needsNewEpoch();
  }

  /** Records that the new epoch is durable. */
  public void onEpochRaised() {
    lease.onEpochRaised();
  }

  /** Returns the time of the last write; see {@link WriterLease#lastWriteMicros}. */
  long lastWriteMicros() {
    return lease.lastWriteMicros();
  }

  /**
   * Marks the unopened job records of other homes as restored from a backup, for their next writer.
   *
   * @param lostWriteMicros the time of a lost write; homes written to since the restore have a
   *     later time and are not marked
   */
  void markOtherHomesRestored(long lostWriteMicros) {
    database.executeWithRetry(
        "mark older job records",
        this::shouldRetry,
        connection -> {
          try (PreparedStatement statement =
              connection.prepareStatement(
                  "update mosey_home set written = -1 where name <> ? and written < ?"
                      + " and right_until < clock_timestamp()")) {
            statement.setString(1, home.value());
            statement.setLong(2, lostWriteMicros);
            statement.executeUpdate();
          }
          connection.commit();
          return null;
        });
  }

  /**
   * Sets a callback that reads {@link #lastWriteMicros}. It runs periodically and after the final
   * write.
   */
  void setWriteObserver(Runnable observer) {
    writeObserver = observer;
  }

  /** Returns the fencing token, which counts how often the job records have been opened. */
  public long fencingToken() {
    return lease.fencingToken();
  }

  /** Returns the node that has requested these job records, or an empty string. */
  public String requestedBy() {
    return lease.requestedBy();
  }

  @Override
  public CompletableFuture<Void> commit(Commit commit) {
    return writer.write(commit);
  }

  @Override
  public CompletableFuture<Void> barrier() {
    return writer.write(new Commit());
  }

  @Override
  public CompletableFuture<StoreException> fatalError() {
    return writer.fatalError().copy();
  }

  @Override
  public boolean isTakenOver() {
    return lease.isTakenOver();
  }

  @Override
  public boolean holdsWriterLease() {
    return lease.isHeld() && !writer.fatalError().isDone();
  }

  /** Renews the writer lease, unless a recent write has already done so. */
  private void renewLease(long intervalMillis) {
    if (lease.remainingMillis() > (RENEWALS_PER_LEASE - 1) * intervalMillis
        || writer.fatalError().isDone()) {
      return;
    }
    try {
      lease.onRenewalCommitted(
          database.execute(connection -> {
            WriterLease.Renewal renewal = lease.renew(connection, /* isWrite= */ false);
            connection.commit();
            return renewal;
          }));
    } catch (SQLException e) {
      LOG.debug("event=right-not-renewed home={}", home, e);
    } catch (StoreException e) {
      LOG.error("event=fenced home={} why=\"{}\"", home, e.getMessage());
      writer.fatalError().complete(e);
    }
  }

  private boolean shouldRetry() {
    return CLOCK.millis() - closedAtMillis < CLOSE_TIMEOUT_MILLIS;
  }

  private final class Sink implements GroupCommitWriter.Sink {
    @Override
    public void admit(long bytes) {
      // Only the database knows its free space. If it reports a full disk, the write is retried.
    }

    @Override
    public void write(List<Commit> group) {
      lease.onRenewalCommitted(
          database.executeWithRetry(
              "write job records of " + home,
              PostgresStore.this::shouldRetry,
              connection -> {
                WriterLease.Renewal renewal = lease.renew(connection, /* isWrite= */ true);
                apply(connection, group);
                connection.commit();
                return renewal;
              }));
    }
  }

  private void apply(Connection connection, List<Commit> group) throws SQLException {
    try (StatementBatcher batcher = new StatementBatcher(connection)) {
      for (Commit commit : group) {
        for (Operation operation : commit.operations()) {
          if (operation.end() != null) {
            batcher.flush();
            deleteRange(connection, operation);
          } else {
            batcher.add(operation.value() != null ? PUT : DELETE, operation);
          }
        }
      }
      batcher.flush();
    }
  }

  private void deleteRange(Connection connection, Operation operation) throws SQLException {
    try (PreparedStatement findSliceEnd = connection.prepareStatement(SLICE_END);
        PreparedStatement delete = connection.prepareStatement(DELETE_RANGE)) {
      byte[] from = operation.key();
      while (from != null) {
        bind(findSliceEnd, operation.family(), from, operation.end());
        byte[] nextKey;
        try (ResultSet row = findSliceEnd.executeQuery()) {
          nextKey = row.next() ? row.getBytes(1) : null;
        }
        bind(delete, operation.family(), from, nextKey == null ? operation.end() : nextKey);
        delete.executeUpdate();
        from = nextKey;
      }
    }
  }

  private void bind(PreparedStatement statement, Family family, byte[] from, byte[] to)
      throws SQLException {
    statement.setString(1, home.value());
    statement.setInt(2, family.code());
    statement.setBytes(3, from);
    statement.setBytes(4, to);
  }

  /** Executes operations in order, sending consecutive ones with the same SQL as one JDBC batch. */
  private final class StatementBatcher implements AutoCloseable {
    private final Connection connection;
    private PreparedStatement statement;
    private String sql = "";

    StatementBatcher(Connection connection) {
      this.connection = connection;
    }

    void add(String operationSql, Operation operation) throws SQLException {
      if (!operationSql.equals(sql)) {
        flush();
        sql = operationSql;
        statement = connection.prepareStatement(operationSql);
      }
      statement.setString(1, home.value());
      statement.setInt(2, operation.family().code());
      statement.setBytes(3, operation.key());
      if (operation.value() != null) {
        statement.setBytes(4, operation.value());
      }
      statement.addBatch();
    }

    void flush() throws SQLException {
      if (statement == null) {
        return;
      }
      statement.executeBatch();
      close();
    }

    @Override
    public void close() throws SQLException {
      if (statement != null) {
        statement.close();
      }
      statement = null;
      sql = "";
    }
  }

  private <T> T readWithRetry(SharedDatabase.Work<T> work) {
    if (closedAtMillis != Long.MAX_VALUE) {
      throw closedException();
    }
    long deadlineMillis =
        ReadTimeout.isEnabled()
            ? CLOCK.millis() + database.settings().statementTimeout().toMillis()
            : Long.MAX_VALUE;
    return database.executeWithRetry(
        "read job records of " + home,
        () ->
            CLOCK.millis() < deadlineMillis
                && closedAtMillis == Long.MAX_VALUE
                && !Thread.currentThread().isInterrupted(),
        work);
  }

  private StoreException closedException() {
    return StoreException.closed(description + " are closed");
  }

  @Override
  public Optional<byte[]> get(Family family, byte[] key) {
    return readWithRetry(connection -> {
      try (PreparedStatement statement = connection.prepareStatement(GET)) {
        statement.setString(1, home.value());
        statement.setInt(2, family.code());
        statement.setBytes(3, key);
        try (ResultSet row = statement.executeQuery()) {
          return row.next()
              ? Optional.of(verifyChecksum(family, key, row.getBytes(1)))
              : Optional.empty();
        }
      }
    });
  }

  private record Entry(byte[] key, byte[] value) {}

  @Override
  public void scan(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    byte[] nextKey = from;
    for (int limit = INITIAL_PAGE_ROWS; ; ) {
      List<Entry> page = readPage(family, nextKey, to, "asc", limit);
      for (Entry entry : page) {
        if (!visitor.test(entry.key, verifyChecksum(family, entry.key, entry.value))) {
          return;
        }
      }
      if (page.size() < limit) {
        return;
      }
      byte[] lastKey = page.getLast().key;
      // Appending a zero byte gives the next possible key.
      nextKey = Arrays.copyOf(lastKey, lastKey.length + 1);
      limit = nextPageSize(limit, page);
    }
  }

  @Override
  public void scanReverse(
      Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    byte[] end = to;
    for (int limit = 1; ; ) {
      List<Entry> page = readPage(family, from, end, "desc", limit);
      for (Entry entry : page) {
        if (!visitor.test(entry.key, verifyChecksum(family, entry.key, entry.value))) {
          return;
        }
      }
      if (page.size() < limit) {
        return;
      }
      end = page.getLast().key;
      limit = nextPageSize(limit, page);
    }
  }

  /** Sizes the next page from the average row size of this one, to bound memory use. */
  private static int nextPageSize(int limit, List<Entry> page) {
    long bytes = page.stream().mapToLong(entry -> entry.value.length).sum();
    long rowsThatFit = PAGE_BYTES * page.size() / Math.max(1, bytes);
    return (int) Math.clamp(rowsThatFit, 1, Math.min(PAGE_ROWS_MAX, (long) limit * PAGE_GROWTH));
  }

  /**
   * Reads a whole page before any row is visited, so that the read can be retried after a
   * connection failure.
   */
  private List<Entry> readPage(Family family, byte[] from, byte[] to, String order, int limit) {
    return readWithRetry(connection -> {
      try (PreparedStatement statement =
          connection.prepareStatement(SCAN + order + " limit " + limit)) {
        bind(statement, family, from, to);
        List<Entry> page = new ArrayList<>();
        try (ResultSet row = statement.executeQuery()) {
          while (row.next()) {
            page.add(new Entry(row.getBytes(1), row.getBytes(2)));
          }
        }
        return page;
      }
    });
  }

  private byte[] verifyChecksum(Family family, byte[] key, byte[] storedValue) {
    byte[] value = Checksum.verifyAndStrip(key, storedValue);
    if (value != null) {
      return value;
    }
    throw new StoreException(
        StoreException.Kind.CORRUPT,
        "corrupt record in %s: checksum mismatch for %s %s"
            .formatted(description, family, HexFormat.of().formatHex(key)),
        "nothing was skipped or changed; restore the database from a backup");
  }

  @Override
  public <T> CompletableFuture<T> readAfterWrites(Supplier<T> read) {
    return barrier().thenApplyAsync(_ -> read.get(), readers);
  }

  @Override
  public void close() {
    if (closedAtMillis != Long.MAX_VALUE) {
      return;
    }
    renewer.shutdownNow();
    closedAtMillis = CLOCK.millis();
    writer.close();
    writeObserver.run();
    readers.shutdown();
    try {
      if (!writer.fatalError().isDone()) {
        database.execute(this::releaseLease);
      }
    } catch (SQLException e) {
      LOG.info(
          "event=right-not-given-back home={}: could not release the lease on the job records; it"
              + " will expire",
          home);
    }
  }

  private Void releaseLease(Connection connection) throws SQLException {
    lease.release(connection);
    return null;
  }
}
