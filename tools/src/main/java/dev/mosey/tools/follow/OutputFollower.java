package dev.mosey.tools.follow;

import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobText;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/** Reads one output stream of a task, complete and in order even across migrations. */
final class OutputFollower {
  /** The largest chunk that a node returns per request. */
  private static final long CHUNK_BYTES = 32 * 1024;

  /** A destination that can discard output because it has not been displayed yet. */
  interface Rewindable {
    /** Discards up to the given number of trailing bytes. */
    void rewind(long bytes);
  }

  private final CommandContext context;
  private final String id;
  private final String stream;
  private final String attempt;
  private final OutputStream out;
  private long offset;
  private long seenIncarnation = -1;
  private final HomeOutage outage;
  private boolean waitsForHome;
  private boolean readsFromHost;

  /** The attempt whose output came from its host and may not have reached the home yet, or -1. */
  private long hostIncarnation = -1;

  /** False until the first chunk, which is not a rollback even if it starts before the offset. */
  private boolean hasReadChunk;

  private boolean hasReportedTruncation;

  private Consumer<String> beforeRequest = id -> {};

  /**
   * Creates a follower at the start of the stream.
   *
   * @param attempt the attempt whose superseded output to read, or null for the current output
   */
  OutputFollower(
      CommandContext context, String id, String stream, String attempt, OutputStream out) {
    this.context = context;
    this.id = id;
    this.stream = stream;
    this.attempt = attempt;
    this.out = out;
    this.outage = new HomeOutage(context);
  }

  /** Creates a follower at the start of the current output. */
  OutputFollower(CommandContext context, String id, String stream, OutputStream out) {
    this(context, id, stream, /* attempt= */ null, out);
  }

  /** Makes later requests wait for an unreachable home instead of failing. */
  OutputFollower tolerateOutages() {
    waitsForHome = true;
    return this;
  }

  /** Falls back to the recent output on the task's host while the home is unreachable. */
  OutputFollower withHostFallback() {
    readsFromHost = true;
    return this;
  }

  /** Sets a hook that is called with the task id before each request and may throw to abort. */
  OutputFollower withBeforeRequest(Consumer<String> beforeRequest) {
    this.beforeRequest = beforeRequest;
    return this;
  }

  /** Seeks to the start of the last lines by scanning backwards from the end. */
  void tail(long lines) {
    Response head = fetch("&offset=0&limit=1", 0);
    long begin = head.longHeader("mosey-offset", 0);
    long end = head.longHeader("mosey-size", 0);
    long chunkEnd = end;
    long linesFound = 0;
    while (chunkEnd > begin && lines > 0) {
      long start = Math.max(begin, chunkEnd - CHUNK_BYTES);
      byte[] chunk = fetch("&offset=" + start + "&limit=" + (chunkEnd - start), 0).body();
      int index = chunk.length;
      while (index > 0) {
        index--;
        // A trailing newline does not start another line.
        boolean startsLine = chunk[index] == '\n' && start + index < end - 1;
        linesFound += startsLine ? 1 : 0;
        if (startsLine && linesFound == lines) {
          offset = start + index + 1;
          return;
        }
      }
      chunkEnd = start;
    }
    offset = lines == 0 ? end : 0;
  }

  /** True if the stream had no output. */
  boolean isEmpty() {
    return offset == 0;
  }

  /** Copies all output that is currently available. */
  void read() {
    long previousOffset;
    do {
      previousOffset = offset;
      onResponse(fetch("&offset=" + offset, 0));
    } while (offset > previousOffset);
  }

  /**
   * Waits for more output and copies it. Returns false once the task has finished and all output
   * has been read.
   */
  boolean poll(int waitSeconds) {
    Response response = fetch("&offset=" + offset + "&wait=" + waitSeconds, waitSeconds);
    onResponse(response);
    String state = response.header("mosey-state");
    boolean isFinished = state != null && JobText.isTerminalState(state);
    if (hostIncarnation >= 0 && !isFinished && response.body().length == 0) {
      HomeOutage.pause(); // Hosts do not support long polls.
    }
    return !(isFinished && response.body().length == 0);
  }

  private Response fetch(String query, int waitSeconds) {
    String path = "/jobs/" + id + "/output?stream=" + stream + query;
    // The last seen attempt lets the node detect a log that was rolled back and has grown again.
    String seenParameter = seenIncarnation < 0 ? "" : "&seen=" + seenIncarnation;
    String attemptParameter = attempt == null ? "" : "&attempt=" + attempt;
    Request request = Request.get(path + seenParameter + attemptParameter);
    Response response;
    do {
      beforeRequest.accept(id);
      response =
          context.client().execute(request.withExtraTimeout(Duration.ofSeconds(waitSeconds)));
      if (readsFromHost && response.isHomeUnreachable()) {
        response = fetchFromHost(path + seenParameter + attemptParameter).orElse(response);
      }
    } while (waitsForHome && outage.pauseIfUnreachable(response, () -> {}));
    response.orFail();
    seenIncarnation =
        Math.max(hostIncarnation, response.longHeader("mosey-incarnation", seenIncarnation));
    return response;
  }

  /** Returns empty if no host can help. Once output has been printed, a gap is not acceptable. */
  private Optional<Response> fetchFromHost(String path) {
    Response response = context.client().execute(Request.get(path + "&partial=true"));
    if (!response.isOk()
        || (hasReadChunk && response.longHeader("mosey-offset", offset) > offset)) {
      return Optional.empty();
    }
    hostIncarnation = response.longHeader("mosey-incarnation", 0);
    return Optional.of(response);
  }

  private void onResponse(Response response) {
    long startOffset = response.longHeader("mosey-offset", offset);
    if (hostIncarnation >= 0 && startOffset > offset) {
      context.printNote(
          id
              + ": the first "
              + startOffset
              + " bytes of its "
              + stream
              + " are only on its home, which is unreachable");
    }
    if (hostIncarnation >= 0
        && seenIncarnation == hostIncarnation
        && startOffset < offset
        && response.body().length == 0) {
      return; // The home is back, but is still receiving the output that was already printed.
    }
    if (hasReadChunk && startOffset < offset) {
      context.printNote(id + " was rolled back: its output repeats from byte " + startOffset);
      if (out instanceof Rewindable rewindable) {
        rewindable.rewind(offset - startOffset);
      }
    }
    try {
      out.write(response.body());
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    hasReadChunk = true;
    offset = startOffset + response.body().length;
    if (!hasReportedTruncation && "true".equalsIgnoreCase(response.header("mosey-truncated"))) {
      hasReportedTruncation = true;
      context.printNote(id + " exceeded the output limit: its " + stream + " is truncated");
    }
  }
}
