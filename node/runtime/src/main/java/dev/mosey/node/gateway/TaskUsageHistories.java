package dev.mosey.node.gateway;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.policy.load.UsageHistory;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the CPU and memory usage of this home's tasks over time and across migrations. Finished
 * tasks are retained until the size limit is reached. After a restart, the histories are restored
 * as of the last flush.
 */
final class TaskUsageHistories {
  private static final Logger LOG = LoggerFactory.getLogger(TaskUsageHistories.class);
  private static final ObjectMapper CBOR = Json.mapper(new CBORFactory());
  private static final int PROCESSES_MOST = 2_000;

  private final InstantSource clock;
  private final Path file;
  private final Map<ProcessId, UsageHistory> curves = new HashMap<>();
  private boolean changed;

  /** Loads the histories from the file, if it exists. */
  TaskUsageHistories(InstantSource clock, Path file) {
    this.clock = clock;
    this.file = file;
    try {
      if (Files.exists(file)) {
        CBOR.readValue(Files.readAllBytes(file), Kept.class)
            .curves()
            .forEach((id, state) -> curves.put(ProcessId.parse(id), new UsageHistory(state)));
      }
    } catch (IOException | RuntimeException damaged) {
      curves.clear();
      failed(damaged);
    }
  }

  private record Kept(Map<String, UsageHistory.State> curves) {}

  /** Writes all histories to the file if anything has changed. Blocks. */
  void keep() {
    Map<String, UsageHistory.State> all = new TreeMap<>();
    synchronized (this) {
      if (!changed) {
        return;
      }
      changed = false;
      curves.forEach((id, curve) -> all.put(id.toString(), curve.state()));
    }
    Path written = file.resolveSibling(file.getFileName() + ".new");
    try {
      Files.write(written, CBOR.writeValueAsBytes(new Kept(all)));
      Files.move(written, file, ATOMIC_MOVE, REPLACE_EXISTING);
    } catch (IOException full) {
      failed(full);
    }
  }

  private static void failed(Exception failure) {
    LOG.warn("event=usage-not-kept reason=\"{}\"", failure.toString());
  }

  /** Adds a sample for each running task. */
  synchronized void add(Map<ProcessId, Report.Guest> running) {
    if (curves.size() + running.size() > PROCESSES_MOST) {
      curves.keySet().retainAll(running.keySet());
    }
    running.forEach((id, guest) -> add(id, guest.cpuMillis(), guest.rssBytes()));
  }

  private void add(ProcessId id, long cpuMillis, long rssBytes) {
    if (curves.size() < PROCESSES_MOST || curves.containsKey(id)) {
      curves
          .computeIfAbsent(id, none -> new UsageHistory())
          .add(clock.millis(), cpuMillis, rssBytes);
      changed = true;
    }
  }

  /** Returns a task's history, first adding a current sample if the task is running. */
  synchronized UsageHistory.Columns of(JobView job) {
    ProcessId id = ProcessId.parse(job.id());
    if (job.ended() == null && job.cpuSeconds() != null && job.rssBytes() != null) {
      add(id, Math.round(1_000 * job.cpuSeconds()), job.rssBytes());
    }
    return curves.getOrDefault(id, new UsageHistory()).columns();
  }
}
