package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class WorkloadMemoryTest {
  private static final long MIB = 1 << 20;

  @Test
  void countsSharedMemoryOnce() {
    KeeperSettings settings = KeeperTestSupport.settings(Duration.ofMinutes(1));
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(settings, KeeperTestSupport.newMarker())) {
      String program = "my $x = 'x' x (60 << 20); fork; fork; syswrite STDOUT, 1; sleep 300";
      Recorder recorder = new Recorder();
      WorkloadSpec.Builder perl = WorkloadSpec.of("/usr/bin/perl", "-e", program);
      keeper.spawn(
          perl.environment(KeeperTestSupport.environment(KeeperTestSupport.newMarker())).build(),
          recorder);
      KeeperTestSupport.await(
          "all four processes have started", () -> recorder.receivedBytes.get() == 4);
      keeper.requestUsage();
      long totalRssBytes = KeeperTestSupport.awaitResult(recorder.usage).rssBytes();
      assertThat(totalRssBytes).isGreaterThan(4 * 60 * MIB);
      assertThat(WorkloadMemory.of(KeeperTestSupport.awaitResult(recorder.started)))
          .isBetween(60 * MIB, totalRssBytes / 2);
      assertThat(WorkloadMemory.of(0)).as("a process that does not exist").isZero();
    }
  }
}
