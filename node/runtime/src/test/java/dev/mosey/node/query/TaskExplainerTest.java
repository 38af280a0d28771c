package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.HomeView;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.api.WhyView.OfHome;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.load.LoadReport;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TaskExplainerTest {
  private static WhyView explainRunning(String host, HomeView.HostLossImpact loss) {
    String json =
        "{\"id\":\"alpha.1\",\"state\":\"running\",\"home\":\"alpha\",\"host\":\"" + host + "\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    return TaskExplainer.explain(
        job, Optional.empty(), Optional.of(loss), List.of(), Optional.empty());
  }

  @Test
  void explainsIllegalInstruction() {
    String json = "{\"id\":\"alpha.5\",\"state\":\"failed\",\"exit\":{\"signal\":4}}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);

    assertThat(
            TaskExplainer.explain(
                    job, Optional.empty(), Optional.empty(), List.of(), Optional.empty())
                .summary())
        .contains("signal 4 (illegal instruction", "--on");
  }

  @Test
  void taskOnHomeRestartsWhenHomeReturns() {
    assertThat(
            explainRunning(
                "alpha", new HomeView.HostLossImpact("beta", true, true, false, 0, false, null)))
        .returns(
            "alpha.1 is running on alpha; if alpha fails, the task restarts when alpha is back"
                + " (a task on its home node has no lease)",
            WhyView::summary)
        .returns(null, WhyView::recoverySeconds);
    assertThat(
            explainRunning(
                    "alpha", new HomeView.HostLossImpact("beta", true, true, true, 0, false, null))
                .summary())
        .contains("the task resumes from its checkpoint when alpha is back");
  }

  @Test
  void doesNotPromiseCheckpointThatAnotherNodeRefused() {
    HomeView.HostLossImpact loss =
        new HomeView.HostLossImpact("beta", false, true, true, 12, false, "gamma lacks /tmp/x");
    assertThat(explainRunning("beta", loss).summary())
        .endsWith(
            "the task is requeued within 12 s, and may restart from the beginning because gamma"
                + " lacks /tmp/x");
  }

  @Test
  void reportsRecoveryTimeOfGuest() {
    assertThat(
            explainRunning(
                "beta", new HomeView.HostLossImpact("beta", false, true, false, 10.4, false, null)))
        .returns(
            "alpha.1 is running on beta; if its host fails, the task restarts within 10 s",
            WhyView::summary)
        .returns(10.4, WhyView::recoverySeconds);
    assertThat(
            explainRunning(
                "beta", new HomeView.HostLossImpact("beta", false, false, false, 10, false, null)))
        .returns(
            "alpha.1 is running on beta; if its host fails, the task is marked as lost within 10 s",
            WhyView::summary)
        .returns(null, WhyView::recoverySeconds);
  }

  @Test
  void unreachableHostIsNotDescribedAsHealthy() {
    String json = "{\"id\":\"alpha.5\",\"host\":\"beta\",\"state\":\"unknown\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    Optional<HomeView.HostLossImpact> loss =
        Optional.of(new HomeView.HostLossImpact("beta", false, true, false, 10, false, null));
    assertThat(
            TaskExplainer.explain(job, Optional.empty(), loss, List.of(), Optional.empty())
                .summary())
        .endsWith("; if its host remains unreachable, the task restarts within 10 s");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          "state":"done","exit":{"code":0}                | succeeded on beta
          "state":"failed","exit":{"code":1}              | failed on beta with exit code 1
          "state":"failed","exit":{"signal":9}            | failed on beta with signal 9
          "state":"failed","reason":"time limit"          | failed on beta: time limit
          "state":"cancelled","reason":"cancelled"        | was cancelled on beta
          "state":"lost","reason":"beta was restarted"    | was lost on beta: beta was restarted
          "state":"failed","tasks":{"done":1,"failed":2}  | failed on beta (2 of 3 tasks failed)
          "state":"running","reason":"x","note":"y (x)"   | is running on beta; y (x)
          "state":"moving"                                | is migrating (now on beta)
          "state":"unknown"                               | is in an unknown state on beta
          """)
  void describesEachState(String fields, String expected) {
    String json = "{\"id\":\"alpha.5\",\"host\":\"beta\"," + fields + "}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    WhyView explanation =
        TaskExplainer.explain(job, Optional.empty(), Optional.empty(), List.of(), Optional.empty());
    assertThat(explanation.summary()).isEqualTo("alpha.5 " + expected);
  }

  private static MoveView migration(
      String from, String to, long atMillis, Double actualGainSeconds) {
    return new MoveView(
        "alpha.1",
        from,
        to,
        Instant.ofEpochMilli(atMillis),
        0.018,
        "balance",
        41.2,
        actualGainSeconds,
        "moved",
        Map.of());
  }

  @Test
  void reportsPredictedAndActualMigrationGain() {
    WhyView explanation =
        explainRunning(
            "gamma", new HomeView.HostLossImpact("beta", false, true, true, 10, false, null));
    WhyView withMigrations =
        new WhyView(
            explanation.id(),
            explanation.state(),
            explanation.summary(),
            explanation.reason(),
            null,
            List.of(
                migration("alpha", "beta", 1_000, null), migration("alpha", "gamma", 60_000, null)),
            null,
            null,
            null);
    WhyView.Stays stayReason =
        new WhyView.Stays(
            "gain_too_small",
            "the expected gain is too small for the cost of a migration",
            "beta",
            Map.of());
    WhyView merged =
        TaskExplainer.withMigrationDetails(
            withMigrations, List.of(migration("alpha", "gamma", 60_300, 37.4)), stayReason);
    assertThat(merged.summary())
        .endsWith(
            "; migrated from alpha to gamma: predicted gain 41 s, actual gain 37 s, paused 18 ms;"
                + " not migrating: the expected gain is too small for the cost of a migration");
    assertThat(merged.moves())
        .extracting(MoveView::realisedGainSeconds)
        .containsExactly(null, 37.4);
    assertThat(merged.stays()).isEqualTo(stayReason);
  }

  @Test
  void ignoresLedgerEntryWithDifferentTimestamp() {
    WhyView explanation =
        explainRunning(
            "gamma", new HomeView.HostLossImpact("beta", false, true, true, 10, false, null));
    WhyView withMigrations =
        new WhyView(
            explanation.id(),
            explanation.state(),
            explanation.summary(),
            explanation.reason(),
            null,
            List.of(migration("alpha", "gamma", 60_000, null)),
            null,
            null,
            null);
    WhyView merged =
        TaskExplainer.withMigrationDetails(
            withMigrations, List.of(migration("alpha", "gamma", 90_000, 37.4)), null);
    assertThat(merged.moves().getFirst().realisedGainSeconds()).isNull();
  }

  private static WhyView explainPending(PendingReason reason, Candidate... nodes) {
    String json = "{\"id\":\"alpha.1\",\"state\":\"waiting\",\"home\":\"alpha\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    return TaskExplainer.explain(
        job,
        Optional.of(reason),
        Optional.empty(),
        List.of(nodes),
        Optional.of(NodeName.of("alpha")));
  }

  private static PendingReason queued(int jobsAhead, long retryAtMillis) {
    return new PendingReason(
        PendingReasons.queued(jobsAhead, Map.of()), retryAtMillis, 0, 0, jobsAhead, Map.of(), null);
  }

  @ParameterizedTest
  @CsvSource({
    "HELD, held",
    "HOSTS_DIED, held",
    "FROM_BACKUP, held",
    "FROZEN, frozen",
    "RETRY_DELAY, resting",
    "BEGIN_TIME, begin",
    "DEPENDENCY, dependency",
    "ARRAY_LIMIT, at_once",
    "USER_LIMIT, user_limit",
    "QUEUED, queued"
  })
  void reasonValuesMatchReleasedVersions(Cause cause, String expectedReason) {
    PendingReason reason = new PendingReason(new Reason(cause, "text"), 0, 0, 0, 0, Map.of(), null);
    assertThat(explainPending(reason).reason()).isEqualTo(expectedReason);
  }

  @Test
  void distinguishesUnschedulableJobFromLackOfCapacity() {
    PendingReason queueHead = queued(0, 0);
    Candidate unsuitableNode = new Candidate("alpha", false, "there is no program 'gzip'", true);
    Candidate smallNode = new Candidate("beta", false, "cores: 9 wanted, 2 in all", true);
    Candidate fullNode = new Candidate("gamma", false, "its slot is taken", false);
    assertThat(explainPending(queueHead, unsuitableNode, smallNode))
        .returns("alpha.1: next in the queue; no node can run it", WhyView::summary)
        .returns(List.of(unsuitableNode), WhyView::nodes);
    PendingReason awaitingRetry = queued(0, 90_500);
    assertThat(explainPending(awaitingRetry, unsuitableNode, smallNode).summary())
        .endsWith("no node can run it; next attempt at 1970-01-01T00:01:30Z");
    assertThat(explainPending(queueHead, unsuitableNode, fullNode).summary())
        .as("the summary covers all nodes despite the node filter")
        .isEqualTo("alpha.1: next in the queue; no suitable node has free capacity");
  }

  @Test
  void reportsWhetherAnyNodeHasCapacity() {
    PendingReason queueHead = queued(0, 0);
    Candidate fullNode = new Candidate("alpha", false, "has no free slot: 2 of 2 are taken", false);
    Candidate freeNode = new Candidate("beta", true, "has room", false);
    assertThat(explainPending(queueHead, fullNode))
        .returns("alpha.1: next in the queue; no suitable node has free capacity", WhyView::summary)
        .returns(List.of(fullNode), WhyView::nodes);
    assertThat(explainPending(queueHead, fullNode, freeNode).summary())
        .isEqualTo("alpha.1: next in the queue; a node has free capacity");
    PendingReason thirdInQueue = queued(2, 0);
    assertThat(explainPending(thirdInQueue, fullNode).summary())
        .isEqualTo("alpha.1: 2 jobs ahead in the queue; no suitable node has free capacity");
    assertThat(explainPending(queueHead).summary()).endsWith("no suitable node has free capacity");
  }

  private static WhyView explainHome(String home, double pendingCount, Candidate... nodes) {
    String reason = nodes.length == 0 ? "held" : "queued";
    String id = home + ".7";
    WhyView firstJob =
        new WhyView(
            id, "waiting", id + " is " + reason, reason, List.of(nodes), null, null, null, null);
    return TaskExplainer.explainHomeQueue(
        firstJob, Map.of("waiting", pendingCount, "startable", 1.0));
  }

  private static WhyView explainQueue(List<String> unreachableHomes, WhyView... homes) {
    String report = "{\"host\":{\"node\":\"delta\"},\"slots\":2,\"mode\":\"open\"}";
    LoadReport idleReport = Json.parse(report.getBytes(StandardCharsets.UTF_8), LoadReport.class);
    return TaskExplainer.explainQueues(
        new Page<>(List.of(homes), null, unreachableHomes, null),
        List.of(idleReport),
        Optional.empty());
  }

  @Test
  void namesTheObstacleOnANodeThatTheJobMayUse() {
    Candidate excludedNode = new Candidate("alpha", false, "x", true, null, Cause.NODE_EXCLUDED);
    Candidate failingNode = new Candidate("beta", false, "y", true, null, Cause.NODE_FAILING);
    assertThat(explainHome("alpha", 1, excludedNode, failingNode).summary()).endsWith("(beta: y)");
  }

  @Test
  void explainsWhyQueueHeadDoesNotStart() {
    Candidate unsuitableNode = new Candidate("alpha", false, "gpu: 1 wanted, 0 in all", true);
    Candidate smallNode = new Candidate("beta", false, "memory: 9 MiB wanted, 2 MiB free", false);
    WhyView explanation =
        explainQueue(List.of(), explainHome("alpha", 3, unsuitableNode, smallNode));
    assertThat(explanation)
        .returns(
            "3 tasks pending on alpha: alpha.7 is queued (beta: memory: 9 MiB wanted, 2 MiB free)",
            WhyView::summary)
        .returns("queued", WhyView::reason)
        .returns(List.of(unsuitableNode, smallNode), WhyView::nodes);
    assertThat(explainQueue(List.of(), explainHome("alpha", 1, unsuitableNode)).summary())
        .isEqualTo("1 task pending on alpha: alpha.7 is queued (alpha: gpu: 1 wanted, 0 in all)");
    Candidate freeNode = new Candidate("gamma", true, "has room", false);
    assertThat(explainQueue(List.of(), explainHome("alpha", 1, unsuitableNode, freeNode)).summary())
        .isEqualTo("1 task pending on alpha: alpha.7 is queued");
  }

  @Test
  void summarizesEachHomeAndListsUnreachableHomes() {
    Candidate fullNode = new Candidate("alpha", false, "its slot is taken", false);
    WhyView explanation =
        explainQueue(
            List.of("gamma", "delta"), explainHome("alpha", 2, fullNode), explainHome("beta", 1));
    String alpha = "2 tasks pending on alpha: alpha.7 is queued (alpha: its slot is taken)";
    String beta = "1 task pending on beta: beta.7 is held";
    assertThat(explanation.summary()).isEqualTo(alpha + "; " + beta);
    assertThat(explanation.homes())
        .containsExactly(
            new OfHome("alpha", "alpha.7", "queued", alpha),
            new OfHome("beta", "beta.7", "held", beta));
    assertThat(explanation.incomplete()).containsExactly("delta", "gamma");
    assertThat(explanation.figures()).isEqualTo(Map.of("waiting", 3.0, "startable", 2.0));
    assertThat(explanation.nodes())
        .containsExactly(new Candidate("delta", true, "open, 0 of 2 slots in use", false));
  }

  @Test
  void reportsEmptyQueueOnlyForReachableHomes() {
    assertThat(explainQueue(List.of()))
        .returns("no pending tasks", WhyView::summary)
        .returns("empty", WhyView::reason);
    assertThat(explainQueue(List.of("gamma")).summary())
        .isEqualTo("no pending tasks on the reachable nodes");
  }

  @Test
  void promisesNoRecoveryTimeIfNoNodeCanConfirmLoss() {
    WhyView why =
        explainRunning(
            "beta", new HomeView.HostLossImpact("beta", false, true, false, 10, true, null));
    assertThat(why.summary()).contains("mosctl forget beta");
    assertThat(why.recoverySeconds()).isNull();
  }
}
