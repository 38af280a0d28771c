package dev.mosey.policy.files;

/**
 * Recognizes the files in which databases keep mutexes, which only one machine can use at a time. A
 * matching name is only the first condition; the file server also checks the files.
 */
public final class SharedMemoryFiles {
  private static final long SQLITE_LOCK_OFFSET = 1 << 30;
  private static final String INDEX_SUFFIX = "-shm";
  private static final long INDEX_LOCKS_START = 120;
  private static final long INDEX_LOCKS_END = 129;

  /** The first word of an initialized lock file of LMDB. */
  public static final int LMDB_MAGIC = 0xBEEFC0DE;

  /** A SQLite reader locks this byte, then {@link #SQLITE_SHARED}, and unlocks this byte again. */
  public static final ByteRanges.Range SQLITE_PENDING =
      new ByteRanges.Range(SQLITE_LOCK_OFFSET, SQLITE_LOCK_OFFSET, /* isExclusive= */ false);

  /** The range that a SQLite reader holds during its transaction. */
  public static final ByteRanges.Range SQLITE_SHARED =
      new ByteRanges.Range(
          SQLITE_LOCK_OFFSET + 2, SQLITE_LOCK_OFFSET + 511, /* isExclusive= */ false);

  private SharedMemoryFiles() {}

  /**
   * Returns whether SQLite takes such a lock on the index of a database in WAL mode. The length is
   * as in {@code fcntl}.
   */
  public static boolean mayBeSqliteIndex(String path, long start, long length) {
    return path.endsWith(INDEX_SUFFIX)
        && start >= INDEX_LOCKS_START
        && length > 0
        && length <= INDEX_LOCKS_END - start;
  }

  /** Returns the path of the SQLite database whose index would have this path, or null. */
  public static String databaseOf(String index) {
    return index.endsWith(INDEX_SUFFIX)
        ? index.substring(0, index.length() - INDEX_SUFFIX.length())
        : null;
  }

  /** Returns whether SQLite takes a lock on this range, which has a length as in {@code fcntl}. */
  public static boolean mayBeSqliteLock(long start, long length) {
    return start == SQLITE_SHARED.first()
        ? start + length - 1 == SQLITE_SHARED.last()
        : length == 1 && (start == SQLITE_LOCK_OFFSET || start == SQLITE_LOCK_OFFSET + 1);
  }

  /** Returns whether these are locks of SQLite on the lock bytes of a database. */
  public static boolean areSqliteLocks(ByteRanges held) {
    return held.all().stream()
        .anyMatch(range ->
            range.first() == SQLITE_SHARED.first() && range.last() == SQLITE_SHARED.last());
  }

  /** Returns whether this may be the {@code fcntl} lock with which LMDB opens a database. */
  public static boolean mayBeLmdb(String path, long start, long length) {
    return start == 0 && length == 1 && (path.endsWith("/lock.mdb") || path.endsWith("-lock"));
  }
}
