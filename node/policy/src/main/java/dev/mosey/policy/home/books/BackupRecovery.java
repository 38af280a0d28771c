package dev.mosey.policy.home.books;

/**
 * Describes job records that were restored from a backup and are therefore out of date.
 *
 * <p>Until every lease that the lost records may have granted has expired, a task recorded as
 * pending may be running, and a task recorded as running may have migrated. Job and attempt numbers
 * skip ahead so that they cannot collide with numbers issued after the backup.
 *
 * @param jobsBelow jobs with lower numbers were in the backup; 0 if no backup was restored
 * @param jobsFrom the first job number issued after the restore
 * @param leastIncarnation the lowest attempt number that a restored job is given after the restore
 */
public record BackupRecovery(long jobsBelow, long jobsFrom, int leastIncarnation) {

  /** The value for job records that were never restored from a backup. */
  public static final BackupRecovery NONE = new BackupRecovery(0, 0, 0);

  /** True if the job records were restored from a backup. */
  public boolean exists() {
    return jobsBelow > 0;
  }

  /** True if the job number lies in the gap that the restore skipped. */
  public boolean wasSkipped(long job) {
    return job >= jobsBelow && job < jobsFrom;
  }

  /** True if the job was in the backup. */
  public boolean contains(long job) {
    return job < jobsBelow;
  }

  /**
   * True if the attempt is known only from the backup, so the lost records may have started later
   * attempts.
   */
  public boolean contains(long job, int incarnation) {
    return contains(job) && incarnation < leastIncarnation;
  }

  /** Returns the attempt number that follows the given one. */
  public int nextIncarnation(long job, int incarnation) {
    return contains(job) ? Math.max(leastIncarnation, incarnation + 1) : incarnation + 1;
  }
}
