package dev.mosey.node.store.postgres;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.disk.StoreException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the connection pool and tables of the PostgreSQL database in which nodes store their job
 * records.
 *
 * <pre>
 *   mosey_home   one row per home: the lease holder, the fencing token and the lease expiry
 *   mosey_entry  keys and values of all homes
 * </pre>
 */
public final class SharedDatabase implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SharedDatabase.class);

  /** SQLSTATE classes that indicate a bug or misconfiguration, which a retry cannot fix. */
  private static final Set<String> PERMANENT_ERROR_CLASSES =
      Set.of("0A", "22", "23", "3D", "3F", "42");

  /** The SQLSTATEs data_corrupted and index_corrupted. */
  private static final Set<String> CORRUPTION_STATES = Set.of("XX001", "XX002");

  private static final Set<String> LOGIN_ERROR_CLASSES = Set.of("28");
  private static final long BACKOFF_MILLIS_MIN = 50;
  private static final long BACKOFF_MILLIS_MAX = 2_000;

  /** The advisory lock that serializes table creation across nodes. */
  private static final long SCHEMA_LOCK = 0x6d6f736579L;

  private final SharedSettings settings;
  private final HikariDataSource pool;
  private volatile boolean isOpening = true;

  /** An operation on a pooled connection. */
  public interface Work<T> {
    T run(Connection connection) throws SQLException;
  }

  private SharedDatabase(SharedSettings settings, HikariDataSource pool) {
    this.settings = settings;
    this.pool = pool;
  }

  /**
   * Connects and creates any missing tables.
   *
   * @throws StoreException UNSUITABLE if the database does not exist, rejects the login or is not
   *     crash-safe; UNAVAILABLE if it does not respond in time
   */
  public static SharedDatabase open(SharedSettings settings) {
    SharedDatabase database = new SharedDatabase(settings, new HikariDataSource(config(settings)));
    try {
      long deadlineNanos = System.nanoTime() + settings.openTimeout().toNanos();
      database.executeWithRetry(
          "open",
          () -> System.nanoTime() < deadlineNanos,
          connection -> {
            database.checkDurability(connection);
            database.createTables(connection);
            return null;
          });
      database.isOpening = false;
      return database;
    } catch (RuntimeException e) {
      database.close();
      throw e;
    }
  }

  private static HikariConfig config(SharedSettings settings) {
    HikariConfig config = new HikariConfig();
    config.setPoolName("mosey-postgresql");
    config.setUsername(settings.user());
    config.setPassword(settings.password());
    config.setMaximumPoolSize(settings.connections());
    config.setMinimumIdle(1);
    config.setConnectionTimeout(Math.max(250, settings.connectTimeout().toMillis()));
    config.setValidationTimeout(Math.max(250, settings.connectTimeout().toMillis()));
    config.setAutoCommit(false);
    // Otherwise the pool queries its first connection, and fails permanently if that connection
    // breaks.
    config.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
    // The database may be down at startup. The retry loop handles that, not the pool.
    config.setInitializationFailTimeout(-1);
    config.setJdbcUrl(urlOf(settings));
    config.setConnectionInitSql(connectionInitSql(settings));
    // Commits the init SQL, which the first rollback would otherwise undo.
    config.setIsolateInternalQueries(true);
    return config;
  }

  /**
   * Appends the required options to the URL. The driver prefers URL options to properties, and the
   * last value wins.
   */
  private static String urlOf(SharedSettings settings) {
    String connectSeconds = seconds(settings.connectTimeout().toMillis());
    return settings.url()
        + (settings.url().contains("?") ? "&" : "?")
        + "ApplicationName=mosey&tcpKeepAlive=true&connectTimeout="
        + connectSeconds
        + "&loginTimeout="
        + connectSeconds
        + "&socketTimeout="
        + seconds(settings.statementTimeout().toMillis() * 3 / 2);
  }

  /**
   * Returns the SQL that overrides URL, role and database defaults on each connection. Startup
   * options cannot be used, because PgBouncer rejects or drops them.
   */
  private static String connectionInitSql(SharedSettings settings) {
    long leaseMillis = settings.writerLease().toMillis();
    return "set search_path = %s; set statement_timeout = %d; set lock_timeout = %d;"
            .formatted(
                settings.schema(),
                settings.statementTimeout().toMillis(),
                Math.max(1000, leaseMillis / 2))
        // A hung writer must not keep its home's row locked.
        + " set idle_in_transaction_session_timeout = %d;".formatted(leaseMillis)
        // Stronger settings, which wait for replicas, are left as they are.
        + " select set_config('synchronous_commit', 'on', false)"
        + " where current_setting('synchronous_commit') in ('off', 'local')";
  }

  private static String seconds(long millis) {
    return String.valueOf(Math.max(1, (millis + 999) / 1000));
  }

  private void checkDurability(Connection connection) throws SQLException {
    try (Statement statement = connection.createStatement();
        ResultSet row =
            statement.executeQuery(
                "select name from pg_settings where setting = 'off'"
                    + " and name in ('fsync', 'full_page_writes', 'synchronous_commit')")) {
      if (row.next()) {
        throw new StoreException(
            StoreException.Kind.UNSUITABLE,
            "the database " + name() + " is not crash-safe: " + row.getString(1) + " is off",
            "turn that PostgreSQL setting on, or a power failure could lose acknowledged data");
      }
    }
  }

  private void createTables(Connection connection) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.execute("select pg_advisory_xact_lock(" + SCHEMA_LOCK + ")");
      try (ResultSet rows =
          statement.executeQuery(
              "select from pg_attribute where attname = 'written' and attrelid = to_regclass('"
                  + settings.schema()
                  + ".mosey_home')")) {
        if (rows.next()) {
          connection.commit();
          return;
        }
      }
      // "if not exists" requires the CREATE privilege even if the schema exists.
      try (ResultSet rows =
          statement.executeQuery(
              "select from pg_namespace where nspname = '" + settings.schema() + "'")) {
        if (!rows.next()) {
          statement.execute("create schema " + settings.schema());
        }
      }
      statement.execute(
          """
          create table if not exists mosey_home (
            name text primary key,
            store_id text not null,
            fence bigint not null,
            holder text not null,
            node text not null,
            session bigint not null default 0,
            wanted_by text not null default '',
            new_epoch boolean not null default false,
            right_until timestamptz not null)
            with (fillfactor = 50)
          """);
      // This is the newest column, so its presence shows that the schema is complete.
      statement.execute(
          "alter table mosey_home add column if not exists written bigint not null default 0");
      statement.execute(
          """
          create table if not exists mosey_entry (
            home text not null,
            family smallint not null,
            key bytea not null,
            value bytea not null,
            primary key (home, family, key))
          """);
      // Disable compression: values are already compressed or not worth delaying the single writer.
      statement.execute("alter table mosey_entry alter column value set storage external");
      connection.commit();
    }
  }

  /** Returns the URL without options, for messages. */
  String name() {
    return settings.url().replaceFirst("\\?.*", "");
  }

  public SharedSettings settings() {
    return settings;
  }

  /** Runs the work once. The transaction is rolled back unless the work commits it. */
  public <T> T execute(Work<T> work) throws SQLException {
    try (Connection connection = pool.getConnection()) {
      return work.run(connection);
    }
  }

  /** Decides whether to keep retrying. */
  interface RetryCondition {
    boolean shouldRetry();
  }

  /**
   * Runs the work and retries after transient errors. The work must be idempotent, because a commit
   * can succeed without being acknowledged.
   *
   * @throws StoreException after a permanent error, or when the retry condition becomes false
   */
  <T> T executeWithRetry(String operation, RetryCondition retryCondition, Work<T> work) {
    long backoffMillis = BACKOFF_MILLIS_MIN;
    long startNanos = System.nanoTime();
    boolean hasWarned = false;
    while (true) {
      try {
        T result = execute(work);
        if (hasWarned) {
          LOG.info(
              "event=database-back what={} away_ms={}",
              operation,
              (System.nanoTime() - startNanos) / 1000000);
        }
        return result;
      } catch (SQLException e) {
        boolean isLoginRejected = isOpening && LOGIN_ERROR_CLASSES.contains(stateClass(e));
        if (isPermanent(e) || isLoginRejected || !retryCondition.shouldRetry()) {
          throw toStoreException(e);
        }
        if (!hasWarned) {
          LOG.warn("event=database-away what={} why=\"{}\": retrying", operation, rootMessage(e));
        }
        hasWarned = true;
      }
      LockSupport.parkNanos(backoffMillis * 1_000_000);
      backoffMillis = Math.min(2 * backoffMillis, BACKOFF_MILLIS_MAX);
    }
  }

  private static boolean isPermanent(SQLException e) {
    return PERMANENT_ERROR_CLASSES.contains(stateClass(e)) || CORRUPTION_STATES.contains(state(e));
  }

  private static String stateClass(SQLException e) {
    String state = state(e);
    return state.substring(0, Math.min(2, state.length()));
  }

  private static String state(SQLException e) {
    for (Throwable cause = e; cause != null; cause = cause.getCause()) {
      if (cause instanceof SQLException sql && sql.getSQLState() != null) {
        return sql.getSQLState();
      }
    }
    return "";
  }

  /** Converts an SQL error to a one-line message with a hint. */
  public StoreException toStoreException(SQLException e) {
    if (LOGIN_ERROR_CLASSES.contains(stateClass(e)) || stateClass(e).equals("3D")) {
      return new StoreException(
          StoreException.Kind.UNSUITABLE,
          "cannot log in to the database "
              + name()
              + " as "
              + settings.user()
              + ": "
              + rootMessage(e),
          "check mosd.store.postgresql.url, user and password-file",
          e);
    }
    if (CORRUPTION_STATES.contains(state(e))) {
      return new StoreException(
          StoreException.Kind.CORRUPT,
          "the database " + name() + " is corrupt: " + rootMessage(e),
          "nothing was skipped or changed; restore the database from a backup",
          e);
    }
    if (isPermanent(e)) {
      return new StoreException(
          StoreException.Kind.FAILED,
          "the database " + name() + " rejected a statement: " + rootMessage(e),
          "grant the database user all privileges on schema " + settings.schema(),
          e);
    }
    return new StoreException(
        StoreException.Kind.UNAVAILABLE,
        "the database " + name() + " is unavailable: " + rootMessage(e),
        "check that the database is running and reachable from this node; no acknowledged data was"
            + " lost",
        e);
  }

  private static String rootMessage(SQLException e) {
    Throwable rootCause = e;
    while (rootCause.getCause() instanceof SQLException cause) {
      rootCause = cause;
    }
    return String.valueOf(rootCause.getMessage()).lines().findFirst().orElse("no reason given");
  }

  @Override
  public void close() {
    pool.close();
  }
}
