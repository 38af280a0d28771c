package dev.mosey.node.store.postgres;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what ends a read that has no timeout. */
@Tag("extended")
class PostgresOutageTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static PostgresServer server;

  private SharedSettings sharedSettings;
  private SharedDatabase database;
  private PostgresStore store;
  private final FutureTask<Optional<byte[]>> read =
      new FutureTask<>(() -> store.get(Family.META, RowKeys.prefix("key")));

  @BeforeAll
  static void startServer() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  @BeforeEach
  void open() {
    sharedSettings = server.freshSchema(TIMEOUT);
    database = SharedDatabase.open(sharedSettings);
    WriterLease.Candidate candidate = new WriterLease.Candidate(ALPHA, "here");
    store =
        PostgresStore.open(database, ALPHA, candidate, settings().books(), TIMEOUT, new Random(1));
  }

  @AfterEach
  void close() {
    store.close();
    database.close();
  }

  @Test
  void closingEndsWaitingRead() throws SQLException {
    startFailingRead("cannot_connect_now");
    awaitRetry();
    store.close();
    assertReadFails(StoreException.Kind.UNAVAILABLE);
  }

  @Test
  void interruptEndsWaitingRead() throws SQLException {
    Thread reader = startFailingRead("cannot_connect_now");
    awaitRetry();
    reader.interrupt();
    assertReadFails(StoreException.Kind.UNAVAILABLE);
  }

  @Test
  void doesNotWaitForCorruptDatabase() throws SQLException {
    startFailingRead("data_corrupted");
    assertReadFails(StoreException.Kind.CORRUPT);
  }

  /** Makes every read raise the error condition, and starts one. A sequence counts the attempts. */
  private Thread startFailingRead(String condition) throws SQLException {
    server.execute(
        """
        set search_path = %s;
        create sequence attempts;
        create function fail() returns boolean stable language plpgsql as $$
        begin
          perform nextval('attempts');
          raise %s;
        end $$;
        alter table mosey_entry rename to stored_entry;
        create view mosey_entry as select * from stored_entry where fail()
        """
            .formatted(sharedSettings.schema(), condition));
    return Thread.ofPlatform().daemon().start(read);
  }

  private void awaitRetry() {
    Await.until(TIMEOUT, "a second attempt", () -> countAttempts() > 1);
  }

  private long countAttempts() {
    try {
      return Long.parseLong(
          server.execute("select last_value from " + sharedSettings.schema() + ".attempts"));
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
  }

  private void assertReadFails(StoreException.Kind kind) {
    assertThat(read)
        .failsWithin(TIMEOUT)
        .withThrowableOfType(ExecutionException.class)
        .havingCause()
        .isInstanceOfSatisfying(
            StoreException.class, failure -> assertThat(failure.kind()).isEqualTo(kind));
  }
}
