package dev.mosey.policy.home.books;

/**
 * The limits and timeouts of a home.
 *
 * @param jobsMax the maximum number of unfinished jobs
 * @param tasksMax the maximum number of unfinished tasks across all jobs
 * @param arrayMax the maximum number of tasks in one array
 * @param commandBytesMax the maximum total length of a program and its arguments
 * @param dependenciesMax the maximum number of dependencies per job
 * @param idempotencyKeysMax the number of idempotency keys to retain; the oldest is evicted first
 * @param leaseMillisDefault the lease duration for jobs that specify none
 * @param leaseMillisMin the shortest lease that a job may request
 * @param reportTimeoutMillis the time without a report after which a host's tasks are shown as
 *     unknown
 * @param ordersBytesMax the approximate maximum size of one orders message
 * @param renewMillis the minimum interval between lease renewals, which keeps frequent reports
 *     cheap
 * @param refusalMillis how long to avoid a host that lacks a job's command or directory
 * @param orderResendMillis how long an order that its host does not acknowledge is resent
 * @param fetchAttempts the maximum number of tries to fetch an image
 * @param poisonAfter a task is held after this many distinct nodes were lost while running it; 0
 *     disables the check
 * @param poisonWindowMillis node losses older than this are ignored
 * @param poisonCorrelationMillis node losses within this interval may have a common cause
 * @param backupGap how far job and attempt numbers skip ahead after a backup is restored
 * @param retry the backoff for failed tasks
 * @param circuitBreaker the settings for excluding hosts on which tasks keep failing
 * @param startNow the quotas of tasks that start regardless of load
 * @param shareHalfLifeMillis the half-life of fair-share usage
 * @param users the per-user limits
 */
public record BooksLimits(
    int jobsMax,
    int tasksMax,
    int arrayMax,
    int commandBytesMax,
    int dependenciesMax,
    int idempotencyKeysMax,
    long leaseMillisDefault,
    long leaseMillisMin,
    long reportTimeoutMillis,
    int ordersBytesMax,
    long renewMillis,
    long refusalMillis,
    long orderResendMillis,
    int fetchAttempts,
    int poisonAfter,
    long poisonWindowMillis,
    long poisonCorrelationMillis,
    BackupGap backupGap,
    Retry retry,
    CircuitBreakerSettings circuitBreaker,
    StartNow startNow,
    long shareHalfLifeMillis,
    UserLimits users) {
  /**
   * Quotas of tasks that automatically start regardless of load, as with {@code mosq run}.
   *
   * @param urgent the number of concurrent priority-0 tasks, in addition to {@code perUser}; 0
   *     disables
   * @param perUser a user's tasks start immediately while fewer than this many are running; 0
   *     disables
   */
  public record StartNow(int urgent, int perUser) {
    /** Disables automatic immediate starts. */
    public static final StartNow DISABLED = new StartNow(0, 0);

    boolean isDisabled() {
      return urgent == 0 && perUser == 0;
    }
  }

  /**
   * How far numbers skip ahead after a backup is restored. The gaps must exceed anything that can
   * have been issued since the backup.
   *
   * @param jobs the gap above the highest job number
   * @param attempts the gap above the highest attempt number
   */
  public record BackupGap(long jobs, int attempts) {}

  /**
   * The backoff settings for retrying failed tasks.
   *
   * @param backoffMillis the delay before the first retry; doubles with each further failure
   * @param backoffMaxMillis the maximum delay
   * @param avoidNodeMillis how long after the delay a task avoids the nodes on which it has failed
   */
  public record Retry(long backoffMillis, long backoffMaxMillis, long avoidNodeMillis) {
    /** Returns the retry delay, given the number of earlier failures. */
    public long delayMillis(int failures) {
      int doublings = Math.min(failures, Long.numberOfLeadingZeros(backoffMillis) - 2);
      return Math.min(backoffMaxMillis, backoffMillis << Math.max(0, doublings));
    }
  }

  /** The defaults, which match {@code reference.conf}. */
  public static final BooksLimits DEFAULTS =
      new BooksLimits(
          /* jobsMax= */ 200_000,
          /* tasksMax= */ 1_000_000,
          /* arrayMax= */ 100_000,
          /* commandBytesMax= */ 32 * 1024,
          /* dependenciesMax= */ 100,
          /* idempotencyKeysMax= */ 100_000,
          /* leaseMillisDefault= */ 10_000,
          /* leaseMillisMin= */ 2_000,
          /* reportTimeoutMillis= */ 5_000,
          /* ordersBytesMax= */ 48 * 1024,
          /* renewMillis= */ 500,
          /* refusalMillis= */ 600_000,
          /* orderResendMillis= */ 5_000,
          /* fetchAttempts= */ 5,
          /* poisonAfter= */ 2,
          /* poisonWindowMillis= */ 86_400_000,
          /* poisonCorrelationMillis= */ 300_000,
          new BackupGap(/* jobs= */ 1_000_000, /* attempts= */ 1_000),
          new Retry(
              /* backoffMillis= */ 1_000,
              /* backoffMaxMillis= */ 300_000,
              /* avoidNodeMillis= */ 30_000),
          new CircuitBreakerSettings(
              /* failureThreshold= */ 5,
              /* immediateFailureMillis= */ 10_000,
              /* windowMillis= */ 600_000,
              /* backoffMillis= */ 30_000,
              /* backoffMaxMillis= */ 1_800_000),
          StartNow.DISABLED,
          /* shareHalfLifeMillis= */ 3_600_000,
          UserLimits.NONE);
}
