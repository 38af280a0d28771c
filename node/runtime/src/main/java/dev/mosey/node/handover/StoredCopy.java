package dev.mosey.node.handover;

import dev.mosey.node.store.disk.JsonFile;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** One copy on its home. Thread-safe; the methods that change its state block. */
final class StoredCopy {
  private final JsonFile<CopyState> file;
  private final Lock files = new ReentrantLock();
  private final ReturnSchedule schedule = new ReturnSchedule(now());
  private final PendingMisses misses = new PendingMisses();
  private volatile CopyState state;

  /** For each view, a sentence about the files that the last return has left open. */
  private volatile Map<String, String> heldByView = Map.of();

  StoredCopy(JsonFile<CopyState> file, CopyState state) {
    this.file = file;
    this.state = state;
  }

  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  /** Is held during a transfer or deletion. */
  Lock files() {
    return files;
  }

  PendingMisses misses() {
    return misses;
  }

  CopyState state() {
    return state;
  }

  @Nullable String heldNoteOf(String view) {
    return heldByView.get(view);
  }

  synchronized void update(UnaryOperator<CopyState> change) {
    CopyState changed = change.apply(state);
    if (!changed.equals(state)) {
      file.write(changed);
      state = changed;
    }
  }

  /** Must precede the acceptance of a job, so that a crash cannot lose its results. */
  synchronized void use(Set<Long> retriedJobs) {
    schedule.onUse(retriedJobs, now());
    update(old -> old.inUse(retriedJobs));
  }

  /** Like {@link #use}, for exactly one job. */
  synchronized void admit(Set<Long> retriedJobs) {
    schedule.onJobAdmitted();
    use(retriedJobs);
  }

  synchronized boolean isReturnDue(Map<Long, Integer> progress) {
    if (state.settled() && !progress.isEmpty()) {
      use(progress.keySet());
    }
    return !state.settled() && schedule.poll(progress, now());
  }

  synchronized boolean mayHaveNewResults(Map<Long, Integer> progress) {
    return !state.settled() && schedule.hasFinishedWork(progress);
  }

  synchronized Set<Long> arraysWithNews(Map<Long, Integer> progress) {
    return schedule.arraysWithNews(progress);
  }

  synchronized ReturnSchedule.Pass beginReturn(Map<Long, Integer> progress) {
    return schedule.begin(progress, now());
  }

  /**
   * Ends a return whose jobs were listed after the given time.
   *
   * @param problem one that concerns all views, or null
   */
  synchronized void endReturn(
      ReturnSchedule.Pass pass,
      long startMillis,
      boolean isDone,
      @Nullable String problem,
      Map<String, String> problemByView,
      Map<String, String> heldByView) {
    if (isDone) {
      this.heldByView = heldByView;
    }
    CopyState.Cutoff cutoff = new CopyState.Cutoff(startMillis, pass.unfinishedJobs());
    boolean hasProblem = problem != null || !problemByView.isEmpty();
    if (isDone && !hasProblem) {
      boolean isFinal = schedule.complete(pass, now());
      update(old -> old.afterReturn(cutoff, isFinal || old.settled()));
      return;
    }
    schedule.fail(pass, hasProblem, now());
    if (problem != null) {
      update(old -> old.withProblem(problem));
    } else if (isDone) {
      update(old -> old.afterPartialReturn(cutoff, problemByView));
    }
  }
}
