package dev.mosey.node.host;

/**
 * The node-wide memory budget for output that tasks write beyond their windows while their homes
 * are unreachable. Thread-safe.
 */
final class OutputBufferPool {
  private static final int HEAP_DIVISOR = 16;

  private long availableBytes;

  OutputBufferPool(long bytes) {
    availableBytes = bytes;
  }

  /**
   * Uses a small share of the heap, because handing the output to a new daemon needs several times
   * its size.
   */
  static OutputBufferPool ofHeap() {
    return new OutputBufferPool(Runtime.getRuntime().maxMemory() / HEAP_DIVISOR);
  }

  /** Reserves up to the requested number of bytes, and returns the number reserved. */
  synchronized int reserve(int requestedBytes) {
    int reservedBytes = Math.clamp(availableBytes, 0, requestedBytes);
    availableBytes -= reservedBytes;
    return reservedBytes;
  }

  /** Accounts for bytes reserved under the previous daemon, even if they exceed the budget. */
  synchronized void forceReserve(int bytes) {
    availableBytes -= bytes;
  }

  synchronized void release(int bytes) {
    availableBytes += bytes;
  }
}
