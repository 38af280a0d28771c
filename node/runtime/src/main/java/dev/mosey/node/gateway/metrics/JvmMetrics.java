package dev.mosey.node.gateway.metrics;

import com.sun.management.UnixOperatingSystemMXBean;
import java.io.File;
import java.io.IOException;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.lang.management.MemoryUsage;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Samples the daemon's JVM and process under the names that the Prometheus Java client uses. Only a
 * scrape calls this class, so the management beans are not loaded at start-up.
 */
final class JvmMetrics {
  private JvmMetrics() {}

  /** Returns the current values, keyed by series. Values that are unavailable are omitted. */
  static Map<String, Double> sample() {
    Map<String, Double> samples = new HashMap<>();
    MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
    addMemory(samples, "heap", memory.getHeapMemoryUsage());
    addMemory(samples, "nonheap", memory.getNonHeapMemoryUsage());
    for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
      String name = collector.getName();
      samples.put(
          PrometheusText.withLabel("jvm_gc_collection_seconds_count", "gc", name),
          (double) collector.getCollectionCount());
      samples.put(
          PrometheusText.withLabel("jvm_gc_collection_seconds_sum", "gc", name),
          collector.getCollectionTime() / 1e3);
    }
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    samples.put("jvm_threads_current", (double) threads.getThreadCount());
    samples.put("jvm_threads_daemon", (double) threads.getDaemonThreadCount());
    samples.put("jvm_threads_peak", (double) threads.getPeakThreadCount());
    addProcess(samples);
    return samples;
  }

  private static void addMemory(Map<String, Double> samples, String area, MemoryUsage usage) {
    samples.put(
        PrometheusText.withLabel("jvm_memory_used_bytes", "area", area), (double) usage.getUsed());
    samples.put(
        PrometheusText.withLabel("jvm_memory_committed_bytes", "area", area),
        (double) usage.getCommitted());
    samples.put(
        PrometheusText.withLabel("jvm_memory_max_bytes", "area", area), (double) usage.getMax());
  }

  private static void addProcess(Map<String, Double> samples) {
    samples.put(
        "process_start_time_seconds", ManagementFactory.getRuntimeMXBean().getStartTime() / 1e3);
    if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
      samples.put("process_cpu_seconds_total", system.getProcessCpuTime() / 1e9);
      samples.put("process_max_fds", (double) system.getMaxFileDescriptorCount());
    }
    // The bean's own count throws an Error when the process has run out of descriptors.
    String[] descriptors = new File("/proc/self/fd").list();
    if (descriptors != null) {
      // The listing includes the descriptor that was opened to read it.
      samples.put("process_open_fds", descriptors.length - 1.0);
    }
    residentBytes()
        .ifPresent(bytes -> samples.put("process_resident_memory_bytes", (double) bytes));
  }

  private static OptionalLong residentBytes() {
    try {
      return Files.readAllLines(Path.of("/proc/self/status"), StandardCharsets.ISO_8859_1).stream()
          .filter(line -> line.startsWith("VmRSS:"))
          .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) * 1024)
          .findFirst();
    } catch (IOException e) {
      return OptionalLong.empty();
    }
  }
}
