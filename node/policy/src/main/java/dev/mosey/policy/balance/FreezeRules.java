package dev.mosey.policy.balance;

/**
 * The thresholds at which a host freezes guests and accepts work again. {@code aboveLoad} and
 * {@code belowLoad} correspond to the red and blue marks in MOSIX's {@code freeze.conf}.
 *
 * @param aboveLoad the load above which guests are frozen (1.0 means one runnable process per
 *     core); 0 disables
 * @param belowLoad the load below which the host accepts work again, including frozen tasks; lower
 *     than {@code aboveLoad}, so that one freeze or thaw does not cross both thresholds
 * @param keepRunning the number of guests that keep running regardless of load
 * @param priorityMin only guests with this or a higher (less urgent) priority number are frozen
 * @param cooldownMillis the minimum time between two freezes, so that the load can reflect the
 *     first
 * @param memoryGraceMillis how long a memory shortage must last before a guest is frozen, which
 *     gives tasks time to migrate; 0 disables
 */
public record FreezeRules(
    double aboveLoad,
    double belowLoad,
    int keepRunning,
    int priorityMin,
    long cooldownMillis,
    long memoryGraceMillis) {
  /** Rules that disable automatic freezing. */
  public static final FreezeRules NEVER = new FreezeRules(0, 0, 0, 0, 0, 0);

  /**
   * Validates the thresholds.
   *
   * @throws IllegalArgumentException if {@code belowLoad} is not below {@code aboveLoad}
   */
  public FreezeRules {
    if (aboveLoad > 0 && !(belowLoad < aboveLoad)) {
      throw new IllegalArgumentException("freeze.below-load must be lower than freeze.above-load");
    }
  }

  /** True if high load triggers freezing. */
  public boolean freezesOnLoad() {
    return aboveLoad > 0;
  }

  /** True if a memory shortage triggers freezing. */
  public boolean freezesOnMemory() {
    return memoryGraceMillis > 0;
  }
}
