package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.Keeping.Recorder;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class WorkloadMemoryTest {
  private static final long MIB = 1 << 20;

  @Test
  void whatProcessesShareIsCountedOnce() {
    KeeperSettings settings = Keeping.settings(Duration.ofMinutes(1));
    try (NativeKeeper keeper = Keeping.nativeKeeper(settings, Keeping.newMark())) {
      String program = "my $x = 'x' x (60 << 20); fork; fork; syswrite STDOUT, 1; sleep 300";
      Recorder recorder = new Recorder();
      WorkloadSpec.Builder perl = WorkloadSpec.of("/usr/bin/perl", "-e", program);
      keeper.spawn(perl.environment(Keeping.environment(Keeping.newMark())).build(), recorder);
      Keeping.await("all four processes have started", () -> recorder.received.get() == 4);
      keeper.requestUsage();
      long sum = Keeping.get(recorder.usage).rssBytes();
      assertThat(sum).isGreaterThan(4 * 60 * MIB);
      assertThat(WorkloadMemory.of(Keeping.get(recorder.started))).isBetween(60 * MIB, sum / 2);
      assertThat(WorkloadMemory.of(0)).as("a process that does not exist").isZero();
    }
  }
}
