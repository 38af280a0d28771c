package dev.mosey.node.stream;

import java.util.function.LongSupplier;

/**
 * Collects the garbage of bulk streams. Unacknowledged data lives long enough to reach the old
 * generation, which the serial collector enlarges rather than collects. The thresholds are
 * relative, so a large heap is collected rarely.
 */
final class HeapTrimmer {
  private static final double GROWTH_DURING_TRANSFER_MAX = 2;
  private static final double GROWTH_AFTER_TRANSFER_MAX = 1.125;

  private final LongSupplier heapBytes;
  private final Runnable collector;
  private long trimmedBytes;

  HeapTrimmer(LongSupplier heapBytes, Runnable collector) {
    this.heapBytes = heapBytes;
    this.collector = collector;
    this.trimmedBytes = heapBytes.getAsLong();
  }

  void onProgress() {
    trimAbove(GROWTH_DURING_TRANSFER_MAX);
  }

  void onTransferEnded() {
    trimAbove(GROWTH_AFTER_TRANSFER_MAX);
  }

  private synchronized void trimAbove(double growth) {
    if (heapBytes.getAsLong() > trimmedBytes * growth) {
      collector.run();
      trimmedBytes = heapBytes.getAsLong();
    }
  }
}
