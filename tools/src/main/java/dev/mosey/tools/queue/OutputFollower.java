package dev.mosey.tools.queue;

import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.HomeOutage;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.function.Consumer;

/** Reads one output stream of a task, complete and in order even across migrations. */
final class OutputFollower {
  /** The largest chunk that a node returns per request. */
  private static final long PART_BYTES = 32 * 1024;

  /** A destination that can discard output because it has not been displayed yet. */
  interface Rewindable {
    /** Discards up to the given number of trailing bytes. */
    void back(long bytes);
  }

  private final CommandContext run;
  private final String id;
  private final String stream;
  private final String attempt;
  private final OutputStream to;
  private long offset;
  private long seen = -1;
  private final HomeOutage absence;
  private boolean follows;
  private boolean begun;
  private boolean truncated;
  private boolean ended;
  private Consumer<String> look = id -> {};

  /**
   * Creates a follower at the start of the stream.
   *
   * @param attempt the attempt whose superseded output to read, or null for the current output
   */
  OutputFollower(CommandContext run, String id, String stream, String attempt, OutputStream to) {
    this.run = run;
    this.id = id;
    this.stream = stream;
    this.attempt = attempt;
    this.to = to;
    this.absence = new HomeOutage(run);
  }

  /** Makes later requests wait for an unreachable home instead of failing. */
  OutputFollower patiently() {
    follows = true;
    return this;
  }

  /** Sets a hook that is called with the task id before each request and may throw to abort. */
  OutputFollower looking(Consumer<String> look) {
    this.look = look;
    return this;
  }

  /** Seeks to the start of the last lines by scanning backwards from the end. */
  void tail(long lines) {
    long end = ask("&offset=0&limit=1", 0).number("mosey-size", 0);
    long from = end;
    long found = 0;
    while (from > 0 && lines > 0) {
      long start = Math.max(0, from - PART_BYTES);
      byte[] part = ask("&offset=" + start + "&limit=" + (from - start), 0).body();
      int at = part.length;
      while (at > 0) {
        at--;
        // A trailing newline does not start another line.
        boolean begins = part[at] == '\n' && start + at < end - 1;
        found += begins ? 1 : 0;
        if (begins && found == lines) {
          offset = start + at + 1;
          return;
        }
      }
      from = start;
    }
    offset = lines == 0 ? end : 0;
  }

  /** True if the stream had no output. */
  boolean isEmpty() {
    return offset == 0;
  }

  /** Copies all output that is currently available. */
  void read() {
    long before;
    do {
      before = offset;
      take(ask("&offset=" + offset, 0));
    } while (offset > before);
  }

  /**
   * Waits for more output and copies it. Returns false once the task has finished and all output
   * has been read.
   */
  boolean poll(int seconds) {
    Response answer = ask("&offset=" + offset + "&wait=" + seconds, seconds);
    take(answer);
    return !(ended && answer.body().length == 0);
  }

  private Response ask(String query, int seconds) {
    String path = "/jobs/" + id + "/output?stream=" + stream + query;
    // The last seen attempt lets the node detect a log that was rolled back and has grown again.
    String known = seen < 0 ? "" : "&seen=" + seen;
    String which = attempt == null ? "" : "&attempt=" + attempt;
    Request request = Request.get(path + known + which);
    Response answer;
    do {
      look.accept(id);
      answer = run.client().ask(request.patient(Duration.ofSeconds(seconds)));
    } while (follows && absence.goesOn(answer, () -> {}));
    answer.orFail();
    seen = answer.number("mosey-incarnation", seen);
    return answer;
  }

  private void take(Response answer) {
    long starts = answer.number("mosey-offset", offset);
    if (begun && starts < offset) {
      run.note(id + " was rolled back: its output repeats from byte " + starts);
      if (to instanceof Rewindable kept) {
        kept.back(offset - starts);
      }
    }
    try {
      to.write(answer.body());
      to.flush();
    } catch (IOException closed) {
      throw new UncheckedIOException(closed);
    }
    begun = true;
    offset = starts + answer.body().length;
    String state = answer.header("mosey-state");
    ended = state != null && JobText.isEnd(state);
    if (!truncated && "true".equalsIgnoreCase(answer.header("mosey-truncated"))) {
      truncated = true;
      run.note(id + " exceeded the output limit: its " + stream + " is truncated");
    }
  }
}
