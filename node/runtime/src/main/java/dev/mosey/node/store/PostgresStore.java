package dev.mosey.node.store;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.store.Commit.Family;
import dev.mosey.node.store.Commit.Operation;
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
import java.util.concurrent.ScheduledFuture;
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
 * <p>While the database is unavailable, writes are retried in order, so the home pauses and resumes
 * automatically. A retry is safe even if the earlier commit succeeded unnoticed, because puts and
 * deletes are idempotent and there is no other writer.
 */
public final class PostgresStore implements BooksStore {
  private static final Logger LOG = LoggerFactory.getLogger(PostgresStore.class);
  private static final BootClock CLOCK = BootClock.system();
  private static final int PAGE_FIRST = 4;
  private static final int PAGE_GROWTH = 4;
  private static final int PAGE_MAX = 512;
  private static final long PAGE_BYTES = 8 << 20;

  /** The maximum number of rows deleted per statement, which bounds the statement's duration. */
  static final int SLICE = 64;

  private static final int RENEWALS_PER_RIGHT = 4;
  private static final long CLOSE_PATIENCE_MILLIS = 5_000;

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
          + SLICE;
  private static final String GET =
      "select value from mosey_entry where home = ? and family = ? and key = ?";
  private static final String SCAN =
      "select key, value from mosey_entry"
          + " where home = ? and family = ? and key >= ? and key < ? order by key ";

  private final SharedDatabase database;
  private final NodeName home;
  private final String place;
  private final WriterLease right;
  private final GroupCommitWriter writer;
  private final ExecutorService readers;
  private final ScheduledExecutorService renewer;
  private volatile long closedAtMillis = Long.MAX_VALUE;
  private volatile Runnable witness = () -> {};

  private PostgresStore(
      SharedDatabase database, NodeName home, WriterLease right, StoreSettings.Books settings) {
    this.database = database;
    this.home = home;
    this.place = "the job records of " + home + " in " + database.name();
    this.right = right;
    this.writer = new GroupCommitWriter(place, new Sink(), settings);
    this.readers =
        Executors.newFixedThreadPool(
            settings.readers(),
            Thread.ofPlatform().name("mosey-store-read-", 0).daemon().factory());
    this.renewer =
        Executors.newScheduledThreadPool(
            2, Thread.ofPlatform().name("mosey-store-right-", 0).daemon().factory());
    long every = database.settings().right().toMillis() / RENEWALS_PER_RIGHT;
    repeat(() -> renew(every), every);
    // A separate task, because the observer writes to a possibly slow local disk and must not delay
    // lease renewal.
    repeat(() -> witness.run(), every);
  }

  private void repeat(Runnable what, long everyMillis) {
    ScheduledFuture<?> unused =
        renewer.scheduleWithFixedDelay(what, everyMillis, everyMillis, TimeUnit.MILLISECONDS);
  }

  /**
   * Opens the job records of a home once the previous writer's lease has expired.
   *
   * @param opener the node that requests the lease
   * @param patience how long to wait for the lease
   * @throws StoreException IN_USE if another node keeps the lease, or another kind if the database
   *     is unusable
   */
  static PostgresStore open(
      SharedDatabase database,
      NodeName home,
      WriterLease.Opener opener,
      StoreSettings.Books settings,
      Duration patience,
      RandomGenerator random) {
    WriterLease right = WriterLease.open(database, home, opener, patience, random);
    return new PostgresStore(database, home, right, settings);
  }

  /**
   * Returns the identity of the job records, which does not change when another machine opens them.
   */
  public String storeId() {
    return right.storeId();
  }

  /**
   * Returns the home's session number, which is higher than all its earlier sessions on any
   * machine.
   */
  long session() {
    return right.session();
  }

  /**
   * True if the job records need a new epoch, because they were restored or last opened by another
   * machine.
   */
  boolean newEpoch() {
    return right.newEpoch();
  }

  /** Records that the new epoch is durable. */
  void epochRaised() {
    right.epochRaised();
  }

  /** Returns the time of the last write; see {@link WriterLease#written}. */
  long written() {
    return right.written();
  }

  /**
   * Marks the unopened job records of other homes as restored from a backup, for their next writer.
   *
   * @param since the time of a lost write; homes written to since the restore have a later time and
   *     are not marked
   */
  void othersAreFromBackup(long since) {
    database.repeat(
        "mark older job records",
        this::goesOn,
        connection -> {
          try (PreparedStatement mark =
              connection.prepareStatement(
                  "update mosey_home set written = -1 where name <> ? and written < ?"
                      + " and right_until < clock_timestamp()")) {
            mark.setString(1, home.value());
            mark.setLong(2, since);
            mark.executeUpdate();
          }
          connection.commit();
          return null;
        });
  }

  /**
   * Sets a callback that reads {@link #written}. It runs periodically and after the final write.
   */
  void witness(Runnable looks) {
    witness = looks;
  }

  /** Returns the fencing token, which counts how often the job records have been opened. */
  public long fence() {
    return right.fence();
  }

  /** Returns the node that has requested these job records, or an empty string. */
  public String wantedBy() {
    return right.wantedBy();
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
  public CompletableFuture<StoreException> broken() {
    return writer.broken().copy();
  }

  @Override
  public boolean isTaken() {
    return right.isTaken();
  }

  @Override
  public boolean holdsRight() {
    return right.holds() && !writer.broken().isDone();
  }

  /** Renews the writer lease, unless a recent write has already done so. */
  private void renew(long everyMillis) {
    if (right.leftMillis() > (RENEWALS_PER_RIGHT - 1) * everyMillis || writer.broken().isDone()) {
      return;
    }
    try {
      right.renewed(
          database.once(
              connection -> {
                WriterLease.Renewal renewal = right.renew(connection, false);
                connection.commit();
                return renewal;
              }));
    } catch (SQLException away) {
      LOG.debug("event=right-not-renewed home={}", home, away);
    } catch (StoreException fenced) {
      LOG.error("event=fenced home={} why=\"{}\"", home, fenced.getMessage());
      writer.broken().complete(fenced);
    }
  }

  private boolean goesOn() {
    return CLOCK.millis() - closedAtMillis < CLOSE_PATIENCE_MILLIS;
  }

  private final class Sink implements GroupCommitWriter.Sink {
    @Override
    public void admit(long bytes) {
      // Only the database knows its free space. If it reports a full disk, the write is retried.
    }

    @Override
    public void write(List<Commit> group) {
      right.renewed(
          database.repeat(
              "write job records of " + home,
              PostgresStore.this::goesOn,
              connection -> {
                WriterLease.Renewal renewal = right.renew(connection, true);
                apply(connection, group);
                connection.commit();
                return renewal;
              }));
    }
  }

  private void apply(Connection connection, List<Commit> group) throws SQLException {
    try (Batches batches = new Batches(connection)) {
      for (Commit commit : group) {
        for (Operation operation : commit.operations()) {
          if (operation.end() != null) {
            batches.flush();
            deleteRange(connection, operation);
          } else {
            batches.add(operation.value() != null ? PUT : DELETE, operation);
          }
        }
      }
      batches.flush();
    }
  }

  private void deleteRange(Connection connection, Operation operation) throws SQLException {
    try (PreparedStatement find = connection.prepareStatement(SLICE_END);
        PreparedStatement delete = connection.prepareStatement(DELETE_RANGE)) {
      byte[] from = operation.key();
      while (from != null) {
        bind(find, operation.family(), from, operation.end());
        byte[] next;
        try (ResultSet row = find.executeQuery()) {
          next = row.next() ? row.getBytes(1) : null;
        }
        bind(delete, operation.family(), from, next == null ? operation.end() : next);
        delete.executeUpdate();
        from = next;
      }
    }
  }

  private void bind(PreparedStatement statement, Family family, byte[] from, byte[] to)
      throws SQLException {
    statement.setString(1, home.value());
    statement.setInt(2, family.code);
    statement.setBytes(3, from);
    statement.setBytes(4, to);
  }

  /** Executes operations in order, sending consecutive ones with the same SQL as one JDBC batch. */
  private final class Batches implements AutoCloseable {
    private final Connection connection;
    private PreparedStatement statement;
    private String sql = "";

    Batches(Connection connection) {
      this.connection = connection;
    }

    void add(String form, Operation operation) throws SQLException {
      if (!form.equals(sql)) {
        flush();
        sql = form;
        statement = connection.prepareStatement(form);
      }
      statement.setString(1, home.value());
      statement.setInt(2, operation.family().code);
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

  private <T> T reading(SharedDatabase.Work<T> work) {
    if (closedAtMillis != Long.MAX_VALUE) {
      throw closed();
    }
    long until = CLOCK.millis() + database.settings().statementPatience().toMillis();
    return database.repeat(
        "read job records of " + home,
        () -> CLOCK.millis() < until && closedAtMillis == Long.MAX_VALUE,
        work);
  }

  private StoreException closed() {
    return new StoreException(StoreException.Kind.BROKEN, place + " are closed", null, null);
  }

  @Override
  public Optional<byte[]> get(Family family, byte[] key) {
    return reading(
        connection -> {
          try (PreparedStatement statement = connection.prepareStatement(GET)) {
            statement.setString(1, home.value());
            statement.setInt(2, family.code);
            statement.setBytes(3, key);
            try (ResultSet row = statement.executeQuery()) {
              return row.next()
                  ? Optional.of(unseal(family, key, row.getBytes(1)))
                  : Optional.empty();
            }
          }
        });
  }

  private record Entry(byte[] key, byte[] value) {}

  @Override
  public void scan(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    byte[] next = from;
    for (int limit = PAGE_FIRST; ; ) {
      List<Entry> page = page(family, next, to, "asc", limit);
      for (Entry entry : page) {
        if (!visitor.test(entry.key, unseal(family, entry.key, entry.value))) {
          return;
        }
      }
      if (page.size() < limit) {
        return;
      }
      byte[] last = page.getLast().key;
      // Appending a zero byte gives the next possible key.
      next = Arrays.copyOf(last, last.length + 1);
      limit = grown(limit, page);
    }
  }

  @Override
  public void scanDown(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    byte[] end = to;
    for (int limit = 1; ; ) {
      List<Entry> page = page(family, from, end, "desc", limit);
      for (Entry entry : page) {
        if (!visitor.test(entry.key, unseal(family, entry.key, entry.value))) {
          return;
        }
      }
      if (page.size() < limit) {
        return;
      }
      end = page.getLast().key;
      limit = grown(limit, page);
    }
  }

  /** Sizes the next page from the average row size of this one, to bound memory use. */
  private static int grown(int limit, List<Entry> page) {
    long bytes = page.stream().mapToLong(entry -> entry.value.length).sum();
    long fitting = PAGE_BYTES * page.size() / Math.max(1, bytes);
    return (int) Math.clamp(fitting, 1, Math.min(PAGE_MAX, (long) limit * PAGE_GROWTH));
  }

  /**
   * Reads a whole page before any row is visited, so that the read can be retried after a
   * connection failure.
   */
  private List<Entry> page(Family family, byte[] from, byte[] to, String order, int limit) {
    return reading(
        connection -> {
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

  private byte[] unseal(Family family, byte[] key, byte[] stored) {
    byte[] value = Checksum.open(key, stored);
    if (value != null) {
      return value;
    }
    throw new StoreException(
        StoreException.Kind.CORRUPT,
        "corrupt record in %s: checksum mismatch for %s %s"
            .formatted(place, family, HexFormat.of().formatHex(key)),
        "nothing was skipped or changed; restore the database from a backup",
        null);
  }

  @Override
  public <T> CompletableFuture<T> readAfterWrites(Supplier<T> read) {
    return barrier().thenApplyAsync(nothing -> read.get(), readers);
  }

  @Override
  public void close() {
    if (closedAtMillis != Long.MAX_VALUE) {
      return;
    }
    renewer.shutdownNow();
    closedAtMillis = CLOCK.millis();
    writer.close();
    witness.run();
    readers.shutdown();
    try {
      if (!writer.broken().isDone()) {
        database.once(this::giveBack);
      }
    } catch (SQLException away) {
      LOG.info(
          "event=right-not-given-back home={}: could not release the lease on the job records; it"
              + " will expire",
          home);
    }
  }

  private Void giveBack(Connection connection) throws SQLException {
    right.giveBack(connection);
    return null;
  }
}
