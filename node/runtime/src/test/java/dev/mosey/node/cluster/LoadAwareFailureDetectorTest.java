package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.apache.pekko.remote.FailureDetector;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LoadAwareFailureDetectorTest {
  private static final Duration PAUSE = Duration.ofSeconds(3);

  private long nowSeconds = 1_000;
  private double threadsPerCore;
  private final LoadAwareFailureDetector detector =
      new LoadAwareFailureDetector(
          new DeadlineDetector(),
          PAUSE.toNanos(),
          () -> threadsPerCore,
          () -> Duration.ofSeconds(nowSeconds).toNanos());

  private final class DeadlineDetector implements FailureDetector {
    private long lastHeartbeatSeconds;

    @Override
    public boolean isAvailable() {
      return nowSeconds - lastHeartbeatSeconds <= PAUSE.toSeconds();
    }

    @Override
    public boolean isMonitoring() {
      return true;
    }

    @Override
    public void heartbeat() {
      lastHeartbeatSeconds = nowSeconds;
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 3", "10, 3", "20, 24", "30, 81", "1000, 90"})
  void toleratesLongerPausesUnderHigherLoad(double threads, long toleratedSeconds) {
    threadsPerCore = threads;
    detector.heartbeat();
    nowSeconds += toleratedSeconds;
    assertThat(detector.isAvailable()).isTrue();
    nowSeconds++;
    assertThat(detector.isAvailable()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"0, 2", "10, 2", "20, 16", "1000, 60"})
  void extendedProbeTimeoutExpiresBeforeNodeIsUnavailable(double threads, long quietSeconds) {
    Duration timeout = LoadAwareFailureDetector.extendForLoad(Duration.ofSeconds(2), threads);
    threadsPerCore = threads;
    detector.heartbeat();
    nowSeconds += quietSeconds;
    assertThat(detector.isOverdue(timeout)).isFalse();
    nowSeconds++;
    assertThat(detector.isOverdue(timeout)).isTrue();
    assertThat(detector.isAvailable()).isTrue();
  }

  @Test
  void unavailableNodeDoesNotRecoverWhenLoadRises() {
    detector.heartbeat();
    nowSeconds += 4;
    assertThat(detector.isAvailable()).isFalse();
    threadsPerCore = 50;
    assertThat(detector.isAvailable()).isFalse();
    detector.heartbeat();
    assertThat(detector.isAvailable()).isTrue();
  }

  @Test
  void probeReplyKeepsNodeAvailableForOnePause() {
    detector.heartbeat();
    nowSeconds += 4;
    assertThat(detector.isAvailable()).isFalse();
    detector.onProbeReply();
    nowSeconds += 3;
    assertThat(detector.isAvailable()).isTrue();
    assertThat(detector.isOverdue(PAUSE)).isTrue();
    nowSeconds++;
    assertThat(detector.isAvailable()).isFalse();
  }

  @Test
  void unavailableNodeIsProbedWhenLoadRises() {
    detector.heartbeat();
    nowSeconds += 4;
    assertThat(detector.isAvailable()).isFalse();

    assertThat(detector.isOverdue(LoadAwareFailureDetector.extendForLoad(PAUSE, 50))).isTrue();
  }
}
