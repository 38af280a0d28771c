package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.apache.pekko.remote.FailureDetector;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LoadAwareFailureDetectorTest {
  private static final Duration PAUSE = Duration.ofSeconds(3);

  private long seconds = 1_000;
  private double crowd;
  private final FailureDetector detector =
      new LoadAwareFailureDetector(
          new Plain(), PAUSE.toNanos(), () -> crowd, () -> Duration.ofSeconds(seconds).toNanos());

  private final class Plain implements FailureDetector {
    private long heard;

    @Override
    public boolean isAvailable() {
      return seconds - heard <= PAUSE.toSeconds();
    }

    @Override
    public boolean isMonitoring() {
      return true;
    }

    @Override
    public void heartbeat() {
      heard = seconds;
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 3", "10, 3", "20, 24", "30, 81", "1000, 90"})
  void silenceIsBorneTheLongerTheMoreThreadsWantACore(double threads, long borne) {
    crowd = threads;
    detector.heartbeat();
    seconds += borne;
    assertThat(detector.isAvailable()).isTrue();
    seconds++;
    assertThat(detector.isAvailable()).isFalse();
  }

  @Test
  void whoIsLostIsBackByAHeartbeatAndNotByACrowd() {
    detector.heartbeat();
    seconds += 4;
    assertThat(detector.isAvailable()).isFalse();
    crowd = 50;
    assertThat(detector.isAvailable()).isFalse();
    detector.heartbeat();
    assertThat(detector.isAvailable()).isTrue();
  }
}
