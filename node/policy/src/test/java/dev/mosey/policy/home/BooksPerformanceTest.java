package dev.mosey.policy.home;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Detects accidental full scans. The CPU time limits are ten times the measured values, so that
 * slow machines pass.
 */
@Tag("extended")
class BooksPerformanceTest {
  private static final int TASK_COUNT = 100_000;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static long cpuMillis(Runnable work) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long startNanos = threads.getCurrentThreadCpuTime();
    work.run();
    return (threads.getCurrentThreadCpuTime() - startNanos) / 1_000_000;
  }

  /** Starts and finishes each batch of tasks, and discards the journal events. */
  private void startAndFinish(List<Assignment> batches) {
    for (Assignment batch : batches) {
      home.run(new BooksCommand.Place(List.of(batch)));
      List<Report.Guest> guests = new ArrayList<>();
      for (Run range : batch.tasks()) {
        for (int i = range.from(); i <= range.to(); i++) {
          int index = home.machine().books().job(batch.job()).indexOf(i);
          guests.add(
              Report.Guest.of(
                  new ProcessId(HOME, batch.job(), index), 1, HomeMachineFixture.exited(0)));
        }
      }
      home.report(BETA, guests.toArray(Report.Guest[]::new));
      home.report(BETA);
      home.journal().clear();
    }
  }

  @Test
  void runsTenThousandArrayTasksWithinCpuBudget() {
    long job = home.submit(JobFixtures.job().array("1-" + TASK_COUNT).spec());
    List<Assignment> batches = new ArrayList<>();
    for (int from = 0; from < TASK_COUNT; from += 50) {
      batches.add(new Assignment(job, List.of(new Run(from, from + 49)), BETA));
    }
    startAndFinish(batches.subList(0, 600));
    long millis = cpuMillis(() -> startAndFinish(batches.subList(600, 800)));
    System.out.println("10,000 tasks of an array, started and ended: " + millis + " ms of CPU");
    assertThat(millis).isLessThan(1_500);
    assertThat(Json.bytes(home.machine().books().snapshot()).length)
        .as("tasks in the same state are stored as ranges")
        .isLessThan(5_000);
  }

  @Test
  void schedulingDoesNotScanPendingJobs() {
    for (int i = 0; i < TASK_COUNT; i++) {
      home.submit(JobFixtures.job().user("u" + i % 10).spec());
    }
    home.journal().clear();
    Runnable work =
        () -> {
          for (int i = 0; i < 1_000; i++) {
            QueueHead head = home.machine().view().heads(10, Map.of(), home.now()).get(0);
            long job = head.id().number();
            startAndFinish(List.of(new Assignment(job, List.of(Run.of(0)), BETA)));
          }
        };
    work.run();
    long millis = cpuMillis(work);
    System.out.println("1,000 of 100,000 waiting jobs, one by one: " + millis + " ms of CPU");
    assertThat(millis).isLessThan(1_500);
  }

  @Test
  void pagingDoesNotScanWholeList() {
    for (int i = 0; i < TASK_COUNT; i++) {
      home.submit(JobFixtures.job().priority(i % 3).spec());
    }
    Books books = home.machine().books();
    long millis = cpuMillis(() -> assertThat(countByPaging(books)).isEqualTo(TASK_COUNT));
    System.out.println("1,000 pages of a list of 100,000 jobs: " + millis + " ms of CPU");
    assertThat(millis).isLessThan(2_000);
  }

  private static int countByPaging(Books books) {
    int count = 0;
    Job last = null;
    while (true) {
      List<Job> page = books.jobsInListOrder(last).limit(TASK_COUNT / 1_000).toList();
      if (page.isEmpty()) {
        return count;
      }
      count += page.size();
      last = page.getLast();
    }
  }
}
