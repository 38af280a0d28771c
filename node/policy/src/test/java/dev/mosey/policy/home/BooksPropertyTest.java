package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.BooksSnapshot;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.ListSortKey;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** Checks the invariants of the job records under random command sequences. */
class BooksPropertyTest {
  private static final int STEPS = 60;
  private static final List<HostId> HOSTS =
      List.of(
          JobFixtures.BETA,
          JobFixtures.GAMMA,
          new HostId(JobFixtures.BETA.node(), 2),
          new HostId(JobFixtures.HOME, 1));

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static JobFixtures randomJob(Random random) {
    JobFixtures builder =
        JobFixtures.job()
            .user("u" + random.nextInt(3))
            .priority(random.nextInt(3))
            .retries(random.nextInt(2))
            .nodeLoss(random.nextBoolean() ? NodeLoss.RESTART : NodeLoss.FAIL);
    if (random.nextBoolean()) {
      builder.array("1-" + (1 + random.nextInt(6)) + (random.nextBoolean() ? "%2" : ""));
    }
    return builder;
  }

  private BooksCommand randomCommand(Random random) {
    long job = random.nextLong(1, 6);
    List<Run> tasks = random.nextBoolean() ? null : List.of(Run.of(random.nextInt(4)));
    HostId host = HOSTS.get(random.nextInt(HOSTS.size()));
    return switch (random.nextInt(15)) {
      case 0, 1 -> randomSubmit(random);
      case 2 -> new BooksCommand.Cancel(job, tasks, "ann");
      case 3 -> random.nextBoolean() ? new BooksCommand.Hold(job) : new BooksCommand.Release(job);
      case 4 -> new BooksCommand.Prioritise(job, random.nextInt(3));
      case 5 ->
          random.nextBoolean()
              ? new BooksCommand.MoveToFront(job)
              : new BooksCommand.MoveToBack(job);
      case 6 -> new BooksCommand.Retry(job, tasks, random.nextBoolean(), random.nextBoolean());
      case 7 -> new BooksCommand.Tick();
      case 8 -> new BooksCommand.ForgetNode(host.node());
      case 9, 10, 11 ->
          new BooksCommand.Place(
              List.of(new Assignment(job, List.of(new Run(0, random.nextInt(4))), host)));
      default -> randomReport(random, host);
    };
  }

  private BooksCommand randomSubmit(Random random) {
    JobFixtures builder = randomJob(random);
    long nextJob = home.machine().books().nextJob();
    if (nextJob > 1 && random.nextBoolean()) {
      After.Kind kind =
          List.of(After.Kind.OK, After.Kind.ANY, After.Kind.EACH).get(random.nextInt(3));
      builder.after(new After(kind, new JobId(JobFixtures.HOME, random.nextLong(1, nextJob))));
    }
    String key = random.nextBoolean() ? null : "k" + random.nextInt(4);
    return new BooksCommand.Submit(key, builder.spec(), random.nextInt(4) == 0);
  }

  private BooksCommand randomReport(Random random, HostId host) {
    List<Report.Guest> guests = new ArrayList<>();
    for (Job job : home.machine().books().jobs()) {
      for (TaskState task : job.taskStates()) {
        if (task.host() != null && task.host().node().equals(host.node())) {
          ProcessId id =
              home.machine().books().processOf(new TaskKey(job.number(), task.position()));
          int incarnation = Math.max(1, task.incarnation() - random.nextInt(2));
          guests.add(Report.Guest.of(id, incarnation, randomState(random, host)));
        }
      }
    }
    return new BooksCommand.HostReport(
        new Report(
            host,
            random.nextLong(1, 1000),
            null,
            guests,
            random.nextInt(5) == 0,
            random.nextInt(3)));
  }

  private static GuestState randomState(Random random, HostId host) {
    return switch (random.nextInt(6)) {
      case 0 -> new GuestState.Preparing();
      case 1 -> HomeMachineFixture.running();
      case 2 ->
          HomeMachineFixture.moveRequested(
              1 + random.nextInt(3), JobFixtures.GAMMA, JobFixtures.image(1, host.node()));
      case 3 ->
          HomeMachineFixture.leftHost(
              random.nextBoolean() ? null : JobFixtures.image(2, host.node()));
      case 4 -> new GuestState.Refused(RefusalCode.FULL, "full");
      default -> HomeMachineFixture.exited(random.nextInt(2));
    };
  }

  private void runRandomCommands(long seed, Runnable afterEach) {
    Random random = new Random(seed);
    for (int i = 0; i < STEPS; i++) {
      home.advance(random.nextInt(4_000));
      home.run(randomCommand(random));
      afterEach.run();
    }
  }

  @Property(seed = "1", tries = 200)
  void journalReplayReproducesState(@ForAll long seed) {
    runRandomCommands(seed, () -> {});
    Books replayed = new Books(JobFixtures.HOME, BooksLimits.DEFAULTS);
    home.journal().forEach(replayed::apply);
    assertThat(replayed.snapshot()).isEqualTo(home.machine().books().snapshot());
    assertThat(replayed.waitingTasks()).isEqualTo(home.machine().books().waitingTasks());
    assertThat(replayed.liveTasks()).isEqualTo(home.machine().books().liveTasks());
    assertThat(replayed.hosts()).isEqualTo(home.machine().books().hosts());
  }

  @Property(seed = "1", tries = 200)
  void snapshotReproducesStateAndQueue(@ForAll long seed) {
    runRandomCommands(seed, () -> {});
    Books books = home.machine().books();
    BooksSnapshot parsedSnapshot = Json.parse(Json.bytes(books.snapshot()), BooksSnapshot.class);
    Books restored = Books.restore(parsedSnapshot, BooksLimits.DEFAULTS);
    restored.restoreUsage(books.usageSnapshot());
    assertThat(restored).isEqualTo(books).hasSameHashCodeAs(books);
    HomeMachine restoredMachine =
        new HomeMachine(restored, HomeMachineFixture.LEASE_RULES, SafetyRules.SAFE, home.now());
    assertThat(heads(restoredMachine)).isEqualTo(heads(home.machine()));
    assertThat(restored.liveJobs()).isEqualTo(books.liveJobs());
  }

  private List<List<Object>> heads(HomeMachine machine) {
    return machine.view().heads(100, java.util.Map.of("u1", 3.0), home.now()).stream()
        .map(head -> List.<Object>of(head.id(), head.tasks(), head.count(), head.priority()))
        .toList();
  }

  @Property(seed = "1", tries = 100)
  void decideDoesNotMutateState(@ForAll long seed) {
    Random random = new Random(seed);
    runRandomCommands(
        seed,
        () -> {
          Books books = home.machine().books();
          BooksSnapshot before = books.snapshot();
          BooksCommand command = randomCommand(random);
          Decision decision =
              new HomeCommands(books, home.machine().links(), home.now()).decide(command);
          assertThat(books.snapshot()).isEqualTo(before);
          assertThat(decision).isNotNull();
        });
  }

  @Property(seed = "1", tries = 100)
  void copyIsIndependent(@ForAll long seed) {
    runRandomCommands(seed, () -> {});
    BooksSnapshot before = home.machine().books().snapshot();
    HomeMachine copy = home.machine().copy();
    assertThat(copy.books().snapshot()).isEqualTo(before);
    Random random = new Random(seed + 1);
    for (int i = 0; i < 20; i++) {
      copy.processBatch(List.of(randomCommand(random)), home.now());
    }
    assertThat(home.machine().books().snapshot()).isEqualTo(before);
  }

  @Property(seed = "1", tries = 100)
  void listsUnfinishedJobsInOrder(@ForAll long seed) {
    runRandomCommands(
        seed,
        () -> {
          Books books = home.machine().books();
          List<Job> liveJobs = books.jobs().stream().filter(job -> !job.isEnded()).toList();
          List<Job> sorted = liveJobs.stream().sorted(ListSortKey.ORDER).toList();
          assertThat(books.jobsInListOrder(null)).containsExactlyElementsOf(sorted);
          assertThat(books.newestFirst(Long.MAX_VALUE))
              .containsExactlyElementsOf(liveJobs.reversed());
          if (!sorted.isEmpty()) {
            int middle = sorted.size() / 2;
            assertThat(books.jobsInListOrder(sorted.get(middle)))
                .containsExactlyElementsOf(sorted.subList(middle + 1, sorted.size()));
          }
        });
  }

  /**
   * Checks from the journal that attempt numbers increase and that cancelled or held tasks are
   * never placed.
   */
  @Property(seed = "1", tries = 300)
  void journalSatisfiesInvariants(@ForAll long seed) {
    runRandomCommands(seed, this::assertCountsConsistent);
    java.util.Map<TaskKey, Integer> incarnations = new java.util.HashMap<>();
    java.util.Set<TaskKey> cancelledTasks = new java.util.HashSet<>();
    java.util.Set<TaskKey> heldTasks = new java.util.HashSet<>();
    for (BooksEvent event : home.journal()) {
      switch (event) {
        case BooksEvent.Placed e -> {
          for (TaskKey task : taskKeys(e.job(), e.tasks())) {
            assertThat(cancelledTasks).doesNotContain(task);
            assertThat(heldTasks).doesNotContain(task);
            assertThat(e.incarnation()).isGreaterThan(incarnations.getOrDefault(task, 0));
            incarnations.put(task, e.incarnation());
          }
        }
        case BooksEvent.Moved e -> {
          TaskKey task = new TaskKey(e.job(), e.task());
          assertThat(cancelledTasks).doesNotContain(task);
          assertThat(e.incarnation()).isEqualTo(incarnations.get(task) + 1);
          incarnations.put(task, e.incarnation());
        }
        case BooksEvent.CancelAsked e -> cancelledTasks.addAll(taskKeys(e.job(), e.tasks()));
        case BooksEvent.Ended e -> {
          for (TaskKey task : taskKeys(e.job(), e.tasks())) {
            assertThat(cancelledTasks.contains(task)).isIn(false, e.outcome() == Outcome.CANCELLED);
          }
        }
        case BooksEvent.Retried e -> {
          cancelledTasks.removeAll(taskKeys(e.job(), e.tasks()));
          heldTasks.removeAll(taskKeys(e.job(), e.tasks()));
        }
        case BooksEvent.Held e -> {
          if (e.tasks() != null) {
            heldTasks.addAll(taskKeys(e.job(), e.tasks()));
          }
        }
        case BooksEvent.Released e -> heldTasks.removeIf(task -> task.job() == e.job());
        case BooksEvent.Cleared e -> heldTasks.remove(new TaskKey(e.job(), e.task()));
        case BooksEvent other -> {}
      }
    }
  }

  private void assertCountsConsistent() {
    Books books = home.machine().books();
    long pendingCount = 0;
    long liveCount = 0;
    for (Job job : books.jobs()) {
      pendingCount += job.waiting().size();
      liveCount += job.size() - job.endedCount();
      assertThat(job.heldTasks().minus(job.waiting()).isEmpty()).isTrue();
      assertThat(job.heldTasks().intersect(job.ready()).isEmpty()).isTrue();
      assertThat(job.waiting().size() + job.placedCount() + job.endedCount()).isEqualTo(job.size());
    }
    assertThat(books.waitingTasks()).isEqualTo(pendingCount);
    assertThat(books.liveTasks()).isEqualTo(liveCount);
  }

  private static List<TaskKey> taskKeys(long job, List<Run> ranges) {
    List<TaskKey> result = new ArrayList<>();
    for (Run range : ranges) {
      for (int position = range.from(); position <= range.to(); position++) {
        result.add(new TaskKey(job, position));
      }
    }
    return result;
  }
}
