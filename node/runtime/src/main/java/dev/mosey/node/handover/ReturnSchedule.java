package dev.mosey.node.handover;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the results in one copy return: whenever tasks have finished, and once more after
 * the last job. Progress maps each unfinished job to its number of finished tasks. Times are
 * monotonic. Not thread-safe.
 */
final class ReturnSchedule {
  /** Covers a job that is being accepted, and the output files of a cancelled one. */
  private static final long SETTLE_MILLIS = 10_000;

  private static final long RETRY_MILLIS = 10_000;
  private static final long PAUSE_MILLIS_MAX = 60_000;

  /** While jobs run, returns take at most this share of the time. */
  private static final int PAUSE_FACTOR = 10;

  /** A return that is under way. */
  static final class Pass {
    private final long startMillis;
    private final Map<Long, Integer> progress;
    private final Set<Long> unfinishedJobs;
    private boolean isOutdated;
    private boolean isComplete;
    private int admittedJobs;

    private Pass(long startMillis, Map<Long, Integer> progress) {
      this.startMillis = startMillis;
      this.progress = progress;
      this.unfinishedJobs = new HashSet<>(progress.keySet());
    }

    /** Returns the jobs that may write further results, apart from those submitted since. */
    Set<Long> unfinishedJobs() {
      return Set.copyOf(unfinishedJobs);
    }
  }

  private long activeMillis;
  private long retryMillis;
  private long pausedUntilMillis;
  private @Nullable Pass last;
  private Map<Long, Integer> returnedProgress = Map.of();

  ReturnSchedule(long nowMillis) {
    activeMillis = nowMillis;
    retryMillis = nowMillis;
    pausedUntilMillis = nowMillis;
  }

  /** Records that a job is about to be accepted or retried. */
  void onUse(Set<Long> retriedJobs, long nowMillis) {
    activeMillis = nowMillis;
    if (last != null) {
      last.isOutdated = true;
      last.unfinishedJobs.addAll(retriedJobs);
    }
  }

  /** Counts a new or retried job, which may finish before it appears in any progress. */
  void onJobAdmitted() {
    if (last != null) {
      last.admittedJobs++;
    }
  }

  /** True if a job or task may have finished since the last complete return. */
  boolean hasFinishedWork(Map<Long, Integer> progress) {
    Pass pass = last;
    return pass == null
        || !pass.isComplete
        || !progress.keySet().containsAll(pass.progress.keySet())
        || progress.size() < pass.progress.size() + pass.admittedJobs
        || progress.entrySet().stream()
            .anyMatch(job -> !job.getValue().equals(pass.progress.getOrDefault(job.getKey(), 0)));
  }

  /** Returns the unfinished jobs of which a task has finished since the last complete return. */
  Set<Long> arraysWithNews(Map<Long, Integer> progress) {
    return progress.entrySet().stream()
        .filter(
            job -> job.getValue() > 0 && !job.getValue().equals(returnedProgress.get(job.getKey())))
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  /** Returns true if the origin should be asked to collect now. */
  boolean poll(Map<Long, Integer> progress, long nowMillis) {
    boolean hasNews = last == null || last.isOutdated || !last.progress.equals(progress);
    if (!progress.isEmpty()) {
      activeMillis = nowMillis;
    }
    boolean isDue =
        progress.isEmpty()
            ? hasNews || nowMillis - activeMillis >= SETTLE_MILLIS
            : hasNews && nowMillis >= pausedUntilMillis;
    if (!isDue || nowMillis < retryMillis) {
      return false;
    }
    retryMillis = nowMillis + RETRY_MILLIS;
    return true;
  }

  Pass begin(Map<Long, Integer> progress, long nowMillis) {
    last = new Pass(nowMillis, progress);
    return last;
  }

  /** Returns true if no further return is needed. */
  boolean complete(Pass pass, long nowMillis) {
    pass.isComplete = true;
    returnedProgress = pass.progress;
    retryMillis = nowMillis;
    pausedUntilMillis =
        nowMillis + Math.min(PAUSE_MILLIS_MAX, PAUSE_FACTOR * (nowMillis - pass.startMillis));
    return pass.progress.isEmpty()
        && !pass.isOutdated
        && pass.startMillis - activeMillis >= SETTLE_MILLIS;
  }

  /** A problem needs the user's attention, while an interruption passes by itself. */
  void fail(Pass pass, boolean hasProblem, long nowMillis) {
    pass.isOutdated = true;
    retryMillis = nowMillis + (hasProblem ? PAUSE_MILLIS_MAX : 0);
  }
}
