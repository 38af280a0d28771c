package dev.mosey.node.query;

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
import org.jspecify.annotations.NullUnmarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the CPU and memory usage of this home's tasks over time and across migrations. Finished
 * tasks are retained until the size limit is reached. After a restart, the histories are restored
 * as of the last flush.
 */
@NullUnmarked
public final class TaskUsageHistories {
  private static final Logger LOG = LoggerFactory.getLogger(TaskUsageHistories.class);
  private static final ObjectMapper CBOR = Json.mapper(new CBORFactory());
  private static final int TASKS_MAX = 2_000;

  private final InstantSource clock;
  private final Path file;
  private final Map<ProcessId, UsageHistory> histories = new HashMap<>();
  private boolean isDirty;

  /** Loads the histories from the file, if it exists. */
  public TaskUsageHistories(InstantSource clock, Path file) {
    this.clock = clock;
    this.file = file;
    try {
      if (Files.exists(file)) {
        CBOR.readValue(Files.readAllBytes(file), Snapshot.class)
            .curves()
            .forEach((id, state) -> histories.put(ProcessId.parse(id), new UsageHistory(state)));
      }
    } catch (IOException | RuntimeException e) {
      histories.clear();
      logFailure(e);
    }
  }

  private record Snapshot(Map<String, UsageHistory.State> curves) {}

  /** Writes all histories to the file if anything has changed. Blocks. */
  public void flush() {
    Map<String, UsageHistory.State> states = new TreeMap<>();
    synchronized (this) {
      if (!isDirty) {
        return;
      }
      isDirty = false;
      histories.forEach((id, history) -> states.put(id.toString(), history.state()));
    }
    Path temporaryFile = file.resolveSibling(file.getFileName() + ".new");
    try {
      Files.write(temporaryFile, CBOR.writeValueAsBytes(new Snapshot(states)));
      Files.move(temporaryFile, file, ATOMIC_MOVE, REPLACE_EXISTING);
    } catch (IOException e) {
      logFailure(e);
    }
  }

  private static void logFailure(Exception failure) {
    LOG.warn("event=usage-not-kept reason=\"{}\"", failure.toString());
  }

  /** Adds a sample for each running task. */
  public synchronized void add(Map<ProcessId, Report.Guest> runningTasks) {
    if (histories.size() + runningTasks.size() > TASKS_MAX) {
      histories.keySet().retainAll(runningTasks.keySet());
    }
    runningTasks.forEach((id, guest) -> add(id, guest.cpuMillis(), guest.rssBytes()));
  }

  private void add(ProcessId id, long cpuMillis, long rssBytes) {
    if (histories.size() < TASKS_MAX || histories.containsKey(id)) {
      histories
          .computeIfAbsent(id, key -> new UsageHistory())
          .add(clock.millis(), cpuMillis, rssBytes);
      isDirty = true;
    }
  }

  /** Returns a task's history, first adding a current sample if the task is running. */
  public synchronized UsageHistory.Columns historyOf(JobView job) {
    ProcessId id = ProcessId.parse(job.id());
    if (job.ended() == null && job.cpuSeconds() != null && job.rssBytes() != null) {
      add(id, Math.round(1_000 * job.cpuSeconds()), job.rssBytes());
    }
    return histories.getOrDefault(id, new UsageHistory()).columns();
  }
}
