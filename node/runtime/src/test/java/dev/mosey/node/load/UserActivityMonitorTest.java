package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class UserActivityMonitorTest {
  private final ActorTestKit testKit = ActorTestKit.create();

  @AfterEach
  void stop() {
    testKit.shutdownTestKit();
  }

  @Test
  void keepsReportingWhileProbeHangs() {
    AtomicInteger probes = new AtomicInteger();
    assertThat(firstSamples(() -> 0, probe -> probes.incrementAndGet()))
        .containsExactly(500L, 1_000L);
    assertThat(probes).hasValue(1);
  }

  @Test
  void keepsReportingWhileProbeFails() {
    LongSupplier probe =
        () -> {
          throw new IllegalStateException("broken");
        };
    assertThat(firstSamples(probe, Runnable::run)).containsExactly(500L, 1_000L);
  }

  private List<Long> firstSamples(LongSupplier probe, Executor executor) {
    TestProbe<Long> samples = testKit.createTestProbe();
    testKit.spawn(UserActivityMonitor.create(probe, executor, samples.ref()::tell));
    return samples.receiveSeveralMessages(2, Duration.ofSeconds(20));
  }
}
