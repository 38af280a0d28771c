package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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

  @Test
  void ignoresCachedFilePages(@TempDir Path process) throws IOException {
    Files.writeString(
        process.resolve("smaps_rollup"),
        "Pss:  310272 kB\nPss_Anon:  2048 kB\nPss_File:  307200 kB\nPss_Shmem:  1024 kB\n");
    assertThat(WorkloadMemory.ofProcess(process)).isEqualTo(3 * MIB);
  }

  @Test
  void sumsMappingsOnOlderKernels(@TempDir Path process) throws IOException {
    Files.writeString(process.resolve("smaps_rollup"), "Pss:  310272 kB\n");
    Files.writeString(
        process.resolve("smaps"),
        """
        7f00-7f10 r--s 00000000 fe:00 17     /data/large file
        Pss:        307200 kB
        Anonymous:       0 kB
        7f10-7f20 rw-p 00000000 00:00 0
        Pss:          2048 kB
        Anonymous:    8192 kB
        7f20-7f30 rw-s 00000000 00:01 5      /dev/zero (deleted)
        Pss:          1024 kB
        Anonymous:       0 kB
        """);
    assertThat(WorkloadMemory.ofProcess(process)).isEqualTo(3 * MIB);
  }
}
