package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestNode;
import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests a daemon that is blocked while opening its job records. Each test stops the daemon when it
 * begins to read them, and then locks the database table.
 */
@ExtendWith(ClusterExtension.class)
@Order(2) // This class mostly waits, so it starts early to overlap with others.
final class BlockedStartupIT {
  private static final String OPENING_EVENT = "event=books-opening";

  private static PostgresServer server;
  private static TestCluster cluster;
  private static TestNode alpha;

  @BeforeAll
  static void start() throws IOException {
    server = PostgresServer.start();
    cluster =
        TestCluster.of("alpha")
            .set("store.kind", "postgresql")
            .set("store.postgresql.url", server.url())
            .set("store.postgresql.right", "3s")
            .start()
            .awaitUp(1);
    alpha = cluster.node("alpha");
    alpha.terminate();
    assertThat(alpha.awaitExit()).isZero();
  }

  @AfterAll
  static void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
    if (server != null) {
      server.close();
    }
  }

  /** Blocks all access to the job records until the returned connection is closed. */
  private static Connection lockJobRecords() throws SQLException {
    Connection connection = DriverManager.getConnection(server.url(), "mosey", "");
    connection.setAutoCommit(false);
    try (Statement statement = connection.createStatement()) {
      statement.execute("lock table mosey_entry in access exclusive mode");
    }
    return connection;
  }

  private static void startAndStopWhileOpening() {
    alpha.start().awaitLine(OPENING_EVENT).sigstop();
  }

  @Test
  void exitsCleanlyOnSigtermWhileOpeningJobRecords() throws SQLException {
    startAndStopWhileOpening();
    try (Connection _ = lockJobRecords()) {
      alpha.sigcont();
      alpha.terminate();
      assertThat(alpha.awaitExit()).isZero();
    }
    alpha.start().awaitUp();
    alpha.terminate();
    assertThat(alpha.awaitExit()).isZero();
  }

  @Test
  void reacquiresJobRecordsWhenFencedWhileOpening() throws SQLException {
    startAndStopWhileOpening();
    try (Connection _ = lockJobRecords()) {
      try (Connection connection = DriverManager.getConnection(server.url(), "mosey", "");
          Statement statement = connection.createStatement()) {
        statement.execute("update mosey_home set fence = fence + 1 where name = 'alpha'");
      }
      alpha.sigcont();
      alpha.awaitLine("event=books-taken");
    }
    alpha.awaitUp();
    alpha.terminate();
    assertThat(alpha.awaitExit()).isZero();
  }
}
