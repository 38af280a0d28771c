package dev.mosey.node.store;

import static dev.mosey.node.store.Fixtures.ALPHA;
import static dev.mosey.node.store.Fixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.Commit.Family;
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
class PostgresTermsTest {
  private static final Duration LONG = Duration.ofSeconds(60);

  private static PostgresServer server;

  @TempDir Path directory;

  @BeforeAll
  static void start() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stop() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  private static SharedSettings with(SharedSettings usual, String url, String user) {
    return new SharedSettings(
        true,
        url,
        user,
        "",
        usual.schema(),
        usual.connections(),
        usual.connectPatience(),
        usual.statementPatience(),
        Duration.ofSeconds(2),
        usual.right(),
        usual.takeoverAfter());
  }

  /** Simulates a statement_timeout by failing any statement that deletes too many rows. */
  private static void refuseDeletionsOfManyRows(String schema) throws SQLException {
    server.ask(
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
            .formatted(schema, PostgresStore.SLICE));
  }

  @Test
  void whatIsDeletedTogetherGoesInStatementsThatDoNotGrowWithTheData() throws Exception {
    SharedSettings shared = server.freshSchema(LONG);
    byte[] prefix = RowKeys.prefix("home-alpha");
    try (NodeStore store = Fixtures.openShared(directory.resolve("one"), shared)) {
      refuseDeletionsOfManyRows(shared.schema());
      Commit events = new Commit();
      for (int i = 0; i < 5 * PostgresStore.SLICE; i++) {
        events.put(Family.EVENTS, RowKeys.numbered(prefix, i), new byte[] {1});
      }
      store.books().commit(events).join();
      Blob blob = store.blobs().put(new byte[100 << 18]);

      store.blobs().sweep(Set.of(), store.blobs().generation());
      store
          .books()
          .commit(new Commit().deleteRange(Family.EVENTS, prefix, RowKeys.after(prefix)))
          .join();

      assertThat(store.blobs().has(blob.sha256())).isFalse();
      assertThat(rows(shared, Family.BLOBS)).isZero();
      assertThat(rows(shared, Family.EVENTS)).isZero();
      assertThat(store.blobs().put(new byte[100 << 18])).isEqualTo(blob);
      store.blobs().verify(blob.sha256());
    }
  }

  @Test
  void aBlobWhoseDeletionWasInterruptedIsDeletedAtTheNextStart() throws Exception {
    SharedSettings shared = server.freshSchema(LONG);
    try (NodeStore store = Fixtures.openShared(directory.resolve("one"), shared)) {
      Blob blob = store.blobs().put(new byte[100 << 18]);
      store
          .books()
          .commit(
              new Commit()
                  .delete(Family.META, mark("blob", blob))
                  .put(Family.META, mark("incoming-blob", blob), new byte[0]))
          .join();
      assertThat(rows(shared, Family.BLOBS)).isEqualTo(100);
    }
    try (NodeStore store = Fixtures.openShared(directory.resolve("two"), shared)) {
      assertThat(store.blobs().list()).isEmpty();
      assertThat(rows(shared, Family.BLOBS)).isZero();
    }
  }

  private static byte[] mark(String kind, Blob blob) {
    return (kind + '\0' + blob.sha256()).getBytes(StandardCharsets.UTF_8);
  }

  private static int rows(SharedSettings shared, Family family) throws SQLException {
    return Integer.parseInt(
        server.ask(
            "select count(*) from %s.mosey_entry where family = %d"
                .formatted(shared.schema(), family.code)));
  }

  @Test
  void optionsInTheAddressTakeNothingAwayFromWhatIsPromised() throws Exception {
    SharedSettings usual = server.freshSchema(LONG);
    String options =
        "?options=-c%20synchronous_commit=off%20-c%20statement_timeout=0&socketTimeout=0"
            + "&currentSchema=public";
    try (SharedDatabase database =
        SharedDatabase.open(with(usual, server.url() + options, "mosey"))) {
      // Use a second connection, because the startup check has already committed the settings on
      // the first.
      List<Object> inForce =
          database.once(first -> database.once(PostgresTermsTest::termsAfterARollback));
      assertThat(inForce).containsExactly("on", "10s", usual.schema(), 15_000);
    }
  }

  private static List<Object> termsAfterARollback(Connection connection) throws SQLException {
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
  void aUserWithRightsOnTheSchemaAloneMakesTheTables() throws Exception {
    SharedSettings usual = server.freshSchema(LONG);
    server.ask("create role guest login");
    server.ask("create schema %s authorization guest".formatted(usual.schema()));
    try (SharedDatabase database = SharedDatabase.open(with(usual, server.url(), "guest"));
        PostgresStore store =
            PostgresStore.open(
                database,
                ALPHA,
                new WriterLease.Opener(ALPHA, "here"),
                settings().books(),
                LONG,
                new Random(1))) {
      store.commit(new Commit().put(Family.META, RowKeys.prefix("x"), new byte[1])).join();
    }
  }

  @Test
  void aUserWhoMayNotMakeTheSchemaIsToldSo() throws Exception {
    SharedSettings usual = server.freshSchema(LONG);
    server.ask("create role stranger login");
    assertThatThrownBy(() -> SharedDatabase.open(with(usual, server.url(), "stranger")))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("permission denied");
  }
}
