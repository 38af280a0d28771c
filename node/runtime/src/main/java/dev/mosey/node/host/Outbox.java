package dev.mosey.node.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * Buffers one attempt's output for its home. Output is split into chunks, sent within a window,
 * resent after a timeout, and retained until the home has synced it. Offsets count from the start
 * of the task, across attempts. The caller supplies the time. Not thread-safe.
 *
 * <p>Small writes are coalesced while a chunk is in flight.
 */
final class Outbox {
  private final ProcessId id;
  private final int incarnation;
  private final int windowBytes;
  private final long resendMillis;
  private final Stream[] streams;

  Outbox(ProcessId id, int incarnation, OutputEnds from, int windowBytes, long resendMillis) {
    this.id = id;
    this.incarnation = incarnation;
    this.windowBytes = windowBytes;
    this.resendMillis = resendMillis;
    this.streams = new Stream[] {new Stream(from.stdout()), new Stream(from.stderr())};
  }

  private record Chunk(long offset, byte[] bytes) {
    long end() {
      return offset + bytes.length;
    }
  }

  private static final class Stream {
    final Deque<Chunk> kept = new ArrayDeque<>();
    long taken;
    long sent;
    long end;

    /** True once the home accepts no more output on this stream. */
    boolean closed;

    /**
     * The start of the resend timeout: the last acknowledgement, resend, or send into an empty
     * window.
     */
    long movedAtMillis;

    /**
     * True while an acknowledgement is overdue. Only the first chunk is resent until one arrives.
     */
    boolean probing;

    Stream(long from) {
      taken = from;
      sent = from;
      end = from;
    }
  }

  /**
   * Appends output of the task.
   *
   * @param stream 1 for stdout, 2 for stderr
   * @return the number of bytes discarded because the home has closed the stream
   */
  int add(int stream, byte[] bytes) {
    Stream to = streams[stream - 1];
    long from = to.end;
    to.end += bytes.length;
    if (to.closed) {
      to.taken = to.end;
      to.sent = to.end;
      return bytes.length;
    }
    int at = 0;
    Chunk last = to.kept.peekLast();
    if (last != null && last.offset() >= to.sent) {
      at = Math.min(bytes.length, HostSettings.OUTPUT_CHUNK_BYTES - last.bytes().length);
      byte[] joined = Arrays.copyOf(last.bytes(), last.bytes().length + at);
      System.arraycopy(bytes, 0, joined, last.bytes().length, at);
      to.kept.removeLast();
      to.kept.addLast(new Chunk(last.offset(), joined));
    }
    while (at < bytes.length) {
      int length = Math.min(bytes.length - at, HostSettings.OUTPUT_CHUNK_BYTES);
      byte[] piece = length == bytes.length ? bytes : Arrays.copyOfRange(bytes, at, at + length);
      to.kept.addLast(new Chunk(from + at, piece));
      at += length;
    }
    return 0;
  }

  /**
   * Records that the home has synced a stream up to the given offset.
   *
   * @param closed true if the home accepts no more output
   * @return the number of bytes freed
   */
  int taken(int stream, long upTo, boolean closed, long nowMillis) {
    Stream of = streams[stream - 1];
    long before = of.taken;
    long reach = closed ? of.end : Math.min(upTo, of.end);
    of.closed |= closed;
    if (reach <= before) {
      return 0;
    }
    of.taken = reach;
    while (!of.kept.isEmpty() && of.kept.peekFirst().end() <= reach) {
      of.kept.removeFirst();
    }
    Chunk first = of.kept.peekFirst();
    if (first != null && first.offset() < reach) {
      int from = (int) (reach - first.offset());
      of.kept.removeFirst();
      of.kept.addFirst(
          new Chunk(reach, Arrays.copyOfRange(first.bytes(), from, first.bytes().length)));
    }
    // The chunks sent after a lost chunk were probably lost too.
    of.sent = of.probing ? reach : Math.max(of.sent, reach);
    of.probing = false;
    of.movedAtMillis = nowMillis;
    return (int) (reach - before);
  }

  /** Returns the messages to send now. Call after every change and at {@link #dueMillis}. */
  List<Output> toSend(long nowMillis) {
    List<Output> messages = new ArrayList<>(0);
    for (int number = 1; number <= streams.length; number++) {
      Stream stream = streams[number - 1];
      boolean overdue =
          stream.sent > stream.taken && nowMillis - stream.movedAtMillis >= resendMillis;
      if (overdue) {
        stream.probing = true;
        stream.movedAtMillis = nowMillis;
        messages.add(message(number, stream.kept.peekFirst()));
      }
      if (!stream.probing) {
        sendNew(number, stream, nowMillis, messages);
      }
    }
    return messages;
  }

  private void sendNew(int number, Stream stream, long nowMillis, List<Output> messages) {
    for (Iterator<Chunk> chunks = stream.kept.iterator(); chunks.hasNext(); ) {
      Chunk chunk = chunks.next();
      if (chunk.offset() < stream.sent) {
        continue;
      }
      long underWay = stream.sent - stream.taken;
      boolean small = chunk.bytes().length < HostSettings.OUTPUT_CHUNK_BYTES / 2;
      if (underWay > 0 && (small || underWay + chunk.bytes().length > windowBytes)) {
        return;
      }
      messages.add(message(number, chunk));
      if (underWay == 0) {
        stream.movedAtMillis = nowMillis;
      }
      stream.sent = chunk.end();
    }
  }

  private Output message(int stream, Chunk chunk) {
    return new Output(id, incarnation, stream, chunk.offset(), chunk.bytes());
  }

  /** Returns all unacknowledged output, sorted by stream and offset. */
  List<Output> kept() {
    List<Output> messages = new ArrayList<>();
    for (int number = 1; number <= streams.length; number++) {
      for (Chunk chunk : streams[number - 1].kept) {
        messages.add(message(number, chunk));
      }
    }
    return messages;
  }

  OutputEnds taken() {
    return new OutputEnds(streams[0].taken, streams[1].taken);
  }

  /** Returns the first offset of each stream in a result of {@link #kept}. */
  static OutputEnds start(List<Output> kept) {
    long[] first = {0, 0};
    for (int at = kept.size() - 1; at >= 0; at--) {
      first[kept.get(at).stream() - 1] = kept.get(at).offset();
    }
    return new OutputEnds(first[0], first[1]);
  }

  /**
   * Returns the time of the next resend on the caller's clock, or {@link Long#MAX_VALUE} if nothing
   * is in flight.
   */
  long dueMillis() {
    long due = Long.MAX_VALUE;
    for (Stream stream : streams) {
      if (stream.sent > stream.taken) {
        due = Math.min(due, stream.movedAtMillis + resendMillis);
      }
    }
    return due;
  }

  boolean isUnanswered() {
    return streams[0].probing || streams[1].probing;
  }

  int bytes() {
    return (int) (streams[0].end - streams[0].taken + streams[1].end - streams[1].taken);
  }

  /** Returns true if the home has acknowledged all output. */
  boolean empty() {
    return takenUpTo(ends());
  }

  boolean takenUpTo(OutputEnds ends) {
    return streams[0].taken >= ends.stdout() && streams[1].taken >= ends.stderr();
  }

  /** Returns true if both streams have been written up to the given offsets. */
  boolean reached(OutputEnds ends) {
    return streams[0].end >= ends.stdout() && streams[1].end >= ends.stderr();
  }

  /** Returns the number of bytes written to each stream since the start of the task. */
  OutputEnds ends() {
    return new OutputEnds(streams[0].end, streams[1].end);
  }
}
