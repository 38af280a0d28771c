package dev.mosey.policy.home.books;

/**
 * The settings of the circuit breaker.
 *
 * @param failureThreshold the number of consecutive failures that excludes a host; 0 disables the
 *     breaker
 * @param immediateFailureMillis a task that runs longer than this shows that the host works, even
 *     if it then fails
 * @param windowMillis failures and successes older than this are ignored
 * @param backoffMillis the delay before the first probe; doubles with each failed probe
 * @param backoffMaxMillis the maximum delay between probes
 */
public record CircuitBreakerSettings(
    int failureThreshold,
    long immediateFailureMillis,
    long windowMillis,
    long backoffMillis,
    long backoffMaxMillis) {
  /** Never excludes a host for failing tasks. */
  public static final CircuitBreakerSettings DISABLED = new CircuitBreakerSettings(0, 0, 0, 0, 0);
}
