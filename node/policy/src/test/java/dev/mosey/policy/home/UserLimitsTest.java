package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.UserLimits.Limit;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Tests the per-user limits on running tasks, pending tasks, cores and memory. */
class UserLimitsTest {
  private static final int GB = 1024;

  private static HomeMachineFixture home(Limit eachUser, Map<String, Limit> users, int startNow) {
    return new HomeMachineFixture(
        LimitsForTests.with(
            Map.of(
                "startNow",
                new BooksLimits.StartNow(startNow, 0),
                "users",
                new UserLimits(eachUser, users))));
  }

  private static HomeMachineFixture home(Limit eachUser) {
    return home(eachUser, Map.of(), 0);
  }

  private static long submit(HomeMachineFixture home, String user, double cores, double memoryMb) {
    Resources resources = Resources.of(cores, memoryMb);
    return home.submit(HomeSamples.job().user(user).resources(resources).spec());
  }

  private static List<String> next(HomeMachineFixture home) {
    return home.machine.view().heads(100, Map.of(), home.now()).stream()
        .map(head -> head.spec().user() + " " + head.count())
        .toList();
  }

  private static PendingReason why(HomeMachineFixture home, long job) {
    return home.machine.view().why(home.machine.books().job(job), 0, Map.of(), home.now());
  }

  private static BooksReply.Refused refused(HomeMachineFixture home, HomeSamples job) {
    return (BooksReply.Refused) home.run(new BooksCommand.Submit(null, job.spec(), false));
  }

  @Test
  void whatIsAboveItWaitsAndOthersGoOn() {
    HomeMachineFixture home = home(new Limit(0, 0, 4, 0));
    long first = submit(home, "ann", 4, 0);
    long second = submit(home, "ann", 1, 0);
    submit(home, "bob", 1, 0);
    home.place(first, BETA, 0);
    assertThat(next(home)).containsExactly("bob 1");
    assertThat(((BooksReply.Placed) home.place(second, BETA, 0)).taken()).isEmpty();
    assertThat(why(home, second).cause()).isEqualTo(Cause.USER_LIMIT);
    assertThat(why(home, second).reason().text())
        .isEqualTo("user limit reached: ann has 4 cores (the limit is 4)");
    home.report(BETA, guest(first, 1, ended(0)));
    assertThat(next(home)).contains("ann 1");
    assertThat(why(home, second).cause()).isEqualTo(Cause.QUEUED);
  }

  @Test
  void anArrayStartsWithAsManyTasksAsFit() {
    HomeMachineFixture home = home(new Limit(3, 0, 0, 0));
    long job = home.submit(HomeSamples.job().array("1-9").spec());
    assertThat(next(home)).containsExactly("ann 3");
    Assignment all = new Assignment(job, List.of(new Run(0, 8)), BETA);
    home.run(new BooksCommand.Place(List.of(all)));
    assertThat(home.machine.books().job(job).placedCount()).isEqualTo(3);
    assertThat(home.machine.view().why(home.machine.books().job(job), 8, Map.of(), home.now()))
        .extracting(why -> why.reason().text())
        .isEqualTo("user limit reached: ann has 3 running tasks (the limit is 3)");
  }

  @Test
  void memoryCountsAsItWasAskedFor() {
    HomeMachineFixture home = home(new Limit(0, 0, 0, 4 * GB));
    home.place(submit(home, "ann", 1, 3 * GB), BETA, 0);
    long large = submit(home, "ann", 1, 2 * GB);
    submit(home, "ann", 1, 0);
    assertThat(next(home))
        .as("a job without a memory request is unaffected")
        .containsExactly("ann 1");
    assertThat(why(home, large).reason().text())
        .isEqualTo(
            "the task would exceed a user limit: ann has 3 GB of memory (the limit is 4 GB)");
  }

  @Test
  void whatRunsAtOtherHomesCounts() {
    HomeMachineFixture home = home(new Limit(0, 5, 4, 0));
    submit(home, "ann", 2, 0);
    home.machine.links().usersElsewhere(Map.of("ann", new UserLoad(3, 4, 3, 0)));
    assertThat(next(home)).isEmpty();
    assertThat(refused(home, HomeSamples.job()).message()).startsWith("ann has 5 pending tasks");
    home.machine.links().usersElsewhere(Map.of("ann", new UserLoad(5, 0, 5, 0)));
    assertThat(why(home, 1).reason().text())
        .isEqualTo("user limit reached: ann has 5 cores (the limit is 4)");
    home.machine.links().usersElsewhere(Map.of("ann", new UserLoad(2, 0, 2, 0)));
    assertThat(next(home)).containsExactly("ann 1");
  }

  @Test
  void aSubmitAboveItIsRefusedWithWhatIsThere() {
    HomeMachineFixture home = home(new Limit(0, 3, 4, 2 * GB));
    submit(home, "ann", 1, 0);
    submit(home, "ann", 1, 0);
    BooksReply.Refused many = refused(home, HomeSamples.job().array("1-2"));
    assertThat(many.code()).isEqualTo("user-limit");
    assertThat(many.message())
        .isEqualTo("ann has 2 pending tasks; 2 more would exceed the user limit of 3");
    assertThat(refused(home, HomeSamples.job().resources(Resources.of(8, 0))).message())
        .isEqualTo("each task requests 8 cores, but the limit for ann is 4");
    assertThat(refused(home, HomeSamples.job().resources(Resources.of(1, 3 * GB))).message())
        .isEqualTo("each task requests 3 GB of memory, but the limit for ann is 2 GB");
    submit(home, "bob", 4, 0);
  }

  @Test
  void singleUsersHaveLimitsOfTheirOwn() {
    HomeMachineFixture home = home(new Limit(1, 0, 0, 0), Map.of("bob", Limit.NONE), 0);
    home.place(submit(home, "ann", 1, 0), BETA, 0);
    home.place(submit(home, "bob", 1, 0), BETA, 0);
    assertThat(why(home, submit(home, "ann", 1, 0)).reason().text())
        .isEqualTo("user limit reached: ann has 1 running task (the limit is 1)");
    submit(home, "bob", 1, 0);
    assertThat(next(home)).containsExactly("bob 1");
  }

  @Test
  void urgentTasksRespectItAndTakeNobodysPlace() {
    HomeMachineFixture home = home(new Limit(1, 0, 0, 0), Map.of(), 1);
    home.place(home.submit(HomeSamples.job().priority(50).spec()), BETA, 0);
    long waits = home.submit(HomeSamples.job().priority(0).spec());
    long starts = home.submit(HomeSamples.job().priority(0).user("bob").spec());
    assertThat(home.machine.books().job(waits).runsNow()).isFalse();
    assertThat(home.machine.books().job(starts).runsNow()).isTrue();
    assertThat(next(home)).containsExactly("bob 1");
  }

  @Property(seed = "1", tries = 200)
  void nobodyIsEverAboveItAtOneHome(@ForAll long seed) {
    Random random = new Random(seed);
    HomeMachineFixture home = home(new Limit(4, 0, 5, 6 * GB), Map.of(), 2);
    for (int step = 0; step < 60; step++) {
      List<Job> jobs = List.copyOf(home.machine.books().jobs());
      Job job = jobs.isEmpty() ? null : jobs.get(random.nextInt(jobs.size()));
      int what = random.nextInt(10);
      if (job == null || what < 3) {
        home.submit(
            HomeSamples.job()
                .user(random.nextBoolean() ? "ann" : "bob")
                .priority(random.nextInt(2))
                .array("1-" + (1 + random.nextInt(5)))
                .resources(Resources.of(0.5 + random.nextInt(3), random.nextInt(4) * GB))
                .spec());
      } else if (what < 7) {
        Assignment all = new Assignment(job.number(), List.of(job.whole()), BETA);
        home.run(new BooksCommand.Place(List.of(all, all)));
      } else if (what < 9) {
        home.run(new BooksCommand.Cancel(job.number(), null, null));
      } else {
        home.restart();
      }
      isWithin(home, "ann");
      isWithin(home, "bob");
    }
  }

  private static void isWithin(HomeMachineFixture home, String user) {
    UserLoad has = UserLoad.NONE;
    for (Job job : home.machine.books().jobs()) {
      if (job.spec().user().equals(user)) {
        Resources each = job.spec().resources();
        int tasks = (int) job.elements().stream().filter(TaskState::isPlaced).count();
        has = has.plus(new UserLoad(tasks, 0, tasks * each.cores(), tasks * each.memoryMb()));
      }
    }
    assertThat(has.running()).isLessThanOrEqualTo(4);
    assertThat(has.cores()).isLessThanOrEqualTo(5);
    assertThat(has.memoryMb()).isLessThanOrEqualTo(6 * GB);
  }
}
