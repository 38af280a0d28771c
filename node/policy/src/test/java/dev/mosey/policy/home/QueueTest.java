package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.BooksSnapshot;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class QueueTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private List<Long> queueOrder(Map<String, Double> remoteUsage) {
    return home.machine().view().heads(100, remoteUsage, home.now()).stream()
        .map(head -> head.id().number())
        .toList();
  }

  private QueueHead head() {
    return home.machine().view().heads(1, Map.of(), home.now()).get(0);
  }

  private PendingReason pendingReason(long job, int position) {
    return home.machine()
        .view()
        .pendingReason(home.machine().books().job(job), position, Map.of(), home.now());
  }

  @Test
  void ordersByPriorityThenFairShareThenAge() {
    long lowPriorityJob = home.submit(JobFixtures.job().priority(60).spec());
    long annFirst = home.submit(JobFixtures.job().user("ann").spec());
    long bobJob = home.submit(JobFixtures.job().user("bob").spec());
    long annSecond = home.submit(JobFixtures.job().user("ann").spec());
    long urgentJob = home.submit(JobFixtures.job().priority(0).spec());
    assertThat(queueOrder(Map.of("ann", 5.0, "bob", 1.0)))
        .containsExactly(urgentJob, bobJob, annFirst, annSecond, lowPriorityJob);
    assertThat(queueOrder(Map.of("bob", 9.0)))
        .containsExactly(urgentJob, annFirst, annSecond, bobJob, lowPriorityJob);
  }

  @Test
  void moveToFrontMoveToBackAndRunNowReorderQueue() {
    long firstJob = home.submit(JobFixtures.job().spec());
    long secondJob = home.submit(JobFixtures.job().spec());
    long delayedJob =
        home.submit(JobFixtures.job().beginAt(home.now().epochMillis() + 1_000_000).spec());
    home.run(new BooksCommand.MoveToFront(secondJob));
    assertThat(queueOrder(Map.of())).containsExactly(secondJob, firstJob);
    home.run(new BooksCommand.MoveToBack(secondJob));
    assertThat(queueOrder(Map.of())).containsExactly(firstJob, secondJob);
    home.run(new BooksCommand.RunNow(delayedJob));
    assertThat(queueOrder(Map.of())).containsExactly(delayedJob, firstJob, secondJob);
    assertThat(head().priority()).isZero();
  }

  @Test
  void heldJobWaitsUntilReleased() {
    long job = home.submit(JobFixtures.job().spec());
    home.run(new BooksCommand.Hold(job));
    assertThat(queueOrder(Map.of())).isEmpty();
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    assertThat(pendingReason(job, 0).cause()).isEqualTo(Cause.HELD);
    home.run(new BooksCommand.Release(job));
    assertThat(queueOrder(Map.of())).containsExactly(job);
  }

  @Test
  void jobBecomesEligibleAtBeginTime() {
    long job = home.submit(JobFixtures.job().beginAt(home.now().epochMillis() + 10).spec());
    assertThat(queueOrder(Map.of())).isEmpty();
    assertThat(pendingReason(job, 0).cause()).isEqualTo(Cause.BEGIN_TIME);
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    home.advance(10);
    home.run(new BooksCommand.Tick());
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged());
    assertThat(queueOrder(Map.of())).containsExactly(job);
  }

  @Test
  void enforcesArrayConcurrencyLimit() {
    long job = home.submit(JobFixtures.job().array("1-10%3").spec());
    assertThat(head().count()).isEqualTo(3);
    Assignment allTasks = new Assignment(job, List.of(new Run(0, 9)), BETA);
    assertThat(home.run(new BooksCommand.Place(List.of(allTasks, allTasks))))
        .isEqualTo(
            new BooksReply.Placed(List.of(new Assignment(job, List.of(new Run(0, 2)), BETA))));
    assertThat(queueOrder(Map.of())).isEmpty();
    assertThat(pendingReason(job, 5).cause()).isEqualTo(Cause.ARRAY_LIMIT);
  }

  @Test
  void placesEachTaskOnlyOnce() {
    long job = home.submit(JobFixtures.job().array("1-4").spec());
    BooksReply reply =
        home.run(
            new BooksCommand.Place(
                List.of(
                    new Assignment(job, List.of(new Run(0, 2)), BETA),
                    new Assignment(job, List.of(new Run(1, 3)), GAMMA))));
    assertThat(reply)
        .isEqualTo(
            new BooksReply.Placed(
                List.of(
                    new Assignment(job, List.of(new Run(0, 2)), BETA),
                    new Assignment(job, List.of(new Run(3, 3)), GAMMA))));
  }

  @Test
  void placesOnlyOnAllowedNodes() {
    long job = home.submit(JobFixtures.job().onNodes(GAMMA.node()).spec());
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    assertThat(home.place(job, GAMMA, 0))
        .isEqualTo(new BooksReply.Placed(List.of(new Assignment(job, List.of(Run.of(0)), GAMMA))));
  }

  @Test
  void notifiesSchedulerWhenHostBackoffExpires() {
    long job = home.submit(JobFixtures.job().spec());
    home.place(job, BETA, 0);
    GuestState.Refused refusal = new GuestState.Refused(RefusalCode.NO_SPACE, "disk full");
    home.report(BETA, HomeMachineFixture.guest(job, 1, refusal));
    assertThat(head().excludedNodes()).containsExactly(BETA.node());
    home.advance(BooksLimits.DEFAULTS.retry().avoidNodeMillis());
    home.run(new BooksCommand.Tick());
    assertThat(head().excludedNodes()).isEmpty();
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged());
  }

  @Test
  void reportsQueuePosition() {
    home.submit(JobFixtures.job().spec());
    long second = home.submit(JobFixtures.job().spec());
    assertThat(pendingReason(second, 0))
        .isEqualTo(
            new PendingReason(PendingReasons.queued(1, Map.of()), 0, 0, 0, 1, Map.of(), null));
  }

  @Test
  void firstTaskPrefersEligibleOverHeldJobs() {
    assertThat(firstTask()).isEmpty();
    long heldJob = home.submit(JobFixtures.job().spec());
    home.run(new BooksCommand.Hold(heldJob));
    assertThat(firstTask()).contains(HomeMachineFixture.id(heldJob));
    long arrayJob = home.submit(JobFixtures.job().array("3-4").spec());
    home.submit(JobFixtures.job().spec());
    home.place(arrayJob, BETA, 0);
    assertThat(firstTask()).contains(new ProcessId(JobFixtures.HOME, arrayJob, 4));
  }

  private Optional<ProcessId> firstTask() {
    return home.machine().view().firstPendingTask(Map.of(), home.now());
  }

  @Test
  void rejectsIdempotencyKeyReusedForDifferentJob() {
    home.run(new BooksCommand.Submit("k", JobFixtures.job().spec(), false));
    BooksReply reply =
        home.run(new BooksCommand.Submit("k", JobFixtures.job().command("other").spec(), false));
    assertThat(reply)
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refusal -> assertThat(refusal.code()).isEqualTo("key-used"));
  }

  @Test
  void sameIdempotencyKeyReturnsSameJob() {
    BooksReply firstReply = home.run(new BooksCommand.Submit("k", JobFixtures.job().spec(), false));
    BooksReply secondReply =
        home.run(new BooksCommand.Submit("k", JobFixtures.job().spec(), false));
    JobId id = ((BooksReply.Accepted) firstReply).id();
    assertThat(secondReply).isEqualTo(new BooksReply.Accepted(id, true));
    home.restart();
    assertThat(home.run(new BooksCommand.Submit("k", JobFixtures.job().spec(), false)))
        .isEqualTo(new BooksReply.Accepted(id, true));
  }

  @Test
  void rejectsOversizedArrayAndCommand() {
    assertThat(
            home.run(
                new BooksCommand.Submit(null, JobFixtures.job().array("1-100001").spec(), false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class,
            refusal -> {
              assertThat(refusal.code()).isEqualTo("too-large");
              assertThat(refusal.hint()).isNotBlank();
            });
    String longArgument = "x".repeat(40_000);
    assertThat(
            home.run(
                new BooksCommand.Submit(
                    null, JobFixtures.job().command(longArgument).spec(), false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refusal -> assertThat(refusal.code()).isEqualTo("too-large"));
    assertThat(home.machine().books().jobs()).isEmpty();
  }

  @Test
  void rejectsHoldOfUnknownJob() {
    assertThat(home.run(new BooksCommand.Hold(7)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refusal -> assertThat(refusal.code()).isEqualTo("not-found"));
  }

  @Test
  void evictsOldestFinishedJobs() {
    for (int i = 0; i < Books.FINISHED_JOBS_MAX + 5; i++) {
      long job = home.submit(JobFixtures.job().spec());
      home.run(new BooksCommand.Cancel(job, null, "ann"));
    }
    assertThat(home.machine().books().jobs()).hasSize(Books.FINISHED_JOBS_MAX);
    assertThat(home.run(new BooksCommand.Retry(1, null, false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class,
            refusal -> {
              assertThat(refusal.code()).isEqualTo("ended");
              assertThat(refusal.message()).contains(Integer.toString(Books.FINISHED_JOBS_MAX));
            });
  }

  private void evictFinishedJobs() {
    for (int i = 0; i < Books.FINISHED_JOBS_MAX; i++) {
      home.run(new BooksCommand.Cancel(home.submit(JobFixtures.job().spec()), null, "ann"));
    }
  }

  @Test
  void keyOfEvictedJobAcceptsOnlyTheOriginalSubmission() {
    JobSpec spec = JobFixtures.job().spec();
    JobSpec updated = spec.toBuilder().name("updated").build();
    home.run(new BooksCommand.Submit("k", spec, false));
    home.run(new BooksCommand.Update(1, spec, updated, null, false));
    assertThat(home.machine().books().job(1).spec()).isEqualTo(updated);
    home.run(new BooksCommand.Cancel(1, null, "ann"));
    evictFinishedJobs();
    home.restart();
    assertThat(home.machine().books().job(1)).isNull();
    for (JobSpec other : List.of(updated, JobFixtures.job().command("other").spec())) {
      assertThat(home.run(new BooksCommand.Submit("k", other, false)))
          .isInstanceOfSatisfying(
              BooksReply.Refused.class,
              refusal -> assertThat(refusal.code()).isEqualTo("key-used"));
    }
    JobSpec repeated =
        spec.toBuilder()
            .number(7)
            .beginMillis(5)
            .options(new JobOptions(Map.of("time_zone", "UTC")))
            .build();
    assertThat(home.run(new BooksCommand.Submit("k", repeated, false)))
        .isEqualTo(new BooksReply.Accepted(new JobId(JobFixtures.HOME, 1), true));
  }

  @Test
  void snapshotKeepsDigestButOpensWithoutIt() {
    JobSpec spec = JobFixtures.job().spec();
    home.run(new BooksCommand.Submit("k", spec, false));
    home.run(new BooksCommand.Cancel(1, null, "ann"));
    evictFinishedJobs();
    JsonNode stored = Json.MAPPER.valueToTree(home.machine().books().snapshot());
    assertThat(restore(stored).isKeyOfOtherRequest("k", spec)).isFalse();
    assertThat(restore(stored).isKeyOfOtherRequest("k", JobFixtures.job().command("other").spec()))
        .isTrue();
    ((ObjectNode) stored.at("/keys/0")).remove("digest");
    assertThat(restore(stored).isKeyOfOtherRequest("k", spec)).isFalse();
  }

  private static Books restore(JsonNode snapshot) {
    return Books.restore(
        Json.parse(Json.bytes(snapshot), BooksSnapshot.class), BooksLimits.DEFAULTS);
  }

  @Test
  void recognizesLiveJobThatAnOlderVersionAccepted() {
    JobSpec older =
        JobFixtures.job().spec().toBuilder()
            .options(new JobOptions(Map.of("live", "if possible")))
            .build();
    home.run(new BooksCommand.Submit("k", older, false));
    JobSpec newer =
        older.toBuilder()
            .options(new JobOptions(Map.of("live", "if possible", "live_start", "plain")))
            .build();
    assertThat(home.run(new BooksCommand.Submit("k", newer, false)))
        .isEqualTo(new BooksReply.Accepted(new JobId(JobFixtures.HOME, 1), true));
  }

  private static HomeMachineFixture homeWithImmediateStarts(int urgentLimit, int perUserLimit) {
    return new HomeMachineFixture(
        BooksLimitsFixtures.with(
            Map.of("startNow", new BooksLimits.StartNow(urgentLimit, perUserLimit))));
  }

  private static JobFixtures jobOf(String user) {
    return JobFixtures.job().user(user);
  }

  private static List<Long> immediateJobs(HomeMachineFixture home) {
    return home.machine().view().heads(100, Map.of(), home.now()).stream()
        .filter(QueueHead::runsNow)
        .map(head -> head.id().number())
        .sorted()
        .toList();
  }

  @Test
  void immediateStartsAreDisabledByDefault() {
    HomeMachineFixture home = new HomeMachineFixture();
    home.submit(jobOf("ann").priority(0).spec());
    home.submit(jobOf("bob").spec());
    assertThat(immediateJobs(home)).isEmpty();
    assertThat(home.journal()).noneMatch(BooksEvent.Ordered.class::isInstance);
  }

  @Test
  void startsJobsImmediatelyUpToPerUserLimit() {
    HomeMachineFixture home = homeWithImmediateStarts(0, 2);
    long first = home.submit(jobOf("ann").spec());
    long second = home.submit(jobOf("ann").spec());
    long third = home.submit(jobOf("ann").spec());
    home.submit(jobOf("ann").priority(0).spec());
    long bobJob = home.submit(jobOf("bob").spec());
    assertThat(immediateJobs(home)).containsExactly(first, second, bobJob);

    home.place(first, BETA, 0);
    assertThat(home.orders(BETA))
        .singleElement()
        .isInstanceOfSatisfying(Order.Start.class, start -> assertThat(start.now()).isTrue());
    home.place(second, BETA, 0);
    assertThat(immediateJobs(home)).as("two of ann's jobs are running").containsExactly(bobJob);
    home.run(new BooksCommand.Prioritise(third, 0));
    home.restart();
    assertThat(immediateJobs(home)).as("unchanged after a restart").containsExactly(bobJob);

    home.report(BETA, guest(first, 1, exited(0)), guest(second, 1, running()));
    assertThat(immediateJobs(home)).containsExactly(third, bobJob);
  }

  @Test
  void normallyPlacedTasksCountTowardImmediateStartLimit() {
    HomeMachineFixture home = homeWithImmediateStarts(0, 2);
    long arrayJob = home.submit(jobOf("ann").array("1-3").spec());
    assertThat(immediateJobs(home)).as("three tasks exceed the limit of two").isEmpty();
    home.place(arrayJob, BETA, 0);
    long nextJob = home.submit(jobOf("ann").spec());
    assertThat(immediateJobs(home))
        .as("the array does not block the next job")
        .containsExactly(nextJob);
    home.submit(jobOf("ann").spec());
    assertThat(immediateJobs(home)).containsExactly(nextJob);
  }

  @Test
  void arrayCountsByConcurrencyLimit() {
    HomeMachineFixture home = homeWithImmediateStarts(0, 2);
    long arrayJob = home.submit(jobOf("ann").array("1-9%2").spec());
    home.submit(jobOf("ann").spec());
    assertThat(immediateJobs(home)).containsExactly(arrayJob);
  }

  @Test
  void urgentStartLimitAddsToPerUserLimit() {
    HomeMachineFixture home = homeWithImmediateStarts(1, 0);
    home.submit(jobOf("ann").spec());
    long urgentJob = home.submit(jobOf("ann").priority(0).spec());
    home.submit(jobOf("bob").priority(0).spec());
    assertThat(immediateJobs(home)).containsExactly(urgentJob);

    HomeMachineFixture homeWithBothLimits = homeWithImmediateStarts(1, 1);
    long annJob = homeWithBothLimits.submit(jobOf("ann").priority(0).spec());
    long extraUrgentJob = homeWithBothLimits.submit(jobOf("ann").priority(0).spec());
    homeWithBothLimits.submit(jobOf("ann").priority(0).spec());
    long bobJob = homeWithBothLimits.submit(jobOf("bob").priority(0).spec());
    homeWithBothLimits.submit(jobOf("bob").priority(0).spec());
    assertThat(immediateJobs(homeWithBothLimits)).containsExactly(annJob, extraUrgentJob, bobJob);
  }

  @Test
  void heldJobKeepsImmediateStartSlot() {
    HomeMachineFixture home = homeWithImmediateStarts(0, 1);
    long first = home.submit(jobOf("ann").spec());
    home.submit(jobOf("ann").spec());
    home.run(new BooksCommand.Hold(first));
    assertThat(immediateJobs(home)).isEmpty();
    home.run(new BooksCommand.Release(first));
    assertThat(immediateJobs(home)).containsExactly(first);
  }
}
