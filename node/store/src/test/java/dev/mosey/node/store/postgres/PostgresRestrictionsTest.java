package dev.mosey.node.store.postgres;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the store under an administrator's restrictions: statement timeouts, limited privileges and
 * custom connection options.
 */
class PostgresRestrictionsTest {
  private static final Duration LONG_TIMEOUT = Duration.ofSeconds(60);

  private static PostgresServer server;

  @TempDir Path directory;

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

  private static SharedSettings withUrlAndUser(SharedSettings defaults, String url, String user) {
    return new SharedSettings(
        true,
        url,
        user,
        "",
        defaults.schema(),
        defaults.connections(),
        defaults.connectTimeout(),
        defaults.statementTimeout(),
        Duration.ofSeconds(2),
        defaults.writerLease(),
        defaults.takeoverAfter());
  }

  /** Simulates a statement_timeout by failing any statement that deletes too many rows. */
  private static void rejectLargeDeletes(String schema) throws SQLException {
    server.execute(
        """
        create function %1$s.few() returns trigger language plpgsql as $$ begin
          if (select count(*) from gone) > %2$d then
            raise exception 'canceling statement due to statement timeout' using errcode = '22000';
          end if;
          return null;
        end $$;
        create trigger few after delete on %1$s.mosey_entry
          referencing old table as gone for each statement execute function %1$s.few()
        """
            .formatted(schema, PostgresStore.DELETE_SLICE_ROWS));
  }

  @Test
  void splitsLargeDeletesIntoBoundedStatements() throws Exception {
    SharedSettings sharedSettings = server.freshSchema(LONG_TIMEOUT);
    byte[] prefix = RowKeys.prefix("home-alpha");
    try (NodeStore store = StoreFixtures.openShared(directory.resolve("one"), sharedSettings)) {
      rejectLargeDeletes(sharedSettings.schema());
      Commit events = new Commit();
      for (int i = 0; i < 5 * PostgresStore.DELETE_SLICE_ROWS; i++) {
        events.put(Family.EVENTS, RowKeys.numbered(prefix, i), new byte[] {1});
      }
      store.books().commit(events).join();
      Blob blob = store.blobs().put(new byte[100 << 18]);

      store.blobs().sweep(Set.of(), store.blobs().generation());
      store
          .books()
          .commit(new Commit().deleteRange(Family.EVENTS, prefix, RowKeys.upperBound(prefix)))
          .join();

      assertThat(store.blobs().has(blob.sha256())).isFalse();
      assertThat(countRows(sharedSettings, Family.BLOBS)).isZero();
      assertThat(countRows(sharedSettings, Family.EVENTS)).isZero();
      assertThat(store.blobs().put(new byte[100 << 18])).isEqualTo(blob);
      store.blobs().verify(blob.sha256());
    }
  }

  @Test
  void completesInterruptedBlobDeletionOnNextStart() throws Exception {
    SharedSettings sharedSettings = server.freshSchema(LONG_TIMEOUT);
    try (NodeStore store = StoreFixtures.openShared(directory.resolve("one"), sharedSettings)) {
      Blob blob = store.blobs().put(new byte[100 << 18]);
      store
          .books()
          .commit(
              new Commit()
                  .delete(Family.META, markerKey("blob", blob))
                  .put(Family.META, markerKey("incoming-blob", blob), new byte[0]))
          .join();
      assertThat(countRows(sharedSettings, Family.BLOBS)).isEqualTo(100);
    }
    try (NodeStore store = StoreFixtures.openShared(directory.resolve("two"), sharedSettings)) {
      assertThat(store.blobs().list()).isEmpty();
      assertThat(countRows(sharedSettings, Family.BLOBS)).isZero();
    }
  }

  private static byte[] markerKey(String kind, Blob blob) {
    return (kind + '\0' + blob.sha256()).getBytes(StandardCharsets.UTF_8);
  }

  private static int countRows(SharedSettings sharedSettings, Family family) throws SQLException {
    return Integer.parseInt(
        server.execute(
            "select count(*) from %s.mosey_entry where family = %d"
                .formatted(sharedSettings.schema(), family.code())));
  }

  @Test
  void urlOptionsCannotOverrideRequiredSettings() throws Exception {
    SharedSettings defaults = server.freshSchema(LONG_TIMEOUT);
    String options =
        "?options=-c%20synchronous_commit=off%20-c%20statement_timeout=0&socketTimeout=0"
            + "&currentSchema=public";
    try (SharedDatabase database =
        SharedDatabase.open(withUrlAndUser(defaults, server.url() + options, "mosey"))) {
      // Use a second connection, because the startup check has already committed the settings on
      // the first.
      List<Object> effectiveSettings =
          database.execute(
              firstConnection -> database.execute(PostgresRestrictionsTest::settingsAfterRollback));
      assertThat(effectiveSettings).containsExactly("on", "10s", defaults.schema(), 15_000);
    }
  }

  private static List<Object> settingsAfterRollback(Connection connection) throws SQLException {
    connection.rollback();
    try (Statement statement = connection.createStatement();
        ResultSet row =
            statement.executeQuery(
                "select current_setting('synchronous_commit'),"
                    + " current_setting('statement_timeout'), current_schema()")) {
      row.next();
      return List.of(
          row.getString(1), row.getString(2), row.getString(3), connection.getNetworkTimeout());
    }
  }

  @Test
  void createsTablesWithOnlySchemaPrivileges() throws Exception {
    SharedSettings defaults = server.freshSchema(LONG_TIMEOUT);
    server.execute("create role guest login");
    server.execute("create schema %s authorization guest".formatted(defaults.schema()));
    try (SharedDatabase database =
            SharedDatabase.open(withUrlAndUser(defaults, server.url(), "guest"));
        PostgresStore store =
            PostgresStore.open(
                database,
                ALPHA,
                new WriterLease.Candidate(ALPHA, "here"),
                settings().books(),
                LONG_TIMEOUT,
                new Random(1))) {
      store.commit(new Commit().put(Family.META, RowKeys.prefix("x"), new byte[1])).join();
    }
  }

  @Test
  void reportsMissingPrivilegeToCreateSchema() throws Exception {
    SharedSettings defaults = server.freshSchema(LONG_TIMEOUT);
    server.execute("create role stranger login");
    assertThatThrownBy(
            () -> SharedDatabase.open(withUrlAndUser(defaults, server.url(), "stranger")))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("permission denied");
  }
}
