package dev.mosey.node.home;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.home.journal.LiveReferences;
import dev.mosey.node.home.journal.PersistentHomeState;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.CheckpointAllowance;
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

  /** Divides the grace period of unreferenced blobs when the store is more than half full. */
  private static final int HALF_FULL_DIVISOR = 4;

  /**
   * Divides the grace period when the store is more than three quarters full, because frequent
   * large checkpoints would soon fill the rest.
   */
  private static final int NEARLY_FULL_DIVISOR = 60;

  private static final int SWEEPS_PER_GRACE_PERIOD = 2;

  /** In a store with less content, superseded checkpoints wait for a sweep unless it is filling. */
  private static final long IMAGE_SWEEP_BYTES_MIN = 64 << 20;

  private static final double IMAGE_SWEEP_FRACTION_MIN = 0.25;
  private static final long IMAGE_SWEEP_INTERVAL_MILLIS = 3_000;

  /** Listing the references of a long queue takes the actor's time, so it happens less often. */
  private static final int PAUSE_PER_LISTING_TIME = 100;

  private record GenerationMark(long atMillis, long generation) {}

  private final HomeDependencies dependencies;
  private final Deque<GenerationMark> marks = new ArrayDeque<>();
  private final ExecutorService executor =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().name("mosey-sweep").daemon().factory());

  private final AtomicBoolean isSweeping = new AtomicBoolean();
  private final ImageSweep imageSweep;
  private long sweptAtMillis;
  private long imagesDueMillis;

  StorageSweeper(HomeDependencies dependencies) {
    this.dependencies = dependencies;
    this.imageSweep = new ImageSweep(dependencies.blobs());
    recordGeneration();
  }

  private long gracePeriodMillis() {
    long graceMillis = dependencies.settings().sweepAfter().toMillis();
    double usedFraction = dependencies.blobs().usedFraction();
    if (usedFraction > 0.75) {
      return graceMillis / NEARLY_FULL_DIVISOR;
    }
    return usedFraction > 0.5 ? graceMillis / HALF_FULL_DIVISOR : graceMillis;
  }

  /**
   * True if a periodic sweep is due. A node that mostly runs guests writes too few snapshots to
   * rely on them.
   */
  boolean isDue() {
    long intervalMillis = gracePeriodMillis() / SWEEPS_PER_GRACE_PERIOD;
    return intervalMillis > 0
        && !isSweeping.get()
        && dependencies.bootClock().millis() - sweptAtMillis >= intervalMillis;
  }

  void onCommitted(List<BooksEvent> events) {
    for (BooksEvent event : events) {
      if (event instanceof BooksEvent.Checkpointed stored) {
        dependencies.blobs().checkpointSpace().onReferenced(stored.image().blob());
      }
    }
  }

  boolean areImagesDue() {
    return !isSweeping.get()
        && dependencies.bootClock().millis() >= imagesDueMillis
        && (dependencies.blobs().localBytes() > IMAGE_SWEEP_BYTES_MIN
            || dependencies.blobs().usedFraction() > IMAGE_SWEEP_FRACTION_MIN);
  }

  /** Deletes only superseded checkpoints, in the background. */
  void sweepImages(PersistentHomeState state) {
    long startMillis = dependencies.bootClock().millis();
    LiveReferences references = LiveReferences.of(state);
    long listingMillis = dependencies.bootClock().millis() - startMillis;
    imagesDueMillis =
        startMillis
            + Math.clamp(
                PAUSE_PER_LISTING_TIME * listingMillis,
                IMAGE_SWEEP_INTERVAL_MILLIS,
                10 * IMAGE_SWEEP_INTERVAL_MILLIS);
    isSweeping.set(true);
    executor.execute(() -> runSweep(() -> deleteImages(references)));
  }

  private void deleteImages(LiveReferences references) {
    BlobReferences pinned = dependencies.storage().pinnedBlobs().get();
    Set<String> images = union(references.images(), pinned.images());
    Set<String> otherBlobs = union(references.blobs(), pinned.all());
    CheckpointAllowance space = dependencies.blobs().checkpointSpace().allowance();
    if (CheckpointRules.keepsPreviousCheckpoint(space)) {
      images.addAll(references.fallbacks());
    } else {
      otherBlobs.removeAll(references.fallbacks());
      imageSweep.release(references.fallbacks());
    }
    imageSweep.run(images, otherBlobs);
  }

  private static Set<String> union(Set<String> first, Set<String> second) {
    Set<String> hashes = new HashSet<>(first);
    hashes.addAll(second);
    return hashes;
  }

  private void runSweep(Runnable sweep) {
    try {
      sweep.run();
    } catch (RuntimeException e) {
      LOG.warn("event=sweep-failed why=\"{}\"", e.getMessage(), e);
    } finally {
      isSweeping.set(false);
    }
  }

  private void recordGeneration() {
    sweptAtMillis = dependencies.bootClock().millis();
    marks.addLast(new GenerationMark(sweptAtMillis, dependencies.blobs().generation()));
  }

  /** Sweeps in the background, preserving everything in {@code references}. */
  void sweep(LiveReferences references) {
    long cutoffMillis = dependencies.bootClock().millis() - gracePeriodMillis();
    GenerationMark expiredMark = null;
    while (!marks.isEmpty() && marks.peekFirst().atMillis <= cutoffMillis) {
      expiredMark = marks.pollFirst();
    }
    recordGeneration();
    long generation = expiredMark == null ? -1 : expiredMark.generation;
    isSweeping.set(true);
    executor.execute(() -> runSweep(() -> sweep(references, generation)));
  }

  private void sweep(LiveReferences references, long generation) {
    long freedBytes = 0;
    if (generation >= 0) {
      Set<String> retainedBlobs =
          union(references.blobs(), dependencies.storage().pinnedBlobs().get().all());
      retainedBlobs.addAll(expireAndListResultBlobs());
      freedBytes = dependencies.blobs().sweep(retainedBlobs, generation);
    }
    freedBytes += deleteOutput(findOrphanedOutput(references));
    freedBytes += deleteOutput(selectOutputToEvict(references));
    LOG.debug("event=swept bytes={}", freedBytes);
  }

  private long deleteOutput(List<ProcessId> tasks) {
    if (!tasks.isEmpty()) {
      dependencies.storage().output().delete(tasks);
    }
    return dependencies.storage().output().compact();
  }

  private List<ProcessId> selectOutputToEvict(LiveReferences references) {
    OutputStore output = dependencies.storage().output();
    List<ProcessId> oldestTasks = new ArrayList<>();
    if (output.bytes() < output.bytesMax() / 5 * 4) {
      return oldestTasks;
    }
    HistoryStore history = dependencies.storage().history().get();
    long[] excessBytes = {output.bytes() - output.bytesMax() / 5 * 3};
    history.visitByEndTime(processId -> {
      long size =
          output.state(processId, OutputStore.STDOUT).size()
              + output.state(processId, OutputStore.STDERR).size();
      if (size > 0 && !references.startedTasks().contains(processId)) {
        oldestTasks.add(processId);
        excessBytes[0] -= size;
      }
      return excessBytes[0] > 0;
    });
    LOG.info("event=output-crowded bytes={} deleted-of={}", output.bytes(), oldestTasks.size());
    oldestTasks.forEach(
        processId -> history.get(processId).ifPresent(entry -> noteOutputDeleted(history, entry)));
    return oldestTasks;
  }

  private static void noteOutputDeleted(HistoryStore history, HistoryStore.Entry entry) {
    JobView job = HistoryRow.viewOf(entry);
    String note = "the output was deleted to free space for newer jobs";
    JobView updatedJob = job.left(appendNote(job, note), job.files(), job.notice());
    CompletableFuture<Void> write =
        history.replace(
            entry, HistoryRow.entryOf(entry.processId(), entry.endedAtMillis(), updatedJob));
    write.exceptionally(e -> {
      LOG.warn("event=note-not-written process={}", entry.processId(), e);
      return null;
    });
  }

  private static String appendNote(JobView job, String note) {
    return job.note() == null ? note : job.note() + "; " + note;
  }

  /**
   * Returns the blobs of result files that are waiting to be fetched, and expires those past their
   * retention.
   */
  private Set<String> expireAndListResultBlobs() {
    HistoryStore history = dependencies.storage().history().get();
    long cutoffMillis =
        dependencies.wallClock().millis() - dependencies.settings().fileRetention().toMillis();
    Set<String> retainedBlobs = new HashSet<>();
    for (HistoryStore.Entry entry : history.openEntries()) {
      JobView job = HistoryRow.viewOf(entry);
      if (job.files() != null && entry.endedAtMillis() >= cutoffMillis) {
        retainedBlobs.add(job.files().sha256());
      } else if (job.files() != null) {
        JobView updatedJob =
            job.left(
                appendNote(
                    job,
                    "the result files were deleted because they were not fetched in time"
                        + " (mosd.home.files-kept)"),
                /* resultFiles= */ null,
                job.notice());
        history
            .replace(
                entry, HistoryRow.entryOf(entry.processId(), entry.endedAtMillis(), updatedJob))
            .join();
      }
    }
    return retainedBlobs;
  }

  private List<ProcessId> findOrphanedOutput(LiveReferences references) {
    JobHistory history =
        new JobHistory(dependencies.storage().history().get(), dependencies.name());
    NodeName home = dependencies.name();
    List<ProcessId> tasks = new ArrayList<>();
    for (ProcessId processId : dependencies.storage().output().processes()) {
      if (processId.home().equals(home)
          && processId.job() <= references.newestJob()
          && !references.jobs().contains(processId.job())
          && !history.contains(processId)) {
        tasks.add(processId);
      }
    }
    return tasks;
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
