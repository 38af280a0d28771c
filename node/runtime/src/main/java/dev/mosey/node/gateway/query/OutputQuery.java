package dev.mosey.node.gateway.query;

import dev.mosey.node.gateway.route.OutputPart;

/**
 * Selects a chunk of a task's output.
 *
 * @param stream 1 for stdout, 2 for stderr
 * @param offset how far the caller has read
 * @param lastSeenAttempt the attempt of the last chunk that the caller read, so that output
 *     truncated since then is read again; {@link Integer#MAX_VALUE} if nothing has been read
 * @param maxBytes the maximum number of bytes
 * @param attempt the attempt whose output to read, including truncated parts; 0 for the current
 *     output
 */
public record OutputQuery(int stream, long offset, int lastSeenAttempt, int maxBytes, int attempt) {
  /**
   * Returns true if the chunk should end a long poll: it has data, the stream was truncated to
   * before the caller's offset, or the task has finished.
   */
  public boolean hasUpdate(OutputPart part, boolean isFinished) {
    return part.bytes().length > 0 || part.offset() < offset || isFinished;
  }
}
