package dev.mosey.node.query;

import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.OutputPart;
import org.jspecify.annotations.NullUnmarked;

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
@NullUnmarked
public record OutputQuery(int stream, long offset, int lastSeenAttempt, int maxBytes, int attempt) {
  private static final int OUTPUT_BYTES_MAX = 32 * 1024;

  public static OutputQuery parse(ApiRequest request) {
    int stream =
        switch (request.text("stream").orElse("stdout")) {
          case "stdout", "1" -> 1;
          case "stderr", "2" -> 2;
          default ->
              throw ApiException.badRequest(
                  "unknown stream '" + request.query().get("stream") + "'", "use stdout or stderr");
        };
    long offset = request.number("offset", 0, 0, Long.MAX_VALUE);
    int lastSeenAttempt = (int) request.number("seen", Integer.MAX_VALUE, 0, Integer.MAX_VALUE);
    int max =
        (int)
            Math.min(
                OUTPUT_BYTES_MAX, request.number("limit", OUTPUT_BYTES_MAX, 1, Integer.MAX_VALUE));
    int attempt = (int) request.number("attempt", 0, 0, Integer.MAX_VALUE);
    return new OutputQuery(stream, offset, lastSeenAttempt, max, attempt);
  }

  /**
   * Returns true if the chunk should end a long poll: it has data, the stream was truncated to
   * before the caller's offset, or the task has finished.
   */
  public boolean hasUpdate(OutputPart part, boolean isFinished) {
    return part.bytes().length > 0 || part.offset() < offset || isFinished;
  }
}
