package dev.mosey.policy.files;

/** Decides which file locks a task may take again after its home has restarted. */
public final class LockRecovery {
  private LockRecovery() {}

  /**
   * Returns whether a lock protects the locked file itself, so that an unchanged file shows that no
   * other holder has interfered. A lock on an empty file, or an exclusive lock without write
   * access, protects other data.
   */
  public static boolean isReclaimable(long fileBytes, boolean isOpenForWriting, ByteRanges held) {
    return fileBytes > 0
        && (isOpenForWriting || held.all().stream().noneMatch(ByteRanges.Range::isExclusive));
  }
}
