package dev.mosey.node.store.output;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.ProcessId;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/**
 * Stores the output of a home's tasks by task, stream and offset. Appends become durable at the
 * next {@link #sync}.
 *
 * <p>An attempt that resumes where the previous one stopped simply appends. An attempt that starts
 * at an earlier offset first calls {@link #cut}. The bytes beyond that offset leave the stream, but
 * can still be read by attempt number.
 */
public interface OutputStore extends AutoCloseable {
  /** Standard output. */
  int STDOUT = 1;

  /** Standard error. */
  int STDERR = 2;

  /** The maximum size of one append. */
  int APPEND_BYTES_MAX = 1 << 20;

  /** The result of an append or a cut. */
  enum WriteResult {
    /** The data was written and is durable after the next sync. */
    STORED,
    /** The data was already present and is durable after the next sync. */
    DUPLICATE,
    /** The offset is beyond the end of the stream. Nothing was written. */
    GAP,
    /** A later attempt has already appended or cut. Nothing was written. */
    STALE,
    /**
     * The stream reached its size limit. The excess was dropped and the stream is marked as
     * truncated.
     */
    TRUNCATED
  }

  /**
   * A range of bytes read from a stream.
   *
   * @param from the offset of the first byte; greater than the requested offset if the bytes in
   *     between were discarded
   * @param bytes the data; empty at the end of the stream
   * @param size the stream size at the time of the read
   * @param truncated true if output was dropped because of a size limit
   * @param incarnation the latest attempt that appended or cut
   */
  record Chunk(long from, byte[] bytes, long size, boolean truncated, int incarnation) {}

  /**
   * Marks that a new attempt rewound the stream.
   *
   * @param offset the offset to which the stream was rewound
   * @param sizeBefore the previous size, counting only bytes that are still stored
   * @param incarnation the attempt that continues from the offset
   */
  record Cut(long offset, long sizeBefore, int incarnation) {}

  /**
   * The current state of a stream. An unknown task has an empty stream with attempt 0.
   *
   * @param incarnation the latest attempt that appended or cut
   */
  record StreamState(long size, int incarnation, boolean truncated, List<Cut> cuts) {}

  /**
   * Appends bytes at an offset. Idempotent: bytes that are already stored are skipped.
   *
   * @throws StoreException FULL, BROKEN or FAILED; REFUSED beyond {@link #APPEND_BYTES_MAX}
   */
  WriteResult append(ProcessId processId, int incarnation, int stream, long offset, byte[] bytes);

  /**
   * Rewinds a stream to an offset and rejects further writes by attempts before {@code
   * incarnation}. Idempotent.
   */
  WriteResult cut(ProcessId processId, int stream, long offset, int incarnation);

  /**
   * Exempts a task from the per-stream size limit, because its output will be copied to files and
   * must be complete. The store's total limit still applies. Must be called again after a restart.
   */
  void keepFullOutput(ProcessId processId);

  /** Blocks until all earlier appends are durable. Concurrent callers share one sync. */
  void sync();

  /**
   * Reads up to {@code maxBytes} bytes.
   *
   * @throws StoreException CORRUPT with file and offset
   */
  default Chunk read(ProcessId processId, int stream, long from, int maxBytes) {
    return readAttempt(processId, Integer.MAX_VALUE, stream, from, maxBytes);
  }

  /** Reads the stream as it was when the given attempt ended. */
  default Chunk readAttempt(ProcessId processId, int attempt, int stream, long from, int maxBytes) {
    return follow(processId, attempt, stream, from, Integer.MAX_VALUE, maxBytes);
  }

  /**
   * Continues reading at {@code from}, or at an earlier offset if the stream has been rewound since
   * the last read. Cuts that removed nothing, such as those of migrations, have no effect.
   *
   * @param attempt reads the stream as of the end of this attempt; {@link Integer#MAX_VALUE} for
   *     the current stream
   * @param lastSeenIncarnation the attempt of the last {@link Chunk} read; {@link
   *     Integer#MAX_VALUE} for the first read
   */
  Chunk follow(
      ProcessId processId,
      int attempt,
      int stream,
      long from,
      int lastSeenIncarnation,
      int maxBytes);

  /** Returns the stream's size, latest attempt and cuts. */
  StreamState state(ProcessId processId, int stream);

  /** Deletes the output of these tasks. {@link #compact} reclaims the space. */
  void delete(Collection<ProcessId> processIds);

  /** Returns all tasks with stored output. */
  Set<ProcessId> processes();

  /** Rewrites segments that contain little live data, and returns the number of bytes freed. */
  long compact();

  /** Returns the size on disk. */
  long bytes();

  /** Returns the total size limit, beyond which all new output is dropped. */
  long bytesMax();

  @Override
  void close();
}
