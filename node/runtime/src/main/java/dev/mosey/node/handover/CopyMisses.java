package dev.mosey.node.handover;

import dev.mosey.node.files.daemon.Miss;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.MissAction;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Decides whether a task waits for a path that its copy lacks, and asks the origin for it. */
public final class CopyMisses implements Miss.Handler {
  private static final long ANSWER_MILLIS = 1_000;

  private final StoredCopies stored;
  private final CopyCluster cluster;
  private final Executor blockingExecutor;

  public CopyMisses(StoredCopies stored, CopyCluster cluster, Executor blockingExecutor) {
    this.stored = stored;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
  }

  @Override
  public CompletableFuture<Boolean> onMiss(JobSpec spec, Miss miss) {
    String viewFile = CopyLayout.viewOf(spec);
    String id = CopyLayout.idOf(viewFile);
    StoredCopy copy = stored.find(id);
    if (viewFile == null || id == null || copy == null) {
      return waitBriefly(new CompletableFuture<>());
    }
    String view = CopyNotes.nameOf(viewFile);
    boolean isAvailable =
        cluster.isReachable(copy.state().origin()) && !copy.misses().hasFailed(view, miss.need());
    boolean maySkip = spec.options().get(OptionKey.MISSING).orElse(null) == OptionKey.Missing.SKIP;
    if (MissAction.of(absenceOf(spec, miss), isAvailable, maySkip) == MissAction.SKIP) {
      copy.misses().withdraw(view, miss);
      return CompletableFuture.supplyAsync(
          () -> tryToRecord(copy, view, miss.task().job(), miss.displayName()), blockingExecutor);
    }
    CompletableFuture<Void> arrival = copy.misses().add(view, miss, StoredCopy.now());
    stored.requestMissingFiles(id, copy);
    return waitBriefly(arrival);
  }

  private static MissAction.Absence absenceOf(JobSpec spec, Miss miss) {
    if (miss.isExcluded()) {
      return MissAction.Absence.EXCLUDED;
    }
    return Need.isHidden(FileNames.text(miss.need().path()), spec.exports().directories())
        ? MissAction.Absence.HIDDEN
        : MissAction.Absence.VISIBLE;
  }

  private static CompletableFuture<Boolean> waitBriefly(CompletableFuture<Void> arrival) {
    return arrival
        .thenApply(_ -> false)
        .completeOnTimeout(false, ANSWER_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** A return that is under way would still pass on the job's deletions, so it must end first. */
  private static boolean tryToRecord(StoredCopy copy, String view, long job, String path) {
    boolean isDoubtful = copy.state().doubtfulViews().contains(view);
    try {
      if (!isDoubtful && !copy.files().tryLock(ANSWER_MILLIS, TimeUnit.MILLISECONDS)) {
        return false;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
    try {
      record(copy, view, job, path);
      return true;
    } finally {
      if (!isDoubtful) {
        copy.files().unlock();
      }
    }
  }

  /** Records a path that a job has missed in a copy that fetches nothing; blocks. */
  public void onOmitted(JobSpec spec, long job, String path) {
    String viewFile = CopyLayout.viewOf(spec);
    StoredCopy copy = stored.find(CopyLayout.idOf(viewFile));
    if (viewFile != null && copy != null) {
      record(copy, CopyNotes.nameOf(viewFile), job, path);
    }
  }

  private static void record(StoredCopy copy, String view, long job, String path) {
    CopyState.Omission omission =
        new CopyState.Omission(job, path, view, System.currentTimeMillis());
    copy.update(state -> state.withOmission(omission));
  }
}
