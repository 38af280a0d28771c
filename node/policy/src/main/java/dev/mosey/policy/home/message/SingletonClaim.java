package dev.mosey.policy.home.message;

import dev.mosey.protocol.id.JobId;
import java.util.Comparator;

/**
 * An unfinished job that may keep a singleton job with the same user and name from starting. Homes
 * exchange this record as JSON.
 *
 * @param submittedAt epoch milliseconds on the clock of the job's home
 * @param active true if the job is running or suspended, or is a singleton job that may start
 * @param contending true for a singleton job that is still waiting for its turn
 * @param blocker the job at another home for which a contending job waits, or null
 */
public record SingletonClaim(
    JobId job, long submittedAt, boolean active, boolean contending, JobId blocker) {
  /** The order in which jobs take turns. All homes agree on it, whatever their clocks show. */
  public static final Comparator<SingletonClaim> ORDER =
      Comparator.comparingLong(SingletonClaim::submittedAt).thenComparing(SingletonClaim::job);

  /**
   * True if the other job must wait for this one. A later contender may have searched the homes
   * before the other job existed, and may be about to start. It therefore blocks until it has
   * recorded that it waits for the other job.
   */
  public boolean blocks(SingletonClaim other) {
    return active || ORDER.compare(this, other) < 0 || (contending && !other.job.equals(blocker));
  }
}
