package dev.mosey.node.gateway.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class JvmMetricsTest {
  @Test
  void reportsMemoryInBytes() {
    Map<String, Double> samples = JvmMetrics.sample();
    double maxHeap = (double) Runtime.getRuntime().maxMemory();

    assertThat(samples.get("jvm_memory_max_bytes{area=\"heap\"}"))
        .isCloseTo(maxHeap, within(maxHeap / 10));
    for (String area : List.of("{area=\"heap\"}", "{area=\"nonheap\"}")) {
      assertThat(samples.get("jvm_memory_used_bytes" + area))
          .isBetween(1e6, samples.get("jvm_memory_committed_bytes" + area));
    }
    assertThat(samples.get("process_resident_memory_bytes")).isBetween(2e7, 2e10);
  }

  @Test
  void reportsTimesInSeconds() {
    double before = cpuSeconds();
    Map<String, Double> samples = JvmMetrics.sample();

    assertThat(samples.get("process_cpu_seconds_total"))
        .isBetween(before - 0.1, cpuSeconds() + 0.1);
    long startMillis =
        System.currentTimeMillis() - ManagementFactory.getRuntimeMXBean().getUptime();
    assertThat(samples.get("process_start_time_seconds"))
        .isCloseTo(startMillis / 1e3, within(60.0));
  }

  @Test
  void countsGarbageCollections() {
    double before = collections();
    System.gc();

    assertThat(collections()).isGreaterThan(before);
  }

  @Test
  void countsThreads() {
    Map<String, Double> samples = JvmMetrics.sample();

    assertThat(samples.get("jvm_threads_current"))
        .isGreaterThan(samples.get("jvm_threads_daemon"))
        .isLessThanOrEqualTo(samples.get("jvm_threads_peak"));
  }

  @Test
  void countsOpenDescriptors() throws IOException {
    double before = JvmMetrics.sample().get("process_open_fds");
    List<FileChannel> files = new ArrayList<>();
    try {
      for (int i = 0; i < 200; i++) {
        files.add(FileChannel.open(Path.of("/dev/null")));
      }
      Map<String, Double> samples = JvmMetrics.sample();

      // Threads left over from other tests may open or close a few descriptors.
      assertThat(samples.get("process_open_fds"))
          .isCloseTo(before + 200, within(50.0))
          .isLessThan(samples.get("process_max_fds"));
    } finally {
      for (FileChannel file : files) {
        file.close();
      }
    }
  }

  private static double cpuSeconds() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis() / 1e3;
  }

  private static double collections() {
    return JvmMetrics.sample().entrySet().stream()
        .filter(sample -> sample.getKey().startsWith("jvm_gc_collection_seconds_count{gc="))
        .mapToDouble(Map.Entry::getValue)
        .sum();
  }
}
