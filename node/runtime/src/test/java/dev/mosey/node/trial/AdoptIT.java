package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests adopting the data directory of a lost node on another node. */
@ExtendWith(ClusterExtension.class)
final class AdoptIT {
  private static TestCluster cluster;
  private static ExecutionLog executionLog;

  @BeforeAll
  static void start() {
    cluster = TestCluster.of("alpha", "beta", "gamma").slots(2).start();
    executionLog = new ExecutionLog(cluster);
    cluster.awaitUp(3);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void jobsOfLostNodeContinueAfterAdoption() {
    TestNode alpha = cluster.node("alpha");
    TestNode beta = cluster.node("beta");
    String guestJob =
        alpha
            .jobs()
            .submit(
                executionLog.countingJob(10, 0.1, "adopted").move("never").on("gamma").lease(90));
    String restartableJob =
        alpha.jobs().submit(executionLog.countingJob(200, 0.2, "never").move("restart").lease(90));
    alpha.jobs().awaitRunning(guestJob);
    alpha.jobs().awaitRunning(restartableJob);
    String dataDirectory = alpha.directory().resolve("data").toString();
    assertThat(adopt(beta, dataDirectory).text()).contains("alpha is a member of the cluster");

    alpha.kill9();
    Await.until(
        TestCluster.REMOVAL_TIMEOUT,
        "beta has removed alpha",
        () -> beta.members().equals(Set.of("beta", "gamma")),
        beta::tail);
    assertThat(adopt(beta, "/nowhere").text()).contains("/nowhere is not a Mosey data directory");
    TestHttp.Response response = adopt(beta, dataDirectory);
    assertThat(response.status()).as(response.text()).isEqualTo(200);
    assertThat(response.text()).contains("beta adopted the job records of alpha");
    beta.awaitMembers(Set.of("alpha", "beta", "gamma"));

    assertThat(beta.jobs().awaitRunning(guestJob)).isEqualTo("gamma");
    executionLog.release("adopted");
    assertThat(beta.jobs().awaitFinished(guestJob).path("state").asText()).isEqualTo("done");
    assertThat(beta.jobs().show(guestJob).path("incarnation").asInt()).isEqualTo(1);
    assertThat(beta.jobs().output(guestJob)).isEqualTo(ExecutionLog.expectedOutput(10));
    assertThat(executionLog.await(restartableJob, "started", 1)).isNotNull();
    beta.jobs().cancel(restartableJob);
    beta.jobs().awaitFinished(restartableJob);
    assertThat(executionLog.concurrentRuns()).isEmpty();

    // The deputy for the lost node exits with the daemon that started it.
    beta.terminate();
    beta.awaitExit();
    cluster.node("gamma").awaitMembers(Set.of("gamma"));
  }

  private static TestHttp.Response adopt(TestNode node, String directory) {
    return node.http()
        .post("/nodes/" + node.name() + "/adopt", "{\"directory\": \"" + directory + "\"}");
  }
}
