package dev.mosey.policy.host;

import dev.mosey.protocol.id.JobId;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.NullMarked;

/** Decides from a host's recent measurements which arrays run in lanes, and in what batches. */
@NullMarked
final class LaneHistory {
  /** A lane promotes a task that runs this long; see {@code lane.c}. */
  private static final long SHORT_TASK_MILLIS = 100;

  /** The work in one batch, during which the host cannot give the slot to another job. */
  private static final long BATCH_MILLIS = 80;

  private static final double SMOOTHING_FACTOR = 0.25;
  private static final int JOBS_MAX = 64;
  private static final int BACKOFF_TASKS_MAX = 1_024;

  /**
   * The measurements of one array.
   *
   * @param streak the number of tasks that have finished in lanes since the last promotion
   * @param backoff how many tasks ran alone after the last failure of a lane
   * @param remainingBackoff how many of them have yet to finish
   */
  private record Entry(double meanMillis, int streak, int backoff, int remainingBackoff) {
    double meanWith(long runMillis) {
      // One long task must not keep many short ones out of the lanes.
      long sampleMillis = Math.clamp(runMillis, 1, 3 * SHORT_TASK_MILLIS);
      return meanMillis + SMOOTHING_FACTOR * (sampleMillis - meanMillis);
    }
  }

  private final SequencedMap<JobId, Entry> byJob = new LinkedHashMap<>();

  void copyFrom(LaneHistory other) {
    byJob.putAll(other.byJob);
  }

  /** Returns the size limit of a batch that begins with this task, or 0 if it must run alone. */
  int batchSize(Guest guest) {
    Entry entry = byJob.get(guest.id().jobId());
    if (entry == null
        || entry.meanMillis() >= SHORT_TASK_MILLIS
        || entry.remainingBackoff() > 0
        || !LaneSharing.isEligible(guest)) {
      return 0;
    }
    return Math.clamp((long) (BATCH_MILLIS / entry.meanMillis()), 1, entry.streak() + 1);
  }

  /** Records a task that has run alone, or was promoted. */
  void onExitedAlone(Guest guest, long runMillis) {
    if (!guest.id().isElement()) {
      return;
    }
    Entry old = byJob.getOrDefault(guest.id().jobId(), new Entry(Math.max(1, runMillis), 0, 0, 0));
    put(
        guest.id().jobId(),
        new Entry(
            old.meanWith(runMillis),
            old.streak(),
            old.backoff(),
            Math.max(0, old.remainingBackoff() - 1)));
  }

  void onExitedInLane(JobId job, long runMillis) {
    Entry old = byJob.get(job);
    if (old != null) {
      int streak = Math.min(old.streak() + 1, (int) BATCH_MILLIS);
      put(job, new Entry(old.meanWith(runMillis), streak, 0, old.remainingBackoff()));
    }
  }

  void onPromoted(JobId job) {
    byJob.computeIfPresent(
        job, (_, old) -> new Entry(old.meanMillis(), 0, old.backoff(), old.remainingBackoff()));
  }

  /** The next tasks run alone, which reports any error of their own in the usual way. */
  void onLaneFailed(JobId job) {
    byJob.computeIfPresent(
        job,
        (_, old) -> {
          int backoff = Math.clamp(2L * old.backoff(), 1, BACKOFF_TASKS_MAX);
          return new Entry(old.meanMillis(), 0, backoff, backoff);
        });
  }

  private void put(JobId job, Entry entry) {
    byJob.putLast(job, entry);
    if (byJob.size() > JOBS_MAX) {
      byJob.pollFirstEntry();
    }
  }
}
