package dev.mosey.policy.files;

/**
 * The versions of a file between a task's first and last uncommitted write. A crash of the home can
 * leave any of them on the disk.
 *
 * @param oldestNanos the file's change time before the first write
 * @param newestNanos its change time after the last write
 */
public record FileVersions(long oldestNanos, long newestNanos, long bytesMin, long bytesMax) {
  /** Returns false if another program has changed the file, or an earlier change was lost. */
  public boolean contains(long changedNanos, long bytes) {
    return changedNanos >= oldestNanos
        && changedNanos <= newestNanos
        && bytes >= bytesMin
        && bytes <= bytesMax;
  }
}
