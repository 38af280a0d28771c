package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests a home whose database is unavailable for longer than the statement timeout. */
@Tag("extended")
@ExtendWith(ClusterExtension.class)
@Order(2) // This class mostly waits, so it starts early to overlap with others.
final class DatabaseOutageIT {
  private static final int COUNT = 3;
  private static final String GATE = "outage";

  private PostgresServer server;
  private TestCluster cluster;
  private ExecutionLog executionLog;
  private TestNode alpha;
  private TestJobs jobs;

  @BeforeEach
  void start() throws IOException {
    server = PostgresServer.start();
    cluster =
        TestCluster.of("alpha")
            .set("store.kind", "postgresql")
            .set("store.postgresql.url", server.url())
            .set("store.postgresql.statement-timeout", "1s")
            .set("store.postgresql.connect-timeout", "1s")
            .start()
            .awaitUp(1);
    executionLog = new ExecutionLog(cluster);
    alpha = cluster.node("alpha");
    jobs = alpha.jobs();
  }

  @AfterEach
  void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
    if (server != null) {
      server.close();
    }
  }

  @Test
  void writesHistoryAfterOutage() throws SQLException {
    String job = jobs.submit(executionLog.countingJob(COUNT, 0.01, GATE));
    finishDuringOutage(job);

    assertThat(jobs.awaitFinished(job).path("state").asText()).isEqualTo("done");
    alpha.terminate();
    assertThat(alpha.awaitExit()).isZero();
    alpha.start().awaitUp();
    assertThat(TestJobs.ids(alpha.jobs().list("/history"))).containsExactly(job);
  }

  @Test
  void copiesOutputAfterOutage() throws SQLException {
    Path file = alpha.directory().resolve("copied-output");
    String job =
        jobs.submit(
            executionLog.countingJob(COUNT, 0.01, GATE).set("stdout_file", file.toString()));
    finishDuringOutage(job);

    assertThat(jobs.awaitFinished(job).path("state").asText()).isEqualTo("done");
    assertThat(file).hasContent(ExecutionLog.expectedOutput(COUNT));
  }

  @Test
  void reportsCrashedDatabaseToClients() throws IOException {
    String job = jobs.submit(executionLog.countingJob(COUNT, 0.01));
    jobs.awaitFinished(job);
    alpha.terminate();
    assertThat(alpha.awaitExit()).isZero();
    alpha.start().awaitUp();
    jobs = alpha.jobs();
    jobs.show(job);

    server.crash();
    assertReportsOutage("/jobs/" + job);
    assertReportsOutage("/jobs/" + job + "/output");
    assertThat(server.restart()).isZero();

    assertThat(jobs.output(job)).isEqualTo(ExecutionLog.expectedOutput(COUNT));
  }

  private void finishDuringOutage(String job) throws SQLException {
    jobs.awaitRunning(job);
    failReads();
    executionLog.release(GATE);
    alpha.awaitLine("event=database-away what=read");
    // Each request lasts a statement timeout, so the outage outlasts that of the home's own read.
    for (int request = 0; request < 3; request++) {
      assertReportsOutage("/history?scope=local");
    }
    server.execute("delete from mosey.outage");
  }

  private void assertReportsOutage(String path) {
    TestHttp.Response response = alpha.http().get(path);
    assertThat(response.status()).as(response.text()).isEqualTo(503);
    assertThat(response.text()).contains("the database " + server.url() + " is unavailable");
  }

  /**
   * Makes reads fail as they do while a server starts. Writes still succeed, so that the home gets
   * as far as its next read, which a real outage hits only by chance.
   */
  private void failReads() throws SQLException {
    server.execute(
        """
        create table mosey.outage as select true as is_ongoing;
        create function mosey.is_available() returns boolean stable language plpgsql as $$
        begin
          if current_query() like 'select%' and exists (select from mosey.outage) then
            raise cannot_connect_now;
          end if;
          return true;
        end $$;
        alter table mosey.mosey_entry rename to stored_entry;
        create view mosey.mosey_entry as select * from mosey.stored_entry where mosey.is_available()
        """);
  }
}
