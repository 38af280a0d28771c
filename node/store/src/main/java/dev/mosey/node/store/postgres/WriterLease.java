package dev.mosey.node.store.postgres;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.store.disk.StoreException;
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
public final class WriterLease {
  private static final Logger LOG = LoggerFactory.getLogger(WriterLease.class);
  private static final BootClock CLOCK = BootClock.system();
  private static final long POLL_MILLIS = 100;

  /** The allowed drift between the local clock and the database clock, as a fraction. */
  private static final double CLOCK_DRIFT_MAX = 0.02;

  private static final String NEXT_WRITE_TIME_SQL =
      "greatest(written + 1, (extract(epoch from clock_timestamp()) * 1000000)::bigint)";

  private final NodeName home;
  private final String storeId;
  private final long fencingToken;
  private final boolean needsNewEpoch;
  private final long session;
  private final long leaseMillis;
  private final String expirySql;
  private volatile long validUntilMillis;
  private volatile long lastWriteMicros;

  // Independent facts: a lease may be released before or after a renewal detects a takeover.
  private volatile boolean isReleased;
  private volatile boolean isTakenOver;
  private volatile boolean isEpochRaised;
  private volatile String requestedBy = "";

  private WriterLease(
      NodeName home, AcquireResult result, Duration duration, long requestedAtMillis) {
    this.home = home;
    this.storeId = result.storeId;
    this.fencingToken = result.fencingToken;
    this.needsNewEpoch = result.needsNewEpoch;
    this.session = result.session;
    this.lastWriteMicros = result.lastWriteMicros;
    this.leaseMillis = (long) (duration.toMillis() * (1 - CLOCK_DRIFT_MAX));
    this.expirySql = "clock_timestamp() + interval '" + duration.toMillis() + " milliseconds'";
    this.validUntilMillis = requestedAtMillis + leaseMillis;
  }

  /**
   * A node that requests the lease.
   *
   * @param node the node's name
   * @param mayRequestRelease true if the node may ask a deputy to release the lease, which only the
   *     home's own node does
   * @param session the session number in the node's data directory
   * @param holderId a unique ID that also distinguishes copies of a data directory. A previous
   *     holder with the same ID is known to have exited, so its lease need not expire first
   */
  public record Candidate(NodeName node, String holderId, boolean mayRequestRelease, long session) {
    /** Creates a candidate that may request a release and has no previous session. */
    public Candidate(NodeName node, String holderId) {
      this(node, holderId, /* mayRequestRelease= */ true, /* session= */ 0);
    }
  }

  /**
   * Acquires the lease once the previous holder's lease has expired.
   *
   * @throws StoreException IN_USE if another node still holds the lease after the timeout
   */
  static WriterLease acquire(
      SharedDatabase database,
      NodeName home,
      Candidate candidate,
      Duration timeout,
      RandomGenerator random) {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    String newStoreId = "%016x".formatted(random.nextLong());
    boolean hasLogged = false;
    while (true) {
      long requestedAtMillis = CLOCK.millis();
      AcquireResult result =
          database.executeWithRetry(
              "open job records of " + home,
              () -> System.nanoTime() < deadlineNanos,
              connection -> tryAcquire(connection, database, home, candidate, newStoreId));
      if (result.isGranted()) {
        LOG.info(
            "event=books-opened home={} fence={} store={}",
            home,
            result.fencingToken,
            result.storeId);
        return new WriterLease(home, result, database.settings().writerLease(), requestedAtMillis);
      }
      if (System.nanoTime() >= deadlineNanos) {
        throw new StoreException(
            StoreException.Kind.IN_USE,
            "the job records of " + home + " are in use by node " + result.node,
            "stop that node first, or start this node under a different name with --name");
      }
      if (!hasLogged) {
        LOG.info(
            "event=books-held home={} by={}: waiting for the holder's lease on the job records to"
                + " expire",
            home,
            result.node);
      }
      hasLogged = true;
      LockSupport.parkNanos(POLL_MILLIS * 1_000_000);
    }
  }

  /**
   * The result of one attempt to acquire the lease. The fencing token is 0 if another node holds
   * it.
   */
  private record AcquireResult(
      long fencingToken,
      String storeId,
      String node,
      boolean needsNewEpoch,
      long lastWriteMicros,
      long session) {
    boolean isGranted() {
      return fencingToken > 0;
    }

    AcquireResult denied() {
      return withTokenAndSession(0, 0);
    }

    AcquireResult withTokenAndSession(long newToken, long newSession) {
      return new AcquireResult(newToken, storeId, node, needsNewEpoch, lastWriteMicros, newSession);
    }
  }

  private static AcquireResult tryAcquire(
      Connection connection,
      SharedDatabase database,
      NodeName home,
      Candidate candidate,
      String newStoreId)
      throws SQLException {
    String expirySql =
        "clock_timestamp() + interval '"
            + database.settings().writerLease().toMillis()
            + " milliseconds'";
    try (PreparedStatement insert =
        connection.prepareStatement(
            "insert into mosey_home (name, store_id, fence, holder, node, right_until)"
                + " values (?, ?, 0, '', '', clock_timestamp()) on conflict do nothing")) {
      insert.setString(1, home.value());
      insert.setString(2, newStoreId);
      insert.executeUpdate();
    }
    AcquireResult current;
    boolean isAvailable;
    try (PreparedStatement select =
        connection.prepareStatement(
            "select fence, store_id, node, right_until <= clock_timestamp() or holder = ?,"
                + " new_epoch or holder not in ('', ?), written from mosey_home where name = ?")) {
      select.setString(1, candidate.holderId);
      select.setString(2, candidate.holderId);
      select.setString(3, home.value());
      try (ResultSet row = select.executeQuery()) {
        row.next();
        current =
            new AcquireResult(
                row.getLong(1),
                row.getString(2),
                row.getString(3),
                row.getBoolean(5),
                row.getLong(6),
                0);
        isAvailable = row.getBoolean(4);
      }
    }
    AcquireResult result =
        isAvailable ? takeOver(connection, current, home, candidate, expirySql) : current.denied();
    if (!isAvailable && candidate.mayRequestRelease) {
      requestRelease(connection, current, home, candidate);
    }
    connection.commit();
    return result;
  }

  /** Takes the lease if the fencing token has not changed since the row was read. */
  private static AcquireResult takeOver(
      Connection connection,
      AcquireResult current,
      NodeName home,
      Candidate candidate,
      String expirySql)
      throws SQLException {
    try (PreparedStatement update =
        connection.prepareStatement(
            "update mosey_home set fence = fence + 1, wanted_by = '',"
                + " new_epoch = new_epoch or holder not in ('', ?), holder = ?, node = ?,"
                + " session = greatest(session, ?) + 1, right_until = "
                + expirySql
                + " where name = ? and fence = ? and (right_until <= clock_timestamp()"
                + " or holder = ?) returning session")) {
      update.setString(1, candidate.holderId);
      update.setString(2, candidate.holderId);
      update.setString(3, candidate.node.value());
      update.setLong(4, candidate.session);
      update.setString(5, home.value());
      update.setLong(6, current.fencingToken);
      update.setString(7, candidate.holderId);
      try (ResultSet row = update.executeQuery()) {
        return row.next()
            ? current.withTokenAndSession(current.fencingToken + 1, row.getLong(1))
            : current.denied();
      }
    }
  }

  private static void requestRelease(
      Connection connection, AcquireResult current, NodeName home, Candidate candidate)
      throws SQLException {
    try (PreparedStatement update =
        connection.prepareStatement(
            "update mosey_home set wanted_by = ? where name = ? and node <> ? and fence = ?")) {
      update.setString(1, candidate.node.value());
      update.setString(2, home.value());
      update.setString(3, candidate.node.value());
      update.setLong(4, current.fencingToken);
      update.executeUpdate();
    }
  }

  /**
   * A renewal that takes effect when its transaction commits.
   *
   * @param startMillis the boot clock time at which the renewal started
   * @param lastWriteMicros the time of the last write; see {@link WriterLease#lastWriteMicros}
   */
  record Renewal(long startMillis, long lastWriteMicros) {}

  /**
   * Renews the lease within a transaction, which blocks takeovers until the transaction ends. Call
   * {@link #onRenewalCommitted} after the commit.
   *
   * @param isWrite true if the transaction modifies the job records
   * @throws StoreException FENCED if another node has taken over
   */
  Renewal renew(Connection connection, boolean isWrite) throws SQLException {
    long startMillis = CLOCK.millis();
    try (PreparedStatement statement =
        connection.prepareStatement(
            "update mosey_home set right_until = "
                + expirySql
                + ", new_epoch = new_epoch and not ?, written = "
                + (isWrite ? NEXT_WRITE_TIME_SQL : "written")
                + " where name = ? and fence = ? returning wanted_by, written")) {
      statement.setBoolean(1, isEpochRaised);
      statement.setString(2, home.value());
      statement.setLong(3, fencingToken);
      try (ResultSet row = statement.executeQuery()) {
        if (!row.next()) {
          throw markFenced();
        }
        requestedBy = row.getString(1);
        return new Renewal(startMillis, row.getLong(2));
      }
    }
  }

  /** Extends the local deadline after the renewal's transaction has committed. */
  synchronized void onRenewalCommitted(Renewal renewal) {
    validUntilMillis = Math.max(validUntilMillis, renewal.startMillis + leaseMillis);
    lastWriteMicros = Math.max(lastWriteMicros, renewal.lastWriteMicros);
  }

  /** Releases the lease, so that the next holder need not wait. Has no effect after a takeover. */
  void release(Connection connection) throws SQLException {
    isReleased = true;
    try (PreparedStatement statement =
        connection.prepareStatement(
            "update mosey_home set right_until = clock_timestamp(),"
                + " new_epoch = new_epoch and not ? where name = ? and fence = ?")) {
      statement.setBoolean(1, isEpochRaised);
      statement.setString(2, home.value());
      statement.setLong(3, fencingToken);
      statement.executeUpdate();
      connection.commit();
    }
  }

  private StoreException markFenced() {
    isTakenOver = true;
    return new StoreException(
        StoreException.Kind.FENCED,
        "the job records of " + home + " were taken over by another daemon",
        "this node has stopped writing to them; restart it to reclaim them");
  }

  /**
   * True if the lease is still valid according to the boot clock, which includes time in suspend.
   */
  boolean isHeld() {
    return !isReleased && remainingMillis() > 0;
  }

  /** True if a renewal has found that another node took over. */
  boolean isTakenOver() {
    return isTakenOver;
  }

  /** Returns the remaining lease time, which is zero or negative after expiry. */
  long remainingMillis() {
    return validUntilMillis - CLOCK.millis();
  }

  /**
   * Returns the node that had requested the job records as of the last renewal, or an empty string.
   */
  String requestedBy() {
    return requestedBy;
  }

  /**
   * Returns the home's session number, which is higher than all its earlier sessions on any
   * machine.
   */
  long session() {
    return session;
  }

  /**
   * True if the job records need a new epoch because the lease holder has changed since the epoch
   * was last raised.
   */
  boolean needsNewEpoch() {
    return needsNewEpoch;
  }

  /** Records that the new epoch is durable. The next renewal clears the flag in the database. */
  void onEpochRaised() {
    isEpochRaised = true;
  }

  /**
   * Returns the time of the last write by any holder, as of this holder's last commit. The value is
   * in microseconds of the database clock, adjusted to be strictly increasing.
   */
  long lastWriteMicros() {
    return lastWriteMicros;
  }

  /** Returns the identity of the job records. */
  String storeId() {
    return storeId;
  }

  long fencingToken() {
    return fencingToken;
  }
}
