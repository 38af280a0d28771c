package dev.mosey.node.gateway.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.Home;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class HealthTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");

  private String membership = "up";
  private CompletableFuture<Home.Status> homeStatus = completedStatus(true, false);
  private boolean betaReachable = true;
  private boolean betaIsMember = true;
  private boolean hasDiskSpace = true;

  private final Health health =
      new Health(
          new Health.Sources(
              ALPHA, () -> membership, this::cluster, () -> homeStatus, () -> hasDiskSpace));

  private static CompletableFuture<Home.Status> completedStatus(boolean open, boolean closing) {
    return CompletableFuture.completedFuture(new Home.Status(open, closing, 0, 0));
  }

  private MembershipView cluster() {
    return new MembershipView(
        ALPHA,
        true,
        Map.of(
            ALPHA, new MembershipView.Node(ALPHA, "a:1", true, true, 0, null, true, Resources.NONE),
            BETA,
                new MembershipView.Node(
                    BETA, "b:1", betaIsMember, betaReachable, 0, null, true, Resources.NONE)));
  }

  private String statusAndProblemCodes() {
    JsonNode response = Json.parse(health.health().join().body(), JsonNode.class);
    return response.get("status").asText()
        + response.get("problems").findValuesAsText("code").toString();
  }

  private void assertNotReady(String code) {
    assertThat(health.ready().join().status()).isEqualTo(503);
    assertThat(health.health().join().status()).isEqualTo(503);
    assertThat(statusAndProblemCodes()).isEqualTo("not_ready[" + code + "]");
    assertThat(health.alive().status()).isEqualTo(200);
  }

  @Test
  void readyWhenUpAndJobRecordsAreOpen() {
    assertThat(health.ready().join().status()).isEqualTo(200);
    assertThat(health.health().join().status()).isEqualTo(200);
    assertThat(statusAndProblemCodes()).isEqualTo("ok[]");
  }

  @Test
  void aliveButNotReadyWhenJobRecordsAreUnavailable() {
    homeStatus = completedStatus(false, false);
    assertNotReady("books_closed");
    homeStatus = completedStatus(false, true);
    assertNotReady("shutting_down");
    homeStatus = CompletableFuture.failedFuture(new TimeoutException());
    assertNotReady("books_silent");
  }

  @Test
  void aliveButNotReadyUnlessMemberIsUp() {
    membership = null;
    assertNotReady("no_cluster");
    for (String status : new String[] {"joining", "weaklyup", "leaving", "exiting", "down"}) {
      membership = status;
      assertNotReady("not_up");
    }
  }

  @Test
  void degradedNodeStaysReady() {
    betaReachable = false;
    hasDiskSpace = false;
    assertThat(health.ready().join().status()).isEqualTo(200);
    assertThat(health.health().join().status()).isEqualTo(200);
    assertThat(statusAndProblemCodes()).isEqualTo("degraded[unreachable, disk_full]");
  }

  @Test
  void keepsReportingDeadNodeAfterItsRemovalFromTheMembership() {
    betaReachable = false;
    betaIsMember = false;
    assertThat(statusAndProblemCodes()).isEqualTo("degraded[unreachable]");
  }
}
