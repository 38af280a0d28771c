package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.actor.SchedulerException;
import org.apache.pekko.actor.SchedulerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import scala.concurrent.ExecutionContext;
import scala.concurrent.ExecutionContext$;

class ExactSchedulerTest {
  private final ExactScheduler scheduler =
      new ExactScheduler(ConfigFactory.empty(), null, Executors.defaultThreadFactory());
  private final ExecutorService executor = Executors.newSingleThreadExecutor();
  private final ExecutionContext context = ExecutionContext$.MODULE$.fromExecutor(executor);

  @AfterEach
  void tearDown() {
    scheduler.close();
    executor.shutdownNow();
  }

  @Test
  void runsTaskNoEarlierThanDelay() throws InterruptedException {
    CountDownLatch runLatch = new CountDownLatch(1);
    AtomicLong runNanos = new AtomicLong();
    long startNanos = System.nanoTime();
    scheduler.scheduleOnce(
        Duration.ofMillis(30),
        () -> {
          runNanos.set(System.nanoTime());
          runLatch.countDown();
        },
        context);
    assertThat(runLatch.await(20, TimeUnit.SECONDS)).isTrue();
    assertThat(runNanos.get() - startNanos).isGreaterThanOrEqualTo(30_000_000);
  }

  @Test
  void repeatsUntilCancelled() throws InterruptedException {
    CountDownLatch runLatch = new CountDownLatch(3);
    Cancellable periodicTask =
        scheduler.scheduleAtFixedRate(
            Duration.ZERO, Duration.ofMillis(1), runLatch::countDown, context);
    assertThat(runLatch.await(20, TimeUnit.SECONDS)).isTrue();
    assertThat(periodicTask.cancel()).isTrue();
    assertThat(periodicTask.isCancelled()).isTrue();
    assertThat(periodicTask.cancel()).as("a second time").isFalse();
  }

  @Test
  void alignsIntervalsThatAreMultiplesOfQuarterSecond() {
    long second = 1_000_000_000;
    long halfSecondDeadline = ExactScheduler.nextDueNanos(second / 2, 40 * second + 7, 40 * second);
    long quarterSecondDeadline =
        ExactScheduler.nextDueNanos(second / 4, 40 * second + second / 4 + 99, 40 * second);
    assertThat(halfSecondDeadline)
        .isEqualTo(quarterSecondDeadline)
        .isEqualTo(40 * second + second / 2);
    assertThat(ExactScheduler.nextDueNanos(second / 3, 40 * second + 7, 40 * second))
        .as("other intervals are not aligned")
        .isEqualTo(40 * second + second / 3);
    SchedulerTask clusterTask = () -> {};
    assertThat(ExactScheduler.alignedDelayNanos(clusterTask, second, 40 * second + 7))
        .as("periodic task of Pekko Cluster")
        .isEqualTo(second - 7);
    assertThat(ExactScheduler.alignedDelayNanos(() -> {}, second, 40 * second + 7))
        .isEqualTo(second);
  }

  @Test
  void periodicRunsNeverOverlap() throws InterruptedException {
    ExecutorService pool = Executors.newFixedThreadPool(4);
    AtomicInteger runningCount = new AtomicInteger();
    AtomicInteger concurrencyMax = new AtomicInteger();
    CountDownLatch runLatch = new CountDownLatch(200);
    Cancellable periodicTask =
        scheduler.scheduleAtFixedRate(
            Duration.ZERO,
            Duration.ofNanos(10_000),
            () -> {
              concurrencyMax.accumulateAndGet(runningCount.incrementAndGet(), Math::max);
              Thread.yield();
              runningCount.decrementAndGet();
              runLatch.countDown();
            },
            ExecutionContext$.MODULE$.fromExecutor(pool));
    assertThat(runLatch.await(20, TimeUnit.SECONDS)).isTrue();
    periodicTask.cancel();
    pool.shutdownNow();
    assertThat(concurrencyMax).hasValue(1);
  }

  @Test
  void closeRunsOnlyRunOnCloseTasks() {
    AtomicInteger runCount = new AtomicInteger();
    Scheduler.TaskRunOnClose closeTask = runCount::incrementAndGet;
    scheduler.scheduleOnce(Duration.ofHours(1), closeTask, context);
    scheduler.scheduleOnce(Duration.ofHours(1), () -> runCount.addAndGet(100), context);
    scheduler.close();
    assertThat(runCount).hasValue(1);
  }

  @Test
  void throwsSchedulerExceptionAfterClose() {
    scheduler.close();
    assertThatThrownBy(() -> scheduler.scheduleOnce(Duration.ZERO, () -> {}, context))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(SchedulerException.class);
    assertThatThrownBy(() ->
            scheduler.scheduleAtFixedRate(Duration.ZERO, Duration.ofSeconds(1), () -> {}, context))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(SchedulerException.class);
  }
}
