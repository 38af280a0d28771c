package dev.mosey.linux;

/** Returns a helper's heap to the system after a burst of work, which an idle JVM never does. */
public final class HelperHeap {
  private static final long INTERVAL_MILLIS = 10_000;
  private static final long GROWTH_BYTES = 8 << 20;

  private long trimmedBytes = Runtime.getRuntime().totalMemory();
  private long dueMillis = Long.MIN_VALUE;
  private boolean wasBusy;

  /**
   * Collects garbage if the heap has grown, or if the work has ended. Called from the main loop.
   */
  public void maintain(boolean isBusy, long nowMillis) {
    wasBusy |= isBusy;
    if (nowMillis < dueMillis) {
      return;
    }
    dueMillis = nowMillis + INTERVAL_MILLIS;
    if ((wasBusy && !isBusy) || Runtime.getRuntime().totalMemory() > trimmedBytes + GROWTH_BYTES) {
      System.gc();
      trimmedBytes = Runtime.getRuntime().totalMemory();
    }
    wasBusy = isBusy;
  }
}
