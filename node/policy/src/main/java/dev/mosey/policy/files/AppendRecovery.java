package dev.mosey.policy.files;

import java.nio.ByteBuffer;

/**
 * Decides how a write at the end of a file is repeated after the home has crashed. A crash can
 * shorten the file, or leave zeros in place of unsynced data.
 */
public final class AppendRecovery {
  private static final long UNCOMMITTED_NANOS_MAX = 30_000_000_000L;

  private AppendRecovery() {}

  /**
   * Returns the time from which a change of a file counts as made after the crash. The boot time is
   * not enough, because the home may have booted twice since the uncommitted write.
   */
  public static long crashedBeforeNanos(long writtenNanos, long bootNanos) {
    return Math.min(bootNanos, writtenNanos + UNCOMMITTED_NANOS_MAX);
  }

  /** Returns whether a crash can explain the bytes found in place of a write's first bytes. */
  public static boolean isRemnant(ByteBuffer found, ByteBuffer written) {
    for (int i = 0; i < Math.min(found.limit(), written.limit()); i++) {
      if (found.get(i) != written.get(i) && found.get(i) != 0) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns whether the lost part of a write may be added at the file's current end. Only a write
   * with {@code O_APPEND} that was lost entirely may move to another offset.
   */
  public static boolean canAppendRest(
      boolean isAppend, long offset, int survivingBytes, long fileBytes) {
    return offset + survivingBytes == fileBytes || (isAppend && survivingBytes == 0);
  }

  /**
   * Returns whether an unanswered append may have been executed.
   *
   * @param tail the end of the file, from the last size that the host knows
   */
  public static boolean mayContain(ByteBuffer tail, ByteBuffer appended) {
    for (int start = 0; start < tail.limit(); start++) {
      if (isRemnant(tail.slice(start, tail.limit() - start), appended)) {
        return true;
      }
    }
    return false;
  }
}
