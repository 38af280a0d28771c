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
  private final ExactScheduler timers =
      new ExactScheduler(ConfigFactory.empty(), null, Executors.defaultThreadFactory());
  private final ExecutorService threads = Executors.newSingleThreadExecutor();
  private final ExecutionContext where = ExecutionContext$.MODULE$.fromExecutor(threads);

  @AfterEach
  void end() {
    timers.close();
    threads.shutdownNow();
  }

  @Test
  void runsOnceAndNotBeforeItsTime() throws InterruptedException {
    CountDownLatch ran = new CountDownLatch(1);
    AtomicLong at = new AtomicLong();
    long begun = System.nanoTime();
    timers.scheduleOnce(
        Duration.ofMillis(30),
        () -> {
          at.set(System.nanoTime());
          ran.countDown();
        },
        where);
    assertThat(ran.await(20, TimeUnit.SECONDS)).isTrue();
    assertThat(at.get() - begun).isGreaterThanOrEqualTo(30_000_000);
  }

  @Test
  void repeatsUntilItIsCancelled() throws InterruptedException {
    CountDownLatch times = new CountDownLatch(3);
    Cancellable repeated =
        timers.scheduleAtFixedRate(Duration.ZERO, Duration.ofMillis(1), times::countDown, where);
    assertThat(times.await(20, TimeUnit.SECONDS)).isTrue();
    assertThat(repeated.cancel()).isTrue();
    assertThat(repeated.isCancelled()).isTrue();
    assertThat(repeated.cancel()).as("a second time").isFalse();
  }

  @Test
  void whatIsRepeatedEveryFewQuartersOfASecondFallsDueTogether() {
    long second = 1_000_000_000;
    long one = ExactScheduler.due(second / 2, 40 * second + 7, 40 * second);
    long other = ExactScheduler.due(second / 4, 40 * second + second / 4 + 99, 40 * second);
    assertThat(one).isEqualTo(other).isEqualTo(40 * second + second / 2);
    assertThat(ExactScheduler.due(second / 3, 40 * second + 7, 40 * second))
        .as("other intervals are not aligned")
        .isEqualTo(40 * second + second / 3);
    SchedulerTask again = () -> {};
    assertThat(ExactScheduler.delay(again, second, 40 * second + 7))
        .as("periodic task of Pekko Cluster")
        .isEqualTo(second - 7);
    assertThat(ExactScheduler.delay(() -> {}, second, 40 * second + 7)).isEqualTo(second);
  }

  @Test
  void whatIsRepeatedNeverRunsTwiceAtOnceAlsoWhenItIsLate() throws InterruptedException {
    ExecutorService many = Executors.newFixedThreadPool(4);
    AtomicInteger running = new AtomicInteger();
    AtomicInteger most = new AtomicInteger();
    CountDownLatch times = new CountDownLatch(200);
    Cancellable repeated =
        timers.scheduleAtFixedRate(
            Duration.ZERO,
            Duration.ofNanos(10_000),
            () -> {
              most.accumulateAndGet(running.incrementAndGet(), Math::max);
              Thread.yield();
              running.decrementAndGet();
              times.countDown();
            },
            ExecutionContext$.MODULE$.fromExecutor(many));
    assertThat(times.await(20, TimeUnit.SECONDS)).isTrue();
    repeated.cancel();
    many.shutdownNow();
    assertThat(most).hasValue(1);
  }

  @Test
  void whatMustRunInAnyCaseRunsWhenTheActorSystemEnds() {
    AtomicInteger ran = new AtomicInteger();
    Scheduler.TaskRunOnClose last = ran::incrementAndGet;
    timers.scheduleOnce(Duration.ofHours(1), last, where);
    timers.scheduleOnce(Duration.ofHours(1), () -> ran.addAndGet(100), where);
    timers.close();
    assertThat(ran).hasValue(1);
  }

  @Test
  void afterItsEndItRefusesAsPekkoExpects() {
    timers.close();
    assertThatThrownBy(() -> timers.scheduleOnce(Duration.ZERO, () -> {}, where))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(SchedulerException.class);
    assertThatThrownBy(
            () -> timers.scheduleAtFixedRate(Duration.ZERO, Duration.ofSeconds(1), () -> {}, where))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(SchedulerException.class);
  }
}
