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
}
