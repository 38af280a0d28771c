package dev.mosey.policy.host;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;

/**
 * The limits and timeouts of a host.
 *
 * @param offerTimeoutMillis how long to wait for a migration target to answer an offer
 * @param transferTimeoutMillis how long to wait for the target to fetch a small image
 * @param reservationMillis how long capacity stays reserved for an accepted guest that has not
 *     arrived
 * @param reportIntervalMillis the maximum interval between reports to a home
 * @param lingerMillis how long to keep reporting to a home after its last guest has left, so that
 *     the next guest starts without a round trip
 * @param checkpointMarginMillis how long before lease expiry a guest is checkpointed, if it
 *     supports that
 * @param sendTimesMax the number of report send times retained per home
 * @param reportGuestsMax the maximum number of finished guests per report
 * @param prefetchMillis how much work to prefetch per slot, estimated from recent run times; 0
 *     disables prefetching
 * @param prefetchMax the maximum number of prefetched guests
 * @param prefetchTimeoutMillis how long a prefetched guest waits for a slot before it returns to
 *     its home
 * @param batchMax the maximum number of tasks that a lane gets at once; 0 disables lanes
 * @param baseAgeMillis a live migration first takes a pre-copy checkpoint if the latest image is
 *     older than this; {@link Long#MAX_VALUE} disables that checkpoint
 */
public record HostPolicySettings(
    long offerTimeoutMillis,
    long transferTimeoutMillis,
    long reservationMillis,
    long reportIntervalMillis,
    long lingerMillis,
    long checkpointMarginMillis,
    int sendTimesMax,
    int reportGuestsMax,
    long prefetchMillis,
    int prefetchMax,
    long prefetchTimeoutMillis,
    int batchMax,
    long baseAgeMillis) {
  /** The defaults, which match {@code reference.conf}. */
  public static final HostPolicySettings DEFAULTS =
      new HostPolicySettings(
          /* offerTimeoutMillis= */ 8_000,
          /* transferTimeoutMillis= */ 60_000,
          /* reservationMillis= */ 90_000,
          /* reportIntervalMillis= */ 1_000,
          /* lingerMillis= */ 60_000,
          /* checkpointMarginMillis= */ 2_000,
          /* sendTimesMax= */ 256,
          /* reportGuestsMax= */ 250,
          /* prefetchMillis= */ 250,
          /* prefetchMax= */ 128,
          /* prefetchTimeoutMillis= */ 500,
          /* batchMax= */ 48,
          /* baseAgeMillis= */ 10_000);

  /** The assumed throughput of a slow link, used to extend timeouts for large images. */
  private static final long BYTES_PER_MILLI = 1_000;

  /** Returns how long after the checkpoint the target may take to fetch this image. */
  long transferTimeoutMillis(Image image) {
    return transferTimeoutMillis + transferMillis(image);
  }

  /**
   * Returns how long the target reserves capacity after an offer. The checkpoint may take the job's
   * grace period.
   */
  long reservationMillis(JobSpec spec) {
    return Math.max(reservationMillis, spec.graceMillis() + transferTimeoutMillis);
  }

  /** Returns how long the target reserves capacity after it is asked to fetch this image. */
  long reservationMillis(Image image) {
    return reservationMillis + transferMillis(image);
  }

  private static long transferMillis(Image image) {
    return image == null || image.blob() == null ? 0 : image.blob().bytes() / BYTES_PER_MILLI;
  }

  /** Returns how much longer a step may take that writes or copies an image of this size. */
  public static long preCopyMillis(long bytes) {
    return bytes / (10 * BYTES_PER_MILLI);
  }
}
