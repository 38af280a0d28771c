package dev.mosey.node.host;

/**
 * Memory for what the processes of a node write beyond their windows while their homes are silent.
 * Safe for several threads.
 */
final class OutputBufferPool {
  private static final int SHARE_OF_HEAP = 16;

  private long left;

  OutputBufferPool(long bytes) {
    left = bytes;
  }

  /** So much that it can also be handed to the next daemon, which takes several times as much. */
  static OutputBufferPool ofHeap() {
    return new OutputBufferPool(Runtime.getRuntime().maxMemory() / SHARE_OF_HEAP);
  }

  /** Takes as much of it as there is; how much that was. */
  synchronized int take(int wanted) {
    int given = Math.clamp(left, 0, wanted);
    left -= given;
    return given;
  }

  /** Goes on with what was taken in an earlier daemon. */
  synchronized void taken(int bytes) {
    left -= bytes;
  }

  synchronized void giveBack(int bytes) {
    left += bytes;
  }
}
