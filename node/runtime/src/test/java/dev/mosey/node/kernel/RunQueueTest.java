package dev.mosey.node.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RunQueueTest {
  @Test
  void threadsPerCoreIsMaxOfCurrentAndOneMinuteLoad(@TempDir Path proc) throws IOException {
    Files.writeString(proc.resolve("stat"), "cpu  4\ncpu0 1\ncpu1 1\ncpu2 1\ncpu3 1\n");
    int cores = RunQueue.countCores(proc);
    Files.writeString(proc.resolve("loadavg"), "0.20 0.18 0.12 7/80 11206\n");
    assertThat(RunQueue.runnablePerCore(proc, cores)).isEqualTo(1.5);
    Files.writeString(proc.resolve("loadavg"), "60.20 0.18 0.12 7/80 11206\n");
    assertThat(RunQueue.runnablePerCore(proc, cores)).isEqualTo(15);
    assertThat(RunQueue.runnablePerCore(proc.resolve("nothing"), cores)).isZero();
  }
}
