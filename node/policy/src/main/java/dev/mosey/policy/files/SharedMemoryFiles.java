package dev.mosey.policy.files;

/**
 * Recognizes the files in which databases keep mutexes, which only one machine can use at a time.
 */
public final class SharedMemoryFiles {
  private SharedMemoryFiles() {}

  /** Returns whether this is the index of a SQLite database in WAL mode. */
  public static boolean isSqlite(String path) {
    return path.endsWith("-shm");
  }

  /** Returns whether this is the {@code fcntl} lock with which LMDB opens a database. */
  public static boolean isLmdb(String path, long start, long length) {
    return start == 0 && length == 1 && (path.endsWith("/lock.mdb") || path.endsWith("-lock"));
  }
}
