package dev.mosey.policy.home.books;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.BooksLimitsFixtures;
import dev.mosey.policy.home.HomeMachineFixture;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.books.UserLimits.Limit;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.UserLoad;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Tests the per-user limits on running tasks, pending tasks, cores and memory. */
class UserLimitsTest {
  private static final int MB_PER_GB = 1024;

  private static HomeMachineFixture createHome(
      Limit defaultLimit, Map<String, Limit> overrides, int urgentStartLimit) {
    return new HomeMachineFixture(
        BooksLimitsFixtures.with(
            Map.of(
                "startNow",
                new BooksLimits.StartNow(urgentStartLimit, 0),
                "users",
                new UserLimits(defaultLimit, overrides, /* coresPerGpu= */ 15))));
  }

  private static HomeMachineFixture createHome(Limit defaultLimit) {
    return createHome(defaultLimit, Map.of(), 0);
  }

  private static long submit(HomeMachineFixture home, String user, double cores, double memoryMb) {
    Resources resources = Resources.of(cores, memoryMb);
    return home.submit(JobFixtures.job().user(user).resources(resources).spec());
  }

  private static List<String> startableTasks(HomeMachineFixture home) {
    return home.machine().view().heads(100, Map.of(), home.now()).stream()
        .map(head -> head.spec().user() + " " + head.count())
        .toList();
  }

  private static PendingReason pendingReason(HomeMachineFixture home, long job) {
    return home.machine()
        .view()
        .pendingReason(home.machine().books().job(job), 0, Map.of(), home.now());
  }

  private static BooksReply.Refused submitExpectingRefusal(
      HomeMachineFixture home, JobFixtures job) {
    return (BooksReply.Refused) home.run(new BooksCommand.Submit(null, job.spec(), false));
  }

  @Test
  void jobAboveLimitWaitsWithoutBlockingOtherUsers() {
    HomeMachineFixture home = createHome(new Limit(0, 0, 4, 0));
    long first = submit(home, "ann", 4, 0);
    long second = submit(home, "ann", 1, 0);
    submit(home, "bob", 1, 0);
    home.place(first, BETA, 0);
    assertThat(startableTasks(home)).containsExactly("bob 1");
    assertThat(((BooksReply.Placed) home.place(second, BETA, 0)).assignments()).isEmpty();
    assertThat(pendingReason(home, second).cause()).isEqualTo(Cause.USER_LIMIT);
    assertThat(pendingReason(home, second).reason().text())
        .isEqualTo("user limit reached: ann has 4 cores (the limit is 4)");
    home.report(BETA, guest(first, 1, exited(0)));
    assertThat(startableTasks(home)).contains("ann 1");
    assertThat(pendingReason(home, second).cause()).isEqualTo(Cause.QUEUED);
  }

  @Test
  void startsArrayTasksUpToLimit() {
    HomeMachineFixture home = createHome(new Limit(3, 0, 0, 0));
    long job = home.submit(JobFixtures.job().array("1-9").spec());
    assertThat(startableTasks(home)).containsExactly("ann 3");
    Assignment allTasks = new Assignment(job, List.of(new Run(0, 8)), BETA);
    home.run(new BooksCommand.Place(List.of(allTasks)));
    assertThat(home.machine().books().job(job).placedCount()).isEqualTo(3);
    assertThat(
            home.machine()
                .view()
                .pendingReason(home.machine().books().job(job), 8, Map.of(), home.now()))
        .extracting(pendingReason -> pendingReason.reason().text())
        .isEqualTo("user limit reached: ann has 3 running tasks (the limit is 3)");
  }

  @Test
  void memoryLimitCountsRequestedMemory() {
    HomeMachineFixture home = createHome(new Limit(0, 0, 0, 4 * MB_PER_GB));
    home.place(submit(home, "ann", 1, 3 * MB_PER_GB), BETA, 0);
    long largeJob = submit(home, "ann", 1, 2 * MB_PER_GB);
    submit(home, "ann", 1, 0);
    assertThat(startableTasks(home))
        .as("a job without a memory request is unaffected")
        .containsExactly("ann 1");
    assertThat(pendingReason(home, largeJob).reason().text())
        .isEqualTo(
            "the task would exceed a user limit: ann has 3 GB of memory (the limit is 4 GB)");
  }

  @Test
  void countsTasksOfOtherHomes() {
    HomeMachineFixture home = createHome(new Limit(0, 5, 4, 0));
    submit(home, "ann", 2, 0);
    home.machine().links().setRemoteUserLoads(Map.of("ann", new UserLoad(3, 4, 3, 0)));
    assertThat(startableTasks(home)).isEmpty();
    assertThat(submitExpectingRefusal(home, JobFixtures.job()).message())
        .startsWith("ann has 5 pending tasks");
    home.machine().links().setRemoteUserLoads(Map.of("ann", new UserLoad(5, 0, 5, 0)));
    assertThat(pendingReason(home, 1).reason().text())
        .isEqualTo("user limit reached: ann has 5 cores (the limit is 4)");
    home.machine().links().setRemoteUserLoads(Map.of("ann", new UserLoad(2, 0, 2, 0)));
    assertThat(startableTasks(home)).containsExactly("ann 1");
  }

  @Test
  void rejectsSubmitAboveLimitWithDetails() {
    HomeMachineFixture home = createHome(new Limit(0, 3, 4, 2 * MB_PER_GB));
    submit(home, "ann", 1, 0);
    submit(home, "ann", 1, 0);
    BooksReply.Refused refusal = submitExpectingRefusal(home, JobFixtures.job().array("1-2"));
    assertThat(refusal.code()).isEqualTo("user-limit");
    assertThat(refusal.message())
        .isEqualTo("ann has 2 pending tasks; 2 more would exceed the user limit of 3");
    assertThat(
            submitExpectingRefusal(home, JobFixtures.job().resources(Resources.of(8, 0))).message())
        .isEqualTo("each task requests 8 cores, but the limit for ann is 4");
    assertThat(
            submitExpectingRefusal(
                    home, JobFixtures.job().resources(Resources.of(1, 3 * MB_PER_GB)))
                .message())
        .isEqualTo("each task requests 3 GB of memory, but the limit for ann is 2 GB");
    submit(home, "bob", 4, 0);
  }

  @Test
  void perUserOverrideReplacesDefaultLimit() {
    HomeMachineFixture home = createHome(new Limit(1, 0, 0, 0), Map.of("bob", Limit.NONE), 0);
    home.place(submit(home, "ann", 1, 0), BETA, 0);
    home.place(submit(home, "bob", 1, 0), BETA, 0);
    assertThat(pendingReason(home, submit(home, "ann", 1, 0)).reason().text())
        .isEqualTo("user limit reached: ann has 1 running task (the limit is 1)");
    submit(home, "bob", 1, 0);
    assertThat(startableTasks(home)).containsExactly("bob 1");
  }

  @Test
  void urgentJobAboveLimitDoesNotUseImmediateStart() {
    HomeMachineFixture home = createHome(new Limit(1, 0, 0, 0), Map.of(), 1);
    home.place(home.submit(JobFixtures.job().priority(50).spec()), BETA, 0);
    long blockedJob = home.submit(JobFixtures.job().priority(0).spec());
    long immediateJob = home.submit(JobFixtures.job().priority(0).user("bob").spec());
    assertThat(home.machine().books().job(blockedJob).runsNow()).isFalse();
    assertThat(home.machine().books().job(immediateJob).runsNow()).isTrue();
    assertThat(startableTasks(home)).containsExactly("bob 1");
  }

  @Property(seed = "1", tries = 200)
  void neverExceedsLimitsOnSingleHome(@ForAll long seed) {
    Random random = new Random(seed);
    HomeMachineFixture home = createHome(new Limit(4, 0, 5, 6 * MB_PER_GB), Map.of(), 2);
    for (int step = 0; step < 60; step++) {
      List<Job> jobs = List.copyOf(home.machine().books().jobs());
      Job job = jobs.isEmpty() ? null : jobs.get(random.nextInt(jobs.size()));
      int choice = random.nextInt(10);
      if (job == null || choice < 3) {
        home.submit(
            JobFixtures.job()
                .user(random.nextBoolean() ? "ann" : "bob")
                .priority(random.nextInt(2))
                .array("1-" + (1 + random.nextInt(5)))
                .resources(Resources.of(0.5 + random.nextInt(3), random.nextInt(4) * MB_PER_GB))
                .spec());
      } else if (choice < 7) {
        Assignment allTasks = new Assignment(job.number(), List.of(job.allTasks()), BETA);
        home.run(new BooksCommand.Place(List.of(allTasks, allTasks)));
      } else if (choice < 9) {
        home.run(new BooksCommand.Cancel(job.number(), null, null));
      } else {
        home.restart();
      }
      assertWithinLimits(home, "ann");
      assertWithinLimits(home, "bob");
    }
  }

  private static void assertWithinLimits(HomeMachineFixture home, String user) {
    UserLoad load = UserLoad.NONE;
    for (Job job : home.machine().books().jobs()) {
      if (job.spec().user().equals(user)) {
        Resources taskResources = job.spec().resources();
        int tasks = (int) job.taskStates().stream().filter(TaskState::isPlaced).count();
        load =
            load.plus(
                new UserLoad(
                    tasks, 0, tasks * taskResources.cores(), tasks * taskResources.memoryMb()));
      }
    }
    assertThat(load.running()).isLessThanOrEqualTo(4);
    assertThat(load.cores()).isLessThanOrEqualTo(5);
    assertThat(load.memoryMb()).isLessThanOrEqualTo(6 * MB_PER_GB);
  }

  @Test
  void timeIsDefaultAndBoundOfSubmissionsAndExtensions() {
    HomeMachineFixture home = createHome(new Limit(0, 0, 0, 0, 60_000, 0));
    long job = submit(home, "ann", 1, 0);
    JobSpec spec = home.machine().books().job(job).spec();
    assertThat(spec.timeLimitMillis()).isEqualTo(60_000);
    home.place(job, JobFixtures.BETA, 0);
    JobSpec longer = spec.toBuilder().timeLimitMillis(60_001).build();
    JobSpec unlimited = spec.toBuilder().timeLimitMillis(0).build();
    assertThat(
            List.of(
                new BooksCommand.Submit(null, longer, false),
                new BooksCommand.Update(job, spec, longer, null, false),
                new BooksCommand.Update(job, spec, unlimited, null, false)))
        .map(command -> ((BooksReply.Refused) home.run(command)).code())
        .containsOnly("user-limit");
  }

  private static JobFixtures gpuJob(double gpus) {
    return JobFixtures.job()
        .user("ann")
        .resources(Resources.of(Map.of(Resources.CORES, 1.0, Resources.GPU, gpus)));
  }

  @Test
  void gpuLimitCountsAllHomesAndBlocksOnlyGpuJobs() {
    HomeMachineFixture home = createHome(new Limit(0, 0, 0, 0, 0, /* gpus= */ 2));
    assertThat(submitExpectingRefusal(home, gpuJob(3)).toString()).contains("3 GPUs");
    home.place(home.submit(gpuJob(1).spec()), BETA, 0);
    long pending = home.submit(gpuJob(1).spec());
    submit(home, "ann", 1, 0);
    assertThat(startableTasks(home)).hasSize(2);
    home.machine().links().setRemoteUserLoads(Map.of("ann", new UserLoad(1, 0, 1, 0, 0.5)));
    assertThat(startableTasks(home)).hasSize(1);
    assertThat(pendingReason(home, pending).toString()).contains("1.5 GPUs");
  }

  @Test
  void fairShareChargesForGpusButListsCores() {
    HomeMachineFixture home = createHome(Limit.NONE);
    home.place(home.submit(gpuJob(1).spec()), BETA, 0);
    home.place(submit(home, "bob", 4, 0), BETA, 0);
    submit(home, "ann", 1, 0);
    submit(home, "bob", 1, 0);
    assertThat(startableTasks(home)).containsExactly("bob 1", "ann 1");
    assertThat(home.machine().view().shares(home.now()))
        .extracting(ShareView::running)
        .containsExactly(1.0, 4.0);
  }

  @Test
  void retryRespectsLimitOfPendingTasks() {
    Limit limit = Json.MAPPER.convertValue(Map.of("waiting", 1), Limit.class);
    assertRetryNeedsFreePlace(createHome(limit), "user-limit");
  }

  @Test
  void retryRespectsLimitOfUnfinishedJobs() {
    assertRetryNeedsFreePlace(
        new HomeMachineFixture(BooksLimitsFixtures.with(Map.of("jobsMax", 1))), "too-many");
  }

  private static void assertRetryNeedsFreePlace(HomeMachineFixture home, String code) {
    long first = submit(home, "ann", 1, 0);
    home.run(new BooksCommand.Cancel(first, null, "ann"));
    long second = submit(home, "ann", 1, 0);
    assertThat(home.run(new BooksCommand.Retry(first, null, false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refusal -> assertThat(refusal.code()).isEqualTo(code));
    home.run(new BooksCommand.Cancel(second, null, "ann"));
    assertThat(home.run(new BooksCommand.Retry(first, null, false)))
        .isInstanceOf(BooksReply.Done.class);
  }
}
