package dev.mosey.node.store;

import dev.mosey.node.config.BootClock;
import dev.mosey.protocol.id.NodeName;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The exclusive lease to write one home's job records in the database. Acquiring it increments the
 * home's fencing token with a compare-and-set. Every write transaction first renews the lease with
 * that token, and so fails once another node has taken over.
 *
 * <p>The lease expires unless it is renewed. It can be acquired only after the previous lease has
 * expired or been released, and a home grants task leases only while it holds the writer lease. So
 * the previous holder grants none after a takeover, and the new holder waits for outstanding task
 * leases as it would after a restart.
 */
final class WriterLease {
  private static final Logger LOG = LoggerFactory.getLogger(WriterLease.class);
  private static final BootClock CLOCK = BootClock.system();
  private static final long POLL_MILLIS = 100;

  /** The allowed drift between the local clock and the database clock, as a fraction. */
  private static final double DRIFT = 0.02;

  private static final String NEXT_WRITTEN =
      "greatest(written + 1, (extract(epoch from clock_timestamp()) * 1000000)::bigint)";

  private final NodeName home;
  private final String storeId;
  private final long fence;
  private final boolean newEpoch;
  private final long session;
  private final long rightMillis;
  private final String renewal;
  private volatile long validUntilMillis;
  private volatile long written;
  private volatile boolean givenBack;
  private volatile boolean taken;
  private volatile boolean epochRaised;
  private volatile String wantedBy = "";

  private WriterLease(NodeName home, Tried opened, Duration right, long askedAtMillis) {
    this.home = home;
    this.storeId = opened.storeId;
    this.fence = opened.fence;
    this.newEpoch = opened.newEpoch;
    this.session = opened.session;
    this.written = opened.written;
    this.rightMillis = (long) (right.toMillis() * (1 - DRIFT));
    this.renewal = "clock_timestamp() + interval '" + right.toMillis() + " milliseconds'";
    this.validUntilMillis = askedAtMillis + rightMillis;
  }

  /**
   * A node that requests the lease.
   *
   * @param node the node's name
   * @param asks true if the node may ask a deputy to release the lease, which only the home's own
   *     node does
   * @param session the session number in the node's data directory
   * @param holder a unique ID that also distinguishes copies of a data directory. A previous holder
   *     with the same ID is known to have exited, so its lease need not expire first
   */
  record Opener(NodeName node, String holder, boolean asks, long session) {
    /** Creates a candidate that may request a release and has no previous session. */
    Opener(NodeName node, String holder) {
      this(node, holder, true, 0);
    }
  }

  /**
   * Acquires the lease once the previous holder's lease has expired.
   *
   * @throws StoreException IN_USE if another node still holds the lease after the timeout
   */
  static WriterLease open(
      SharedDatabase database,
      NodeName home,
      Opener opener,
      Duration patience,
      RandomGenerator random) {
    long until = System.nanoTime() + patience.toNanos();
    String newStoreId = "%016x".formatted(random.nextLong());
    boolean said = false;
    while (true) {
      long askedAt = CLOCK.millis();
      Tried tried =
          database.repeat(
              "open job records of " + home,
              () -> System.nanoTime() < until,
              connection -> tryOpen(connection, database, home, opener, newStoreId));
      if (tried.fence > 0) {
        LOG.info("event=books-opened home={} fence={} store={}", home, tried.fence, tried.storeId);
        return new WriterLease(home, tried, database.settings().right(), askedAt);
      }
      if (System.nanoTime() >= until) {
        throw new StoreException(
            StoreException.Kind.IN_USE,
            "the job records of " + home + " are in use by node " + tried.node,
            "stop that node first, or start this node under a different name with --name",
            null);
      }
      if (!said) {
        LOG.info(
            "event=books-held home={} by={}: waiting for the holder's lease on the job records to"
                + " expire",
            home,
            tried.node);
      }
      said = true;
      LockSupport.parkNanos(POLL_MILLIS * 1_000_000);
    }
  }

  /**
   * The result of one attempt to acquire the lease. The fencing token is 0 if another node holds
   * it.
   */
  private record Tried(
      long fence, String storeId, String node, boolean newEpoch, long written, long session) {
    Tried at(long otherFence, long newSession) {
      return new Tried(otherFence, storeId, node, newEpoch, written, newSession);
    }
  }

  private static Tried tryOpen(
      Connection connection,
      SharedDatabase database,
      NodeName home,
      Opener opener,
      String newStoreId)
      throws SQLException {
    String until =
        "clock_timestamp() + interval '"
            + database.settings().right().toMillis()
            + " milliseconds'";
    try (PreparedStatement create =
        connection.prepareStatement(
            "insert into mosey_home (name, store_id, fence, holder, node, right_until)"
                + " values (?, ?, 0, '', '', clock_timestamp()) on conflict do nothing")) {
      create.setString(1, home.value());
      create.setString(2, newStoreId);
      create.executeUpdate();
    }
    Tried found;
    boolean free;
    try (PreparedStatement look =
        connection.prepareStatement(
            "select fence, store_id, node, right_until <= clock_timestamp() or holder = ?,"
                + " new_epoch or holder not in ('', ?), written from mosey_home where name = ?")) {
      look.setString(1, opener.holder);
      look.setString(2, opener.holder);
      look.setString(3, home.value());
      try (ResultSet row = look.executeQuery()) {
        row.next();
        found =
            new Tried(
                row.getLong(1),
                row.getString(2),
                row.getString(3),
                row.getBoolean(5),
                row.getLong(6),
                0);
        free = row.getBoolean(4);
      }
    }
    Tried tried = free ? take(connection, found, home, opener, until) : found.at(0, 0);
    if (!free && opener.asks) {
      ask(connection, found, home, opener);
    }
    connection.commit();
    return tried;
  }

  /** Takes the lease if the fencing token has not changed since the row was read. */
  private static Tried take(
      Connection connection, Tried found, NodeName home, Opener opener, String until)
      throws SQLException {
    try (PreparedStatement take =
        connection.prepareStatement(
            "update mosey_home set fence = fence + 1, wanted_by = '',"
                + " new_epoch = new_epoch or holder not in ('', ?), holder = ?, node = ?,"
                + " session = greatest(session, ?) + 1, right_until = "
                + until
                + " where name = ? and fence = ? and (right_until <= clock_timestamp()"
                + " or holder = ?) returning session")) {
      take.setString(1, opener.holder);
      take.setString(2, opener.holder);
      take.setString(3, opener.node.value());
      take.setLong(4, opener.session);
      take.setString(5, home.value());
      take.setLong(6, found.fence);
      take.setString(7, opener.holder);
      try (ResultSet row = take.executeQuery()) {
        return row.next() ? found.at(found.fence + 1, row.getLong(1)) : found.at(0, 0);
      }
    }
  }

  private static void ask(Connection connection, Tried found, NodeName home, Opener opener)
      throws SQLException {
    try (PreparedStatement ask =
        connection.prepareStatement(
            "update mosey_home set wanted_by = ? where name = ? and node <> ? and fence = ?")) {
      ask.setString(1, opener.node.value());
      ask.setString(2, home.value());
      ask.setString(3, opener.node.value());
      ask.setLong(4, found.fence);
      ask.executeUpdate();
    }
  }

  /**
   * A renewal that takes effect when its transaction commits.
   *
   * @param begunAtMillis the boot clock time at which the renewal started
   * @param written the time of the last write; see {@link WriterLease#written}
   */
  record Renewal(long begunAtMillis, long written) {}

  /**
   * Renews the lease within a transaction, which blocks takeovers until the transaction ends. Call
   * {@link #renewed} after the commit.
   *
   * @param writes true if the transaction modifies the job records
   * @throws StoreException FENCED if another node has taken over
   */
  Renewal renew(Connection connection, boolean writes) throws SQLException {
    long begun = CLOCK.millis();
    try (PreparedStatement statement =
        connection.prepareStatement(
            "update mosey_home set right_until = "
                + renewal
                + ", new_epoch = new_epoch and not ?, written = "
                + (writes ? NEXT_WRITTEN : "written")
                + " where name = ? and fence = ? returning wanted_by, written")) {
      statement.setBoolean(1, epochRaised);
      statement.setString(2, home.value());
      statement.setLong(3, fence);
      try (ResultSet row = statement.executeQuery()) {
        if (!row.next()) {
          throw fenced();
        }
        wantedBy = row.getString(1);
        return new Renewal(begun, row.getLong(2));
      }
    }
  }

  /** Extends the local deadline after the renewal's transaction has committed. */
  synchronized void renewed(Renewal renewal) {
    validUntilMillis = Math.max(validUntilMillis, renewal.begunAtMillis + rightMillis);
    written = Math.max(written, renewal.written);
  }

  /** Releases the lease, so that the next holder need not wait. Has no effect after a takeover. */
  void giveBack(Connection connection) throws SQLException {
    givenBack = true;
    try (PreparedStatement statement =
        connection.prepareStatement(
            "update mosey_home set right_until = clock_timestamp(),"
                + " new_epoch = new_epoch and not ? where name = ? and fence = ?")) {
      statement.setBoolean(1, epochRaised);
      statement.setString(2, home.value());
      statement.setLong(3, fence);
      statement.executeUpdate();
      connection.commit();
    }
  }

  private StoreException fenced() {
    taken = true;
    return new StoreException(
        StoreException.Kind.FENCED,
        "the job records of " + home + " were taken over by another daemon",
        "this node has stopped writing to them; restart it to reclaim them",
        null);
  }

  /**
   * True if the lease is still valid according to the boot clock, which includes time in suspend.
   */
  boolean holds() {
    return !givenBack && leftMillis() > 0;
  }

  /** True if a renewal has found that another node took over. */
  boolean isTaken() {
    return taken;
  }

  /** Returns the remaining lease time, which is zero or negative after expiry. */
  long leftMillis() {
    return validUntilMillis - CLOCK.millis();
  }

  /**
   * Returns the node that had requested the job records as of the last renewal, or an empty string.
   */
  String wantedBy() {
    return wantedBy;
  }

  /**
   * Returns the home's session number, which is higher than all its earlier sessions on any
   * machine.
   */
  long session() {
    return session;
  }

  /**
   * True if the job records need a new epoch, because they were restored or last opened by another
   * machine.
   */
  boolean newEpoch() {
    return newEpoch;
  }

  /** Records that the new epoch is durable. The next renewal clears the flag in the database. */
  void epochRaised() {
    epochRaised = true;
  }

  /**
   * Returns the time of the last write by any holder, as of this holder's last commit. The value is
   * in microseconds of the database clock, adjusted to be strictly increasing.
   */
  long written() {
    return written;
  }

  /** Returns the identity of the job records. */
  String storeId() {
    return storeId;
  }

  long fence() {
    return fence;
  }
}
