package dev.mosey.node.host.output;

import dev.mosey.node.host.workload.HostSettings;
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
 * of the task, across attempts. The caller supplies the time. Thread-safe.
 *
 * <p>Small writes are coalesced while a chunk is in flight.
 */
public final class Outbox {
  /** This much acknowledged output per stream stays readable on the host. */
  static final int RECENT_BYTES = 64 << 10;

  private final ProcessId id;
  private final int incarnation;
  private final int windowBytes;
  private final long resendMillis;
  private final Stream[] streams;

  public Outbox(
      ProcessId id, int incarnation, OutputEnds startOffsets, int windowBytes, long resendMillis) {
    this.id = id;
    this.incarnation = incarnation;
    this.windowBytes = windowBytes;
    this.resendMillis = resendMillis;
    this.streams =
        new Stream[] {new Stream(startOffsets.stdout()), new Stream(startOffsets.stderr())};
  }

  private record Chunk(long offset, byte[] bytes) {
    long end() {
      return offset + bytes.length;
    }
  }

  private static final class Stream {
    final Deque<Chunk> chunks = new ArrayDeque<>();
    final RecentOutput recent = new RecentOutput(RECENT_BYTES);
    long ackedOffset;
    long sentOffset;
    long endOffset;

    /** True once the home accepts no more output on this stream. */
    boolean isClosed;

    /**
     * The start of the resend timeout: the last acknowledgement, resend, or send into an empty
     * window.
     */
    long lastActivityMillis;

    /**
     * True while an acknowledgement is overdue. Only the first chunk is resent until one arrives.
     */
    boolean isRetrying;

    Stream(long startOffset) {
      ackedOffset = startOffset;
      sentOffset = startOffset;
      endOffset = startOffset;
    }
  }

  /**
   * Appends output of the task.
   *
   * @param stream 1 for stdout, 2 for stderr
   * @return the number of bytes discarded because the home has closed the stream
   */
  public synchronized int add(int stream, byte[] bytes) {
    Stream state = streams[stream - 1];
    long startOffset = state.endOffset;
    state.endOffset += bytes.length;
    if (state.isClosed) {
      state.recent.append(bytes, bytes.length);
      state.ackedOffset = state.endOffset;
      state.sentOffset = state.endOffset;
      return bytes.length;
    }
    int position = 0;
    Chunk last = state.chunks.peekLast();
    if (last != null && last.offset() >= state.sentOffset) {
      position = Math.min(bytes.length, HostSettings.OUTPUT_CHUNK_BYTES - last.bytes().length);
      byte[] joined = Arrays.copyOf(last.bytes(), last.bytes().length + position);
      System.arraycopy(bytes, 0, joined, last.bytes().length, position);
      state.chunks.removeLast();
      state.chunks.addLast(new Chunk(last.offset(), joined));
    }
    while (position < bytes.length) {
      int length = Math.min(bytes.length - position, HostSettings.OUTPUT_CHUNK_BYTES);
      byte[] piece =
          length == bytes.length ? bytes : Arrays.copyOfRange(bytes, position, position + length);
      state.chunks.addLast(new Chunk(startOffset + position, piece));
      position += length;
    }
    return 0;
  }

  /**
   * Records that the home has synced a stream up to the given offset.
   *
   * @param isClosed true if the home accepts no more output
   * @return the number of bytes freed
   */
  public synchronized int acknowledge(int stream, long upTo, boolean isClosed, long nowMillis) {
    Stream state = streams[stream - 1];
    long previousOffset = state.ackedOffset;
    long newOffset = isClosed ? state.endOffset : Math.min(upTo, state.endOffset);
    state.isClosed |= isClosed;
    if (newOffset <= previousOffset) {
      return 0;
    }
    state.ackedOffset = newOffset;
    while (!state.chunks.isEmpty() && state.chunks.peekFirst().end() <= newOffset) {
      byte[] bytes = state.chunks.removeFirst().bytes();
      state.recent.append(bytes, bytes.length);
    }
    Chunk first = state.chunks.peekFirst();
    if (first != null && first.offset() < newOffset) {
      int ackedBytes = (int) (newOffset - first.offset());
      state.recent.append(first.bytes(), ackedBytes);
      state.chunks.removeFirst();
      state.chunks.addFirst(
          new Chunk(
              newOffset, Arrays.copyOfRange(first.bytes(), ackedBytes, first.bytes().length)));
    }
    // The chunks sent after a lost chunk were probably lost too.
    state.sentOffset = state.isRetrying ? newOffset : Math.max(state.sentOffset, newOffset);
    state.isRetrying = false;
    state.lastActivityMillis = nowMillis;
    return (int) (newOffset - previousOffset);
  }

  /** Returns the messages to send now. Call after every change and at {@link #resendAtMillis}. */
  public synchronized List<Output> pollMessages(long nowMillis) {
    List<Output> messages = new ArrayList<>(0);
    for (int number = 1; number <= streams.length; number++) {
      Stream stream = streams[number - 1];
      boolean isOverdue =
          stream.sentOffset > stream.ackedOffset
              && nowMillis - stream.lastActivityMillis >= resendMillis;
      if (isOverdue) {
        stream.isRetrying = true;
        stream.lastActivityMillis = nowMillis;
        messages.add(message(number, stream.chunks.peekFirst()));
      }
      if (!stream.isRetrying) {
        sendNew(number, stream, nowMillis, messages);
      }
    }
    return messages;
  }

  private void sendNew(int number, Stream stream, long nowMillis, List<Output> messages) {
    for (Iterator<Chunk> iterator = stream.chunks.iterator(); iterator.hasNext(); ) {
      Chunk chunk = iterator.next();
      if (chunk.offset() < stream.sentOffset) {
        continue;
      }
      long inFlightBytes = stream.sentOffset - stream.ackedOffset;
      boolean isSmall = chunk.bytes().length < HostSettings.OUTPUT_CHUNK_BYTES / 2;
      if (inFlightBytes > 0 && (isSmall || inFlightBytes + chunk.bytes().length > windowBytes)) {
        return;
      }
      messages.add(message(number, chunk));
      if (inFlightBytes == 0) {
        stream.lastActivityMillis = nowMillis;
      }
      stream.sentOffset = chunk.end();
    }
  }

  private Output message(int stream, Chunk chunk) {
    return new Output(id, incarnation, stream, chunk.offset(), chunk.bytes());
  }

  /** Returns all unacknowledged output, sorted by stream and offset. */
  public synchronized List<Output> unackedOutput() {
    List<Output> messages = new ArrayList<>();
    for (int number = 1; number <= streams.length; number++) {
      for (Chunk chunk : streams[number - 1].chunks) {
        messages.add(message(number, chunk));
      }
    }
    return messages;
  }

  /** Reads a stream from an offset, or from the oldest retained byte if that is later. */
  public synchronized Output read(int stream, long offset, int maxBytes) {
    Stream state = streams[stream - 1];
    byte[] recent = state.recent.toArray();
    List<Chunk> chunks = new ArrayList<>(state.chunks);
    chunks.addFirst(new Chunk(state.ackedOffset - recent.length, recent));
    long start = Math.clamp(offset, chunks.getFirst().offset(), state.endOffset);
    byte[] bytes = new byte[(int) Math.min(maxBytes, state.endOffset - start)];
    for (Chunk chunk : chunks) {
      long from = Math.max(start, chunk.offset());
      long to = Math.min(start + bytes.length, chunk.end());
      if (from < to) {
        System.arraycopy(
            chunk.bytes(),
            (int) (from - chunk.offset()),
            bytes,
            (int) (from - start),
            (int) (to - from));
      }
    }
    return message(stream, new Chunk(start, bytes));
  }

  public synchronized OutputEnds ackedOffsets() {
    return new OutputEnds(streams[0].ackedOffset, streams[1].ackedOffset);
  }

  /**
   * Returns the first offset of each stream in a result of {@link #unackedOutput}.
   *
   * @param ends the offsets of streams that have no chunk
   */
  public static OutputEnds startOffsets(List<Output> chunks, OutputEnds ends) {
    long[] offsets = {ends.stdout(), ends.stderr()};
    for (int i = chunks.size() - 1; i >= 0; i--) {
      offsets[chunks.get(i).stream() - 1] = chunks.get(i).offset();
    }
    return new OutputEnds(offsets[0], offsets[1]);
  }

  /**
   * Returns the time of the next resend on the caller's clock, or {@link Long#MAX_VALUE} if nothing
   * is in flight.
   */
  public synchronized long resendAtMillis() {
    long due = Long.MAX_VALUE;
    for (Stream stream : streams) {
      if (stream.sentOffset > stream.ackedOffset) {
        due = Math.min(due, stream.lastActivityMillis + resendMillis);
      }
    }
    return due;
  }

  public synchronized boolean isAckOverdue() {
    return streams[0].isRetrying || streams[1].isRetrying;
  }

  public synchronized int unackedBytes() {
    return (int)
        (streams[0].endOffset
            - streams[0].ackedOffset
            + streams[1].endOffset
            - streams[1].ackedOffset);
  }

  /** Returns true if the home has acknowledged all output. */
  public synchronized boolean isEmpty() {
    return isAckedUpTo(endOffsets());
  }

  public synchronized boolean isAckedUpTo(OutputEnds offsets) {
    return streams[0].ackedOffset >= offsets.stdout() && streams[1].ackedOffset >= offsets.stderr();
  }

  /** Returns true if both streams have been written up to the given offsets. */
  public synchronized boolean isWrittenUpTo(OutputEnds offsets) {
    return streams[0].endOffset >= offsets.stdout() && streams[1].endOffset >= offsets.stderr();
  }

  /** Returns the number of bytes written to each stream since the start of the task. */
  public synchronized OutputEnds endOffsets() {
    return new OutputEnds(streams[0].endOffset, streams[1].endOffset);
  }
}
