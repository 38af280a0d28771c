package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * Queues a client's input until the attached program accepts it, and drops duplicates. Guarded by
 * the lock of the {@link Attachment}.
 */
final class StdinBuffer {
  /** The progress of the end of input, which is delivered once, after all data. */
  private enum Eof {
    NOT_RECEIVED,
    QUEUED,
    DELIVERED
  }

  private final Attachment.Program program;
  private final IntConsumer onDelivered;
  private final Deque<byte[]> queue = new ArrayDeque<>();
  private long receivedBytes;
  private long deliveredBytes;
  private long queuedBytes;
  private Eof eof = Eof.NOT_RECEIVED;
  private boolean hasExited;

  /** True while input is held back for a checkpoint. */
  private boolean isHeld;

  StdinBuffer(Attachment.Program program, IntConsumer onDelivered) {
    this.program = program;
    this.onDelivered = onDelivered;
  }

  /** Fills a new buffer from a previous daemon or host, without delivering anything yet. */
  void restore(StreamHandoverState saved) {
    queue.addAll(saved.input());
    queuedBytes = saved.input().stream().mapToLong(bytes -> bytes.length).sum();
    receivedBytes = saved.inputReceived();
    deliveredBytes = receivedBytes - queuedBytes;
    if (saved.inputEnds()) {
      eof = saved.inputEnded() ? Eof.DELIVERED : Eof.QUEUED;
    }
    hasExited = saved.exit() != null;
  }

  void receive(long offset, byte[] bytes) throws IOException {
    long end = offset + bytes.length;
    if (offset > receivedBytes || offset < 0 || isEofReceived() && end > receivedBytes) {
      throw outOfSequence();
    }
    int newBytes = (int) Math.min(bytes.length, end - receivedBytes);
    if (newBytes <= 0) {
      return;
    }
    receivedBytes += newBytes;
    if (hasExited) {
      return;
    }
    if (queuedBytes + newBytes > AttachFrame.INPUT_BYTES_MAX) {
      throw new IOException("stdin data exceeds the flow-control window");
    }
    queue.add(
        newBytes == bytes.length
            ? bytes
            : Arrays.copyOfRange(bytes, bytes.length - newBytes, bytes.length));
    queuedBytes += newBytes;
    deliver();
  }

  void receiveEof(long offset) throws IOException {
    if (offset != receivedBytes) {
      throw outOfSequence();
    }
    if (eof == Eof.NOT_RECEIVED) {
      eof = Eof.QUEUED;
    }
    deliver();
  }

  private static IOException outOfSequence() {
    return new IOException("stdin data arrived out of sequence");
  }

  void setHeld(boolean isHeld) {
    this.isHeld = isHeld;
    deliver();
  }

  /** Discards queued and future input. */
  void onExited() {
    hasExited = true;
    queue.clear();
  }

  /** Writes as much queued input as the program accepts now. */
  void deliver() {
    while (mayDeliver() && !queue.isEmpty()) {
      int capacity = program.inputCapacity();
      if (capacity <= 0) {
        return;
      }
      byte[] chunk = queue.poll();
      if (chunk.length > capacity) {
        queue.addFirst(Arrays.copyOfRange(chunk, capacity, chunk.length));
        chunk = Arrays.copyOf(chunk, capacity);
      }
      program.write(chunk);
      deliveredBytes += chunk.length;
      queuedBytes -= chunk.length;
      onDelivered.accept(chunk.length);
    }
    if (mayDeliver() && eof == Eof.QUEUED) {
      eof = Eof.DELIVERED;
      program.closeInput();
    }
  }

  private boolean mayDeliver() {
    return !isHeld && !hasExited;
  }

  List<byte[]> queuedChunks() {
    return List.copyOf(queue);
  }

  long receivedBytes() {
    return receivedBytes;
  }

  long deliveredBytes() {
    return deliveredBytes;
  }

  boolean isEofReceived() {
    return eof != Eof.NOT_RECEIVED;
  }

  boolean isEofDelivered() {
    return eof == Eof.DELIVERED;
  }
}
