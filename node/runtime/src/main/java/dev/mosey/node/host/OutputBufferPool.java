package dev.mosey.node.host;

/**
 * The node-wide memory budget for output that tasks write beyond their windows while their homes
 * are unreachable. Thread-safe.
 */
final class OutputBufferPool {
  private static final int SHARE_OF_HEAP = 16;

  private long left;

  OutputBufferPool(long bytes) {
    left = bytes;
  }

  /**
   * Uses a small share of the heap, because handing the output to a new daemon needs several times
   * its size.
   */
  static OutputBufferPool ofHeap() {
    return new OutputBufferPool(Runtime.getRuntime().maxMemory() / SHARE_OF_HEAP);
  }

  /** Reserves up to the requested number of bytes, and returns the number reserved. */
  synchronized int take(int wanted) {
    int given = Math.clamp(left, 0, wanted);
    left -= given;
    return given;
  }

  /** Accounts for bytes reserved under the previous daemon, even if they exceed the budget. */
  synchronized void taken(int bytes) {
    left -= bytes;
  }

  synchronized void giveBack(int bytes) {
    left += bytes;
  }
}
