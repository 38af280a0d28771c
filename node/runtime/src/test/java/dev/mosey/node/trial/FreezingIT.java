package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests a node whose load is always above the freeze threshold, so that only one task keeps
 * running.
 */
@ExtendWith(ClusterExtension.class)
class FreezingIT {
  @Test
  void taskFrozenByOverloadResumesFromCheckpoint() {
    try (TestCluster cluster =
        TestCluster.of("alpha")
            .slots(3)
            .set("schedule.freeze.above-load", "0.01")
            .set("schedule.freeze.below-load", "0.001")
            .set("schedule.freeze.pause", "500ms")
            // Keep the frozen task waiting until it is started manually.
            .set("books.retry.pause", "5m")) {
      cluster.node("alpha").start().awaitUp();
      TestJobs alpha = cluster.node("alpha").jobs();
      ExecutionLog executionLog = new ExecutionLog(cluster);
      List<String> ids =
          List.of(
              alpha.submit(executionLog.countingJob(60, 0.02, "go").move("checkpoint")),
              alpha.submit(executionLog.countingJob(60, 0.02, "go").move("checkpoint")));
      // The overloaded node offers no capacity, so start both jobs manually.
      ids.forEach(alpha::startNow);
      String frozenId = ids.getLast();
      String runningId = ids.getFirst();
      JsonNode firstJob =
          alpha.await(
              runningId,
              "or the other is frozen",
              job -> isFrozen(job) || isFrozen(alpha.show(ids.getLast())));
      if (isFrozen(firstJob)) {
        frozenId = ids.getFirst();
        runningId = ids.getLast();
      }
      JsonNode frozenJob = alpha.show(frozenId);
      assertThat(frozenJob.path("frozen").asText()).isEqualTo("load");
      assertThat(frozenJob.path("cause").asText()).isEqualTo("retry_delay");
      assertThat(frozenJob.at("/attempts/0/cause").asText()).isEqualTo("frozen");
      assertThat(frozenJob.path("reason").asText()).contains("alpha was overloaded");
      assertThat(frozenJob.path("restarts").asInt()).isZero();
      executionLog.release("go");
      assertThat(alpha.awaitFinished(runningId).path("state").asText()).isEqualTo("done");
      alpha.startNow(frozenId);
      assertThat(alpha.awaitFinished(frozenId).path("state").asText()).isEqualTo("done");
      for (String id : ids) {
        assertThat(alpha.output(id)).isEqualTo(ExecutionLog.expectedOutput(60));
      }
      assertThat(executionLog.concurrentRuns()).isEmpty();
    }
  }

  private static boolean isFrozen(JsonNode job) {
    return job.path("state").asText().equals("frozen");
  }
}
