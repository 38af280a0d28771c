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
 * After a snapshot and from time to time, on a thread of its own: deletes the blobs that nobody
 * names and the output of what has left the history. A blob that was uploaded only lately may be
 * named by a submit that is still to come, so young ones are spared; less so where room runs short.
 *
 * <p>When little room is left for output, that of what ended the longest ago goes: else new jobs
 * would lose theirs.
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

  /** Whether it is time, though there was no snapshot: who mostly hosts writes few records. */
  boolean isDue() {
    long pause = spareMillis() / SWEEPS_PER_LIFE;
    return pause > 0 && !busy.get() && parts.bootClock().millis() - sweptAtMillis >= pause;
  }

  private void mark() {
    sweptAtMillis = parts.bootClock().millis();
    marks.addLast(new Mark(sweptAtMillis, parts.blobs().generation()));
  }

  /** Sweeps in the background; {@code keep} is what the books name. */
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

  /** What processes have left behind and nobody has fetched; after a while that is given up. */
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
