package dev.mosey.node.home;

import dev.mosey.node.store.HistoryStore;
import dev.mosey.node.store.OutputStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes unreferenced blobs and the output of tasks that have left the history. Sweeps run on a
 * dedicated thread, after each snapshot and periodically. New blobs get a grace period, because an
 * upcoming submit may refer to them; the period shrinks as the store fills.
 *
 * <p>When the output store is nearly full, the output of the oldest finished tasks is deleted to
 * make space for new jobs.
 */
final class StorageSweeper implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StorageSweeper.class);

  /** Divides the retention of unreferenced blobs when the store is more than half full. */
  private static final int HALF_FULL_DIVISOR = 4;

  /** Applies above three quarters, where frequent large checkpoints would soon fill the store. */
  private static final int NEARLY_FULL_DIVISOR = 60;

  private static final int SWEEPS_PER_LIFE = 2;

  private record Mark(long atMillis, long generation) {}

  private final HomeDependencies parts;
  private final Deque<Mark> marks = new ArrayDeque<>();
  private final ExecutorService thread =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().name("mosey-sweep").daemon().factory());

  private final AtomicBoolean busy = new AtomicBoolean();
  private long sweptAtMillis;

  StorageSweeper(HomeDependencies parts) {
    this.parts = parts;
    mark();
  }

  private long spareMillis() {
    long spared = parts.settings().sweepAfter().toMillis();
    double used = parts.blobs().usedFraction();
    if (used > 0.75) {
      return spared / NEARLY_FULL_DIVISOR;
    }
    return used > 0.5 ? spared / HALF_FULL_DIVISOR : spared;
  }

  /**
   * True if a periodic sweep is due. A node that mostly runs guests writes too few snapshots to
   * rely on them.
   */
  boolean isDue() {
    long pause = spareMillis() / SWEEPS_PER_LIFE;
    return pause > 0 && !busy.get() && parts.bootClock().millis() - sweptAtMillis >= pause;
  }

  private void mark() {
    sweptAtMillis = parts.bootClock().millis();
    marks.addLast(new Mark(sweptAtMillis, parts.blobs().generation()));
  }

  /** Sweeps in the background, preserving everything in {@code keep}. */
  void sweep(LiveReferences keep) {
    long old = parts.bootClock().millis() - spareMillis();
    Mark upTo = null;
    while (!marks.isEmpty() && marks.peekFirst().atMillis <= old) {
      upTo = marks.pollFirst();
    }
    mark();
    long generation = upTo == null ? -1 : upTo.generation;
    busy.set(true);
    thread.execute(() -> sweep(keep, generation));
  }

  private void sweep(LiveReferences keep, long generation) {
    try {
      long freed = 0;
      if (generation >= 0) {
        Set<String> names = new HashSet<>(keep.blobs());
        names.addAll(parts.keptByOthers().get());
        names.addAll(filesThatWait());
        freed = parts.blobs().sweep(names, generation);
      }
      freed += delete(outputOfTheGone(keep));
      freed += delete(outputOfTheOldest(keep));
      LOG.debug("event=swept bytes={}", freed);
    } catch (RuntimeException failed) {
      LOG.warn("event=sweep-failed why=\"{}\"", failed.getMessage(), failed);
    } finally {
      busy.set(false);
    }
  }

  private long delete(List<ProcessId> gone) {
    if (!gone.isEmpty()) {
      parts.output().delete(gone);
    }
    return parts.output().compact();
  }

  private List<ProcessId> outputOfTheOldest(LiveReferences keep) {
    OutputStore output = parts.output();
    List<ProcessId> oldest = new ArrayList<>();
    if (output.bytes() < output.bytesMax() / 5 * 4) {
      return oldest;
    }
    HistoryStore history = parts.history().get();
    long[] tooMuch = {output.bytes() - output.bytesMax() / 5 * 3};
    history.visitByEnd(
        process -> {
          long size =
              output.state(process, OutputStore.STDOUT).size()
                  + output.state(process, OutputStore.STDERR).size();
          if (size > 0 && !keep.begun().contains(process)) {
            oldest.add(process);
            tooMuch[0] -= size;
          }
          return tooMuch[0] > 0;
        });
    LOG.info("event=output-crowded bytes={} deleted-of={}", output.bytes(), oldest.size());
    oldest.forEach(process -> history.get(process).ifPresent(entry -> sayGone(history, entry)));
    return oldest;
  }

  private static void sayGone(HistoryStore history, HistoryStore.Entry entry) {
    JobView job = HistoryRow.viewOf(entry);
    String note = "the output was deleted to free space for newer jobs";
    JobView without = job.left(added(job, note), job.files(), job.notice());
    CompletableFuture<Void> replaced =
        history.replace(entry, HistoryRow.entryOf(entry.process(), entry.endedAtMillis(), without));
    replaced.exceptionally(
        failed -> {
          LOG.warn("event=note-not-written process={}", entry.process(), failed);
          return null;
        });
  }

  private static String added(JobView job, String note) {
    return job.note() == null ? note : job.note() + "; " + note;
  }

  /**
   * Returns the blobs of result files that are waiting to be fetched, and expires those past their
   * retention.
   */
  private Set<String> filesThatWait() {
    HistoryStore history = parts.history().get();
    long oldest = parts.wallClock().millis() - parts.settings().filesKept().toMillis();
    Set<String> names = new HashSet<>();
    for (HistoryStore.Entry entry : history.open()) {
      JobView job = HistoryRow.viewOf(entry);
      if (job.files() != null && entry.endedAtMillis() >= oldest) {
        names.add(job.files().sha256());
      } else if (job.files() != null) {
        JobView without =
            job.left(
                added(
                    job,
                    "the result files were deleted because they were not fetched in time"
                        + " (mosd.home.files-kept)"),
                null,
                job.notice());
        history
            .replace(entry, HistoryRow.entryOf(entry.process(), entry.endedAtMillis(), without))
            .join();
      }
    }
    return names;
  }

  private List<ProcessId> outputOfTheGone(LiveReferences keep) {
    JobHistory history = new JobHistory(parts.history().get(), parts.name());
    NodeName home = parts.name();
    List<ProcessId> gone = new ArrayList<>();
    for (ProcessId process : parts.output().processes()) {
      if (process.home().equals(home)
          && process.job() <= keep.newestJob()
          && !keep.jobs().contains(process.job())
          && !history.knows(process)) {
        gone.add(process);
      }
    }
    return gone;
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
