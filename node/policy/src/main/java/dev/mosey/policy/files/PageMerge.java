package dev.mosey.policy.files;

import java.nio.ByteBuffer;
import java.util.stream.IntStream;

/**
 * Finds the bytes that a task has changed through a mapping. The kernel reports only whole pages,
 * whose other bytes may belong to tasks on other machines.
 */
public final class PageMerge {
  private static final long LOW_BITS = 0x0101010101010101L;
  private static final long HIGH_BITS = 0x8080808080808080L;

  private PageMerge() {}

  /** Returns the start and the end of each run of changed bytes, in ascending order. */
  public static int[] changedRuns(ByteBuffer original, ByteBuffer changed) {
    IntStream.Builder bounds = IntStream.builder();
    int length = changed.limit();
    boolean isInRun = false;
    for (int start = 0; start < length; start += Long.BYTES) {
      if (start + Long.BYTES <= length) {
        long difference = original.getLong(start) ^ changed.getLong(start);
        boolean hasEqualByte = ((difference - LOW_BITS) & ~difference & HIGH_BITS) != 0;
        if (isInRun ? !hasEqualByte : difference == 0) {
          continue;
        }
      }
      for (int i = start; i < Math.min(length, start + Long.BYTES); i++) {
        if (isInRun == (original.get(i) == changed.get(i))) {
          bounds.add(i);
          isInRun = !isInRun;
        }
      }
    }
    return (isInRun ? bounds.add(length) : bounds).build().toArray();
  }

  /** Returns whether another writer has truncated a changed byte, or given it a different value. */
  public static boolean hasConflict(
      int[] runs, ByteBuffer original, ByteBuffer changed, ByteBuffer current) {
    for (int run = 0; run < runs.length; run += 2) {
      for (int i = runs[run]; i < runs[run + 1]; i++) {
        if (i >= current.limit()
            || (current.get(i) != original.get(i) && current.get(i) != changed.get(i))) {
          return true;
        }
      }
    }
    return false;
  }
}
