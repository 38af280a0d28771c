package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import java.util.Comparator;
import java.util.List;

/**
 * The stored form of the job records at one point in time. Evicted jobs exist only in the history.
 *
 * @param home the home that owns the records
 * @param storeId generated with the data directory; null if the records have never been opened
 * @param epoch see {@code BooksId}
 * @param opening the number of times the records have been opened; see {@code BooksId}
 * @param nextJob the next job number
 * @param firstRank the lowest rank assigned by moving a job to the front
 * @param lastRank the highest rank assigned by moving a job to the back
 * @param jobs all known jobs, ordered by number
 * @param ended the numbers of the finished jobs, in order of completion
 * @param keys the idempotency keys, oldest first
 * @param lost the node losses, oldest first; absent in older snapshots
 * @param fromBackup the state of the last backup restore; absent in older snapshots
 */
public record BooksSnapshot(
    NodeName home,
    String storeId,
    long epoch,
    long opening,
    long nextJob,
    long firstRank,
    long lastRank,
    List<JobPart> jobs,
    List<Long> ended,
    List<KeyPart> keys,
    List<LostNodePart> lost,
    BackupRecovery fromBackup) {
  /** Supplies defaults for fields that older snapshots lack. */
  public BooksSnapshot {
    fromBackup = fromBackup == null ? BackupRecovery.NONE : fromBackup;
    lost = lost == null ? List.of() : List.copyOf(lost);
  }

  /**
   * The stored form of a {@link Job}. {@code endings} groups finished tasks by exit, {@code
   * elements} holds the individual task states, {@code met} lists the satisfied tasks per
   * dependency, and {@code heldFor} is the reason for an automatic hold. {@code updates} is null
   * for a job that is as submitted, and {@code singleton} until its first singleton check. {@code
   * heldTasks} lists the held tasks without a task state, or is null.
   */
  public record JobPart(
      long number,
      JobSpec spec,
      String key,
      boolean held,
      int priority,
      long rank,
      long submittedAt,
      long endedAt,
      List<Run> waiting,
      List<ExitPart> endings,
      List<TaskState> elements,
      List<List<Run>> met,
      String heldFor,
      UpdatesPart updates,
      SingletonPart singleton,
      List<Run> heldTasks) {
    /** Replaces absent lists with empty ones. */
    public JobPart {
      waiting = waiting == null ? List.of() : List.copyOf(waiting);
      endings = endings == null ? List.of() : List.copyOf(endings);
      elements = elements == null ? List.of() : List.copyOf(elements);
      met = met == null ? List.of() : List.copyOf(met);
    }
  }

  /**
   * The specifications that updates have replaced: the submitted one, and those of placed tasks.
   */
  public record UpdatesPart(JobSpec submitted, List<PlacedSpecPart> placed) {}

  /** Tasks that were placed under an earlier specification. */
  public record PlacedSpecPart(JobSpec spec, List<Run> tasks) {}

  /** The result of a job's last singleton check; {@code blocker} is null if the job may start. */
  public record SingletonPart(JobId blocker) {}

  /** Tasks that finished with the same exit. */
  public record ExitPart(RecordedExit ending, List<Run> tasks) {
    /** Orders by the position of the first task. */
    static final Comparator<ExitPart> ORDER =
        Comparator.comparingInt(part -> part.tasks.get(0).from());
  }

  /**
   * An idempotency key and the job that was submitted with it.
   *
   * @param digest the job's {@link JobSpec#requestDigest}; null until the job is evicted, or if an
   *     older version evicted it
   */
  public record KeyPart(String key, long job, Long digest) {}

  /** A user's fair-share usage in core-seconds, as of {@code atMillis}. */
  public record UsagePart(String user, double seconds, long atMillis) {}

  /** A node that was lost, and the jobs of this home that ran there. */
  public record LostNodePart(NodeName node, long atMillis, List<Long> jobs) {
    /** Copies the list. */
    public LostNodePart {
      jobs = List.copyOf(jobs);
    }
  }
}
