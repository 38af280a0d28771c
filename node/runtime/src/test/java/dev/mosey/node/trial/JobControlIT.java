package dev.mosey.node.trial;

import static dev.mosey.node.testcluster.JobRequestBuilder.command;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestJobs;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests dependencies, updates and explanations with two homes. Changes go through the other node.
 */
@ExtendWith(ClusterExtension.class)
final class JobControlIT {
  private static TestCluster cluster;
  private static TestJobs alpha;
  private static TestJobs beta;

  @BeforeAll
  static void startCluster() throws IOException {
    cluster = TestCluster.of("alpha", "beta").start();
    cluster.awaitUp(2);
    alpha = cluster.node("alpha").jobs();
    beta = cluster.node("beta").jobs();
  }

  private static JsonNode post(int status, String id, String action, String json) {
    TestHttp.Response response =
        cluster.node("beta").http().post("/jobs/" + id + "/" + action, json.replace('\'', '"'));
    assertThat(response.status()).as(response.text()).isEqualTo(status);
    return response.json();
  }

  private static String why(String id) {
    return beta.list("/jobs/" + id + "/why").path("summary").asText();
  }

  private static void assertSucceeds(String id) {
    assertThat(beta.awaitFinished(id).path("state").asText()).isEqualTo("done");
  }

  @Test
  void dependsOnTaskOfUnfinishedArrayAtOtherHome() {
    String array = alpha.submit(command("false").arraySize(3).set("hold", true));
    String afterFailure = beta.submit(command("true").set("after_not_ok", List.of(array + ".2")));
    String afterStart = beta.submit(command("true").set("after_start", List.of(array + ".2")));
    post(400, array, "update", "{'after':['" + afterStart + "']}");
    assertThat(post(200, array + ".1", "priority", "{'priority':60}").path("warning").asText())
        .contains("all tasks of " + array);
    assertThat(alpha.show(array).path("priority").asInt()).isEqualTo(60);
    assertThat(post(200, array + ".2", "release", "{}").path("changed").asInt()).isEqualTo(1);
    assertSucceeds(afterFailure);
    assertSucceeds(afterStart);
    assertThat(why(array)).contains("failed task: 2");
    post(200, array, "hold", "{}");
    JsonNode retried = post(200, array + ".2", "retry", "{'failed_only':true}");
    assertThat(retried.at("/attempts/0/cause").asText()).isEqualTo("failed");
    assertThat(post(200, array, "cancel", "{'state':'running'}").path("changed").asInt()).isZero();
    assertThat(post(200, array, "cancel", "{'state':'pending'}").path("changed").asInt())
        .isEqualTo(3);
  }

  @Test
  void singletonWaitsForJobAtOtherHome() {
    String first = alpha.submit(command("true").set("name", "a b").set("hold", true));
    String second = beta.submit(command("true").set("name", "a b").set("singleton", true));
    beta.await(second, "waits for " + first, job -> job.path("reason").asText().contains(first));
    alpha.release(first);
    assertSucceeds(second);
  }

  @Test
  void impossibleJobIsExplainedAndRunsAfterUpdate() {
    String id =
        alpha.submit(command("true").set("resources", Map.of("fpga", 1)).set("begin", "+3600"));
    alpha.await(id, "has no estimate", job -> !job.has("starts"));
    assertThat(post(200, id, "update", "{'begin':''}").path("cause").asText())
        .isEqualTo("unschedulable");
    assertThat(beta.list("/jobs?state=waiting").findValuesAsText("cause"))
        .contains("unschedulable");
    String held = alpha.submit(command("true").arraySize(5).set("hold", true));
    assertThat(beta.list("/why").path("summary").asText())
        .contains("(5 held, 1 waiting for a node)");
    alpha.cancel(held);
    post(400, id, "update", "{}");
    post(400, id, "update", "{'nmae':'x'}");
    for (String json :
        List.of(
            "{'cwd':'/'}",
            "{'time_limit_seconds':-1}",
            "{'max_running':2}",
            "{'after':['beta.999']}")) {
      post(422, id, "update", json);
    }
    post(404, "alpha.999", "update", "{'name':'x'}");
    assertThat(alpha.migrate(id + ".1-2", "freeze").status()).isEqualTo(404);
    post(200, id, "update", "{'resources':{'fpga':0},'name':'fixed'}");
    assertSucceeds(id);
    assertThat(beta.show(id).path("name").asText()).isEqualTo("fixed");
    post(409, id, "update", "{'name':'late'}");
  }

  @Test
  void explainsDrainedNodeAndReportsOneDowntime() {
    String id = alpha.submit(command("sleep", "600").move("restart"));
    String host = alpha.awaitRunning(id);
    try {
      alpha.drain(host, 20);
      alpha.await(
          id,
          "shows the downtime of the ledger",
          job ->
              job.has("moves")
                  && job.at("/moves/0/pause_seconds")
                      .equals(alpha.list("/jobs/" + id + "/why").at("/moves/0/pause_seconds")));
      String blocked = alpha.submit(command("true").on(host));
      alpha.await(
          blocked,
          "is explained",
          job -> why(blocked).contains("no suitable node is accepting tasks"));
      alpha.cancel(blocked);
    } finally {
      alpha.cancel(id);
      alpha.controlNode(host, "undrain");
    }
  }

  @Test
  void tasksOfIndexListGetTheirOwnSlurmJobIds() {
    String check =
        "case $SLURM_ARRAY_TASK_ID:$((SLURM_JOB_ID - SLURM_ARRAY_JOB_ID)) in"
            + " 0:1|3:2|70:3) ;; *) exit 1;; esac";
    assertSucceeds(
        alpha.submit(command("sh", "-c", check).set("array", "0,3,70").set("slurm", Map.of())));
    assertSucceeds(
        alpha.submit(
            command("sh", "-c", check)
                .set("array", "0,3,70")
                .set("slurm", Map.of())
                .set("placeholders", true)
                .set("task_env", Map.of("INDEX", "{}"))));
  }
}
