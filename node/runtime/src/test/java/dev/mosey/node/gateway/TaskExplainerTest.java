package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.HomeView;
import dev.mosey.policy.home.PendingReason;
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
  private static WhyView why(String host, HomeView.Loss loss) {
    String json =
        "{\"id\":\"alpha.1\",\"state\":\"running\",\"home\":\"alpha\",\"host\":\"" + host + "\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    return TaskExplainer.of(job, Optional.empty(), Optional.of(loss), List.of(), Optional.empty());
  }

  @Test
  void aProcessAtItsOwnHomeBeginsAgainWhenItsHomeIsBack() {
    assertThat(why("alpha", new HomeView.Loss(true, true, false, 0)))
        .returns(
            "alpha.1 is running on alpha; if alpha fails, the task restarts when alpha is back"
                + " (a task on its home node has no lease)",
            WhyView::summary)
        .returns(null, WhyView::recoverySeconds);
    assertThat(why("alpha", new HomeView.Loss(true, true, true, 0)).summary())
        .contains("the task resumes from its checkpoint when alpha is back");
  }

  @Test
  void aGuestSaysWithinWhatTimeItIsRecoveredOrLost() {
    assertThat(why("beta", new HomeView.Loss(false, true, false, 10.4)))
        .returns(
            "alpha.1 is running on beta; if its host fails, the task restarts within 10 s",
            WhyView::summary)
        .returns(10.4, WhyView::recoverySeconds);
    assertThat(why("beta", new HomeView.Loss(false, false, false, 10)))
        .returns(
            "alpha.1 is running on beta; if its host fails, the task is marked as lost within 10 s",
            WhyView::summary)
        .returns(null, WhyView::recoverySeconds);
  }

  @Test
  void anUnreachableHostIsNotDescribedAsHealthy() {
    String json = "{\"id\":\"alpha.5\",\"host\":\"beta\",\"state\":\"unknown\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    Optional<HomeView.Loss> loss = Optional.of(new HomeView.Loss(false, true, false, 10));
    assertThat(TaskExplainer.of(job, Optional.empty(), loss, List.of(), Optional.empty()).summary())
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
  void describesEachStateWithAVerb(String fields, String expected) {
    String json = "{\"id\":\"alpha.5\",\"host\":\"beta\"," + fields + "}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    WhyView why =
        TaskExplainer.of(job, Optional.empty(), Optional.empty(), List.of(), Optional.empty());
    assertThat(why.summary()).isEqualTo("alpha.5 " + expected);
  }

  private static MoveView line(String from, String to, long at, Double realised) {
    return new MoveView(
        "alpha.1",
        from,
        to,
        Instant.ofEpochMilli(at),
        0.018,
        "balance",
        41.2,
        realised,
        "moved",
        Map.of());
  }

  @Test
  void ofAMoveItSaysWhatWasPredictedAndWhatWasRealised() {
    WhyView why = why("gamma", new HomeView.Loss(false, true, true, 10));
    WhyView moved =
        new WhyView(
            why.id(),
            why.state(),
            why.summary(),
            why.reason(),
            null,
            List.of(line("alpha", "beta", 1_000, null), line("alpha", "gamma", 60_000, null)),
            null,
            null,
            null);
    WhyView.Stays stays =
        new WhyView.Stays(
            "gain_too_small",
            "the expected gain is too small for the cost of a migration",
            "beta",
            Map.of());
    WhyView whole = TaskExplainer.with(moved, List.of(line("alpha", "gamma", 60_300, 37.4)), stays);
    assertThat(whole.summary())
        .endsWith(
            "; migrated from alpha to gamma: predicted gain 41 s, actual gain 37 s, paused 18 ms;"
                + " not migrating: the expected gain is too small for the cost of a migration");
    assertThat(whole.moves()).extracting(MoveView::realisedGainSeconds).containsExactly(null, 37.4);
    assertThat(whole.stays()).isEqualTo(stays);
  }

  @Test
  void aLineOfAnotherTimeIsAnotherMove() {
    WhyView why = why("gamma", new HomeView.Loss(false, true, true, 10));
    WhyView moved =
        new WhyView(
            why.id(),
            why.state(),
            why.summary(),
            why.reason(),
            null,
            List.of(line("alpha", "gamma", 60_000, null)),
            null,
            null,
            null);
    WhyView whole = TaskExplainer.with(moved, List.of(line("alpha", "gamma", 90_000, 37.4)), null);
    assertThat(whole.moves().getFirst().realisedGainSeconds()).isNull();
  }

  private static WhyView waits(PendingReason why, Candidate... nodes) {
    String json = "{\"id\":\"alpha.1\",\"state\":\"waiting\",\"home\":\"alpha\"}";
    JobView job = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    return TaskExplainer.of(
        job, Optional.of(why), Optional.empty(), List.of(nodes), Optional.of(NodeName.of("alpha")));
  }

  private static PendingReason queued(int ahead, long retryAtMillis) {
    return new PendingReason(
        PendingReasons.queued(ahead, Map.of()), retryAtMillis, 0, 0, ahead, Map.of(), null);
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
  void reasonKeepsTheWordsOfReleasedVersions(Cause cause, String word) {
    PendingReason why = new PendingReason(new Reason(cause, "text"), 0, 0, 0, 0, Map.of(), null);
    assertThat(waits(why).reason()).isEqualTo(word);
  }

  @Test
  void whatEveryNodeRefusesForGoodDoesNotWaitForRoom() {
    PendingReason next = queued(0, 0);
    Candidate lacks = new Candidate("alpha", false, "there is no program 'gzip'", true);
    Candidate small = new Candidate("beta", false, "cores: 9 wanted, 2 in all", true);
    Candidate full = new Candidate("gamma", false, "its slot is taken", false);
    assertThat(waits(next, lacks, small))
        .returns("alpha.1: next in the queue; no node can run it", WhyView::summary)
        .returns(List.of(lacks), WhyView::nodes);
    PendingReason refused = queued(0, 90_500);
    assertThat(waits(refused, lacks, small).summary())
        .endsWith("no node can run it; next attempt at 1970-01-01T00:01:30Z");
    assertThat(waits(next, lacks, full).summary())
        .as("the summary covers all nodes despite the node filter")
        .isEqualTo("alpha.1: next in the queue; no suitable node has free capacity");
  }

  @Test
  void whatWaitsForRoomSaysWhetherThereIsAny() {
    PendingReason next = queued(0, 0);
    Candidate full = new Candidate("alpha", false, "has no free slot: 2 of 2 are taken", false);
    Candidate free = new Candidate("beta", true, "has room", false);
    assertThat(waits(next, full))
        .returns("alpha.1: next in the queue; no suitable node has free capacity", WhyView::summary)
        .returns(List.of(full), WhyView::nodes);
    assertThat(waits(next, full, free).summary())
        .isEqualTo("alpha.1: next in the queue; a node has free capacity");
    PendingReason third = queued(2, 0);
    assertThat(waits(third, full).summary())
        .isEqualTo("alpha.1: 2 jobs ahead in the queue; no suitable node has free capacity");
    assertThat(waits(next).summary()).endsWith("no suitable node has free capacity");
  }

  private static WhyView atHome(String home, double waiting, Candidate... nodes) {
    String reason = nodes.length == 0 ? "held" : "queued";
    String id = home + ".7";
    WhyView first =
        new WhyView(
            id, "waiting", id + " is " + reason, reason, List.of(nodes), null, null, null, null);
    return TaskExplainer.ofHome(first, Map.of("waiting", waiting, "startable", 1.0));
  }

  private static WhyView queue(List<String> missing, WhyView... homes) {
    String report = "{\"host\":{\"node\":\"delta\"},\"slots\":2,\"mode\":\"open\"}";
    LoadReport idle = Json.parse(report.getBytes(StandardCharsets.UTF_8), LoadReport.class);
    return TaskExplainer.queue(
        new Page<>(List.of(homes), null, missing, null), List.of(idle), Optional.empty());
  }

  @Test
  void theQueueSaysWhyItsFirstJobDoesNotStart() {
    Candidate lacks = new Candidate("alpha", false, "gpu: 1 wanted, 0 in all", true);
    Candidate small = new Candidate("beta", false, "memory: 9 MiB wanted, 2 MiB free", false);
    WhyView why = queue(List.of(), atHome("alpha", 3, lacks, small));
    assertThat(why)
        .returns(
            "3 tasks pending on alpha: alpha.7 is queued (beta: memory: 9 MiB wanted, 2 MiB free)",
            WhyView::summary)
        .returns("queued", WhyView::reason)
        .returns(List.of(lacks, small), WhyView::nodes);
    assertThat(queue(List.of(), atHome("alpha", 1, lacks)).summary())
        .isEqualTo("1 task pending on alpha: alpha.7 is queued (alpha: gpu: 1 wanted, 0 in all)");
    Candidate free = new Candidate("gamma", true, "has room", false);
    assertThat(queue(List.of(), atHome("alpha", 1, lacks, free)).summary())
        .isEqualTo("1 task pending on alpha: alpha.7 is queued");
  }

  @Test
  void theQueuesOfAllHomesHaveALineEachAndWhoIsSilentIsNamed() {
    Candidate full = new Candidate("alpha", false, "its slot is taken", false);
    WhyView why = queue(List.of("gamma", "delta"), atHome("alpha", 2, full), atHome("beta", 1));
    String alpha = "2 tasks pending on alpha: alpha.7 is queued (alpha: its slot is taken)";
    String beta = "1 task pending on beta: beta.7 is held";
    assertThat(why.summary()).isEqualTo(alpha + "; " + beta);
    assertThat(why.homes())
        .containsExactly(
            new OfHome("alpha", "alpha.7", "queued", alpha),
            new OfHome("beta", "beta.7", "held", beta));
    assertThat(why.incomplete()).containsExactly("delta", "gamma");
    assertThat(why.figures()).isEqualTo(Map.of("waiting", 3.0, "startable", 2.0));
    assertThat(why.nodes())
        .containsExactly(new Candidate("delta", true, "open, 0 of 2 slots in use", false));
  }

  @Test
  void anEmptyQueueIsOnlySaidOfTheHomesThatAnswer() {
    assertThat(queue(List.of()))
        .returns("no pending tasks", WhyView::summary)
        .returns("empty", WhyView::reason);
    assertThat(queue(List.of("gamma")).summary())
        .isEqualTo("no pending tasks on the reachable nodes");
  }
}
