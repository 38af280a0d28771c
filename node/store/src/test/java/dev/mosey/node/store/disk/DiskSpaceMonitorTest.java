package dev.mosey.node.store.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskSpaceMonitorTest {
  private static final long BALLAST_BYTES = 100_000;

  @TempDir Path directory;
  private final AtomicLong usableBytes = new AtomicLong(10_000_000);
  private final AtomicLong clockNanos = new AtomicLong();
  private DiskSpaceMonitor monitor;

  @BeforeEach
  void open() {
    StoreSettings.Space settings =
        new StoreSettings.Space(BALLAST_BYTES, 1_000_000, 300_000, 50_000);
    Ballast ballast = new Ballast(directory.resolve("ballast"), BALLAST_BYTES, new Random(1));
    monitor = new DiskSpaceMonitor(usableBytes::get, clockNanos::get, ballast, settings);
  }

  private DiskSpaceMonitor.Level levelWithFreeBytes(long bytes) {
    usableBytes.set(bytes);
    clockNanos.addAndGet(1_000_000_000L);
    return monitor.beforeWrite(0);
  }

  @Test
  void rejectsWorkThenOutputAndKeepsBallastForJobRecords() {
    assertThat(levelWithFreeBytes(1_000_000)).isEqualTo(DiskSpaceMonitor.Level.NORMAL);
    assertThat(levelWithFreeBytes(999_999)).isEqualTo(DiskSpaceMonitor.Level.LOW);
    assertThat(monitor.admitsNewWork()).isFalse();
    assertThat(directory.resolve("ballast")).hasSize(BALLAST_BYTES);
    assertThat(monitor.admitsOutput(10)).isTrue();
    assertThat(levelWithFreeBytes(299_999)).isEqualTo(DiskSpaceMonitor.Level.CRITICAL);
    assertThat(monitor.admitsOutput(10)).isFalse();
    assertThat(monitor.admitsRecords(10)).isTrue();
    assertThat(levelWithFreeBytes(49_999)).isEqualTo(DiskSpaceMonitor.Level.FULL);
    assertThat(directory.resolve("ballast")).hasSize(BALLAST_BYTES);
    assertThat(monitor.isExhausted()).isFalse();
  }

  @Test
  void recreatesBallastOnlyWhenBallastAndReserveFit() {
    levelWithFreeBytes(0);
    monitor.admitsRecords(10);
    assertThat(monitor.isExhausted()).isTrue();
    assertThat(levelWithFreeBytes(1_050_000)).isEqualTo(DiskSpaceMonitor.Level.CRITICAL);
    assertThat(directory.resolve("ballast")).doesNotExist();
    assertThat(levelWithFreeBytes(1_100_000)).isEqualTo(DiskSpaceMonitor.Level.NORMAL);
    assertThat(directory.resolve("ballast")).hasSize(BALLAST_BYTES);
  }

  @Test
  void accountsForLargeWriteInAdvance() {
    levelWithFreeBytes(2_000_000);
    usableBytes.set(2_000_000);
    assertThat(monitor.beforeWrite(500_000)).isEqualTo(DiskSpaceMonitor.Level.NORMAL);
    usableBytes.set(1_000_000);
    assertThat(monitor.beforeWrite(1_500_000)).isNotEqualTo(DiskSpaceMonitor.Level.NORMAL);
  }

  @Test
  void checksDiskAtMostEvery50MillisWhileSpaceIsAmple() {
    levelWithFreeBytes(5_000_000);
    usableBytes.set(0);
    assertThat(monitor.beforeWrite(10)).isEqualTo(DiskSpaceMonitor.Level.NORMAL);
    clockNanos.addAndGet(50_000_000L);
    assertThat(monitor.beforeWrite(10)).isEqualTo(DiskSpaceMonitor.Level.FULL);
  }
}
