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
 * The books of one home in a PostgreSQL database. A group of commits is one transaction under the
 * right of this opener: when somebody else has opened the books since, it fails, and nothing of it
 * is written.
 *
 * <p>While the database is away, or restarts, writes wait and are repeated in their order. That is
 * harmless also when the commit itself was not heard of: they set and delete keys, and nobody else
 * may write between. So a home pauses, and goes on by itself.
 */
public final class PostgresStore implements BooksStore {
  private static final Logger LOG = LoggerFactory.getLogger(PostgresStore.class);
  private static final BootClock CLOCK = BootClock.system();
  private static final int PAGE_FIRST = 4;
  private static final int PAGE_GROWTH = 4;
  private static final int PAGE_MAX = 512;
  private static final long PAGE_BYTES = 8 << 20;

  /** Rows that one statement deletes at most: how long it takes must not grow with the data. */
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
    // By itself: it writes to this node's own disk, which may be slow, and leases hang on the
    // right.
    repeat(() -> witness.run(), every);
  }

  private void repeat(Runnable what, long everyMillis) {
    ScheduledFuture<?> unused =
        renewer.scheduleWithFixedDelay(what, everyMillis, everyMillis, TimeUnit.MILLISECONDS);
  }

  /**
   * Opens the books of a home, as soon as the right of whoever had them before has lapsed.
   *
   * @param opener who opens them
   * @param patience how long to wait for that
   * @throws StoreException IN_USE if somebody keeps them, or why the database can't be used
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

  /** The identity of these books: it stays when another machine opens them. */
  public String storeId() {
    return right.storeId();
  }

  /** The session of the node that bears the home's name: above all before, on any machine. */
  long session() {
    return right.session();
  }

  /** Whether the books must be given a new epoch: another machine had them, or a backup. */
  boolean newEpoch() {
    return right.newEpoch();
  }

  /** Notes that they have it. */
  void epochRaised() {
    right.epochRaised();
  }

  /** When these books were written to last, see {@link WriterLease#written}. */
  long written() {
    return right.written();
  }

  /**
   * The database was brought back from a backup: marks books that nobody has open, so that whoever
   * opens them next knows it.
   *
   * @param since a write that was lost; what is written to since the restore is later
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

  /** Lets somebody look at {@link #written} now and then, and after the last write. */
  void witness(Runnable looks) {
    witness = looks;
  }

  /** How often these books have been opened. */
  public long fence() {
    return right.fence();
  }

  /** The node that asks for these books, or empty. */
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

  /** Without a write for a while the right is renewed for its own sake. */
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
      // Whether its disk has room is known to the database only: it says so, and is asked again.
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

  /** Operations in their order, those of one form that follow each other in one round trip. */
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
      // The smallest key after it.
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

  /** What follows is taken to be as large as what has come: a page must fit into memory. */
  private static int grown(int limit, List<Entry> page) {
    long bytes = page.stream().mapToLong(entry -> entry.value.length).sum();
    long fitting = PAGE_BYTES * page.size() / Math.max(1, bytes);
    return (int) Math.clamp(fitting, 1, Math.min(PAGE_MAX, (long) limit * PAGE_GROWTH));
  }

  /** Complete pages, so that a page can be read again when its connection breaks. */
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
