package dev.mosey.policy.files;

/** Decides how long a host may use cached data and metadata of the home's files. */
public final class CachePolicy {
  /** Without inotify, cached names and attributes are used for this long. */
  public static final long UNWATCHED_LIFETIME_MILLIS = 1_000;

  /** Data is fetched and cached in pieces of this size. */
  public static final int CHUNK_BYTES = 256 << 10;

  private static final int READ_AHEAD_CHUNKS_MAX = 16;
  private static final int RANDOM_READ_BYTES_MAX = 32 << 10;
  private static final int LIBRARY_BYTES_MAX = 64 << 20;

  private static final long REREAD_MILLIS_MIN = 20;
  private static final long REREAD_COST_FACTOR = 10;
  private static final long GIGABIT_NANOS_PER_BYTE = 8;

  /** Gives a delay of 30 s, the interval at which Linux writes a mapping's pages anyway. */
  private static final long MAPPING_REFILL_NANOS = 3_000_000_000L;

  private CachePolicy() {}

  /**
   * Returns whether a cached response from the home may still be used.
   *
   * @param fetchedMillis when the response arrived
   * @param barrierMillis when a task last started or acquired a lock
   */
  public static boolean isFresh(
      boolean isWatched, long fetchedMillis, long barrierMillis, long nowMillis) {
    return isWatched
        || (fetchedMillis > barrierMillis && nowMillis - fetchedMillis < UNWATCHED_LIFETIME_MILLIS);
  }

  /** Returns how many chunks to prefetch after this many were read in sequence. */
  public static int readAheadChunks(int sequentialChunks) {
    return sequentialChunks < 1 ? 0 : Math.min(READ_AHEAD_CHUNKS_MAX, 2 * sequentialChunks);
  }

  /**
   * Returns whether the rest of a chunk is likely to be read too. The kernel reads ahead around
   * page faults, so the reads of a mapped library are long.
   */
  public static boolean fetchesWholeChunk(boolean isSequential, int readBytes, long fileBytes) {
    return isSequential || (readBytes > RANDOM_READ_BYTES_MAX && fileBytes <= LIBRARY_BYTES_MAX);
  }

  /**
   * Returns how long to keep a cache that may have missed a write, so that a task spends at most a
   * tenth of its time on fetching the data again.
   */
  public static long rereadDelayMillis(long refillNanos) {
    return REREAD_MILLIS_MIN + REREAD_COST_FACTOR * refillNanos / 1_000_000;
  }

  /**
   * Returns the estimated time to refill a file's cache after a further write. Dropping a mapping
   * writes it, which would soon cause the next drop.
   */
  public static long refillNanosAfterWrite(long refillNanos, int bytes, boolean isMapped) {
    return isMapped
        ? Math.max(refillNanos, MAPPING_REFILL_NANOS)
        : refillNanos + bytes * GIGABIT_NANOS_PER_BYTE;
  }
}
