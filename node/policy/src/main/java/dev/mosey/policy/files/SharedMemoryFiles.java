package dev.mosey.policy.files;

/**
 * Recognizes the files in which databases keep mutexes, which only one machine can use at a time.
 */
public final class SharedMemoryFiles {
  private static final long SQLITE_LOCK_OFFSET = 1 << 30;

  /** A SQLite reader locks this byte, then {@link #SQLITE_SHARED}, and unlocks this byte again. */
  public static final ByteRanges.Range SQLITE_PENDING =
      new ByteRanges.Range(SQLITE_LOCK_OFFSET, SQLITE_LOCK_OFFSET, /* isExclusive= */ false);

  /** The range that a SQLite reader holds during its transaction. */
  public static final ByteRanges.Range SQLITE_SHARED =
      new ByteRanges.Range(
          SQLITE_LOCK_OFFSET + 2, SQLITE_LOCK_OFFSET + 511, /* isExclusive= */ false);

  private SharedMemoryFiles() {}

  /** Returns whether this is the index of a SQLite database in WAL mode. */
  public static boolean isSqlite(String path) {
    return path.endsWith("-shm");
  }

  /** Returns whether SQLite takes a lock on this range, which has a length as in {@code fcntl}. */
  public static boolean mayBeSqliteLock(String path, long start, long length) {
    return isSqlite(path)
        || (start == SQLITE_SHARED.first()
            ? start + length - 1 == SQLITE_SHARED.last()
            : length == 1 && (start == SQLITE_LOCK_OFFSET || start == SQLITE_LOCK_OFFSET + 1));
  }

  /** Returns whether these are locks of SQLite, on its index or on the lock bytes of a database. */
  public static boolean areSqliteLocks(String path, ByteRanges held) {
    return isSqlite(path)
        || held.all().stream()
            .anyMatch(
                range ->
                    range.first() == SQLITE_SHARED.first() && range.last() == SQLITE_SHARED.last());
  }

  /** Returns whether this is the {@code fcntl} lock with which LMDB opens a database. */
  public static boolean isLmdb(String path, long start, long length) {
    return start == 0 && length == 1 && (path.endsWith("/lock.mdb") || path.endsWith("-lock"));
  }
}
