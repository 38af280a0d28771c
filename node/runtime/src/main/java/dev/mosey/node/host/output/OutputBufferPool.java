package dev.mosey.node.host.output;

/**
 * The node-wide memory budget for output that tasks write beyond their windows while their homes
 * are unreachable. Thread-safe.
 */
public final class OutputBufferPool {
  private static final int HEAP_DIVISOR = 16;

  private long availableBytes;

  public OutputBufferPool(long bytes) {
    availableBytes = bytes;
  }

  /**
   * Uses a small share of the heap, because handing the output to a new daemon needs several times
   * its size.
   */
  public static OutputBufferPool ofHeap() {
    return new OutputBufferPool(Runtime.getRuntime().maxMemory() / HEAP_DIVISOR);
  }

  /** Reserves up to the requested number of bytes, and returns the number reserved. */
  public synchronized int reserve(int requestedBytes) {
    int reservedBytes = Math.clamp(availableBytes, 0, requestedBytes);
    availableBytes -= reservedBytes;
    return reservedBytes;
  }

  /** Accounts for bytes reserved under the previous daemon, even if they exceed the budget. */
  public synchronized void forceReserve(int bytes) {
    availableBytes -= bytes;
  }

  public synchronized void release(int bytes) {
    availableBytes += bytes;
  }
}
