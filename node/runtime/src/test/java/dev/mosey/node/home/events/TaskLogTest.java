package dev.mosey.node.home.events;

import static dev.mosey.node.home.TestHome.ALPHA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.CapturedTaskLog;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.event.Level;

@Isolated("Homes in other tests write to the same logger")
class TaskLogTest {
  private final CapturedTaskLog capturedLog = new CapturedTaskLog();
  private final TaskLog log = new TaskLog();

  @AfterEach
  void stopCapturing() {
    capturedLog.close();
  }

  private static List<TaskLogEntry> entries(long job, int count, Level level, Cause cause) {
    return IntStream.range(0, count)
        .mapToObj(index -> new ProcessId(ALPHA, job, index))
        .map(task -> new TaskLogEntry(level, "task-requeued", task, 1, 0, null, null, cause, null))
        .toList();
  }

  @Test
  void limitsFloodOfFailuresToTenLinesAndSummary() {
    log.write(entries(1, 100_000, Level.INFO, Cause.FAILED), 0);
    log.closeWindows(1, job -> false);
    assertThat(capturedLog.lines()).hasSize(10);

    log.closeWindows(2, job -> job == 1);
    log.close();
    assertThat(capturedLog.lines())
        .hasSize(11)
        .endsWith(
            "INFO event=task-lines-suppressed job=alpha.1 kind=task-requeued lines=99990"
                + " cause=failed");
  }

  @Test
  void floodDoesNotSuppressOtherJobsOrCauses() {
    log.write(entries(1, 50, Level.INFO, Cause.FAILED), 0);
    log.write(entries(2, 1, Level.INFO, Cause.FAILED), 0);
    log.write(entries(1, 1, Level.INFO, Cause.FROZEN), 0);

    assertThat(capturedLog.lines())
        .endsWith(
            "INFO event=task-requeued task=alpha.2.0 cause=failed",
            "INFO event=task-requeued task=alpha.1.0 cause=frozen");
  }

  @Test
  void resumesLoggingAfterWindowAndSummarizesOnClose() {
    log.write(entries(1, 300, Level.WARN, Cause.LEASE_EXPIRED), 0);
    log.closeWindows(TaskLog.WINDOW_MILLIS, job -> false);
    log.write(entries(1, 257, Level.WARN, Cause.LEASE_EXPIRED), TaskLog.WINDOW_MILLIS);
    log.close();

    assertThat(capturedLog.lines()).hasSize(2 * 257);
    assertThat(capturedLog.lines().get(256)).startsWith("WARN ").contains(" lines=44 ");
    assertThat(capturedLog.lines().getLast()).contains(" lines=1 ");
  }
}
