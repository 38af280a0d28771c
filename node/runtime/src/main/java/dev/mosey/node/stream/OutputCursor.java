package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Tracks what one connection has received from an {@link Attachment}, and sends the rest in
 * batches. A small update, such as an echoed key, is sent at once. Bulk data waits briefly for a
 * full batch, because each batch wakes about ten threads on its way to the client.
 *
 * <p>The sending thread calls {@link #send} and {@link #awaitUpdate} without the attachment's lock.
 * All other changes need that lock.
 */
final class OutputCursor {
  private static final int BULK_BYTES = AttachFrame.BYTES_MAX / 2;
  private static final long LINGER_MILLIS = 4;

  /** When the next batch is due, from latest to earliest. */
  private enum Due {
    AT_KEEPALIVE,
    SOON,
    NOW
  }

  private final FrameBatch batch = new FrameBatch();
  private final long[] startOffsets;
  private long nextSequence;
  private long sentInputOffset = -1;
  private long sentStopCount;
  private long sentSignalId = -1;
  private boolean hasExit;
  private long unsentOutputBytes;
  private long unreportedInputBytes;
  private volatile Thread sender;
  private volatile Due due = Due.NOW;
  private volatile boolean isBulk;

  OutputCursor(long stdoutOffset, long stderrOffset, long stopCount) {
    this.startOffsets = new long[] {stdoutOffset, stderrOffset};
    this.sentStopCount = stopCount;
  }

  void add(int kind, long number) {
    batch.add(AttachFrame.of(kind, number));
  }

  void onOutput(int bytes) {
    unsentOutputBytes += bytes;
    onPending(unsentOutputBytes);
  }

  void onInputDelivered(int bytes) {
    unreportedInputBytes += bytes;
    // An acknowledgement is less urgent than output, with which it can often share a batch.
    onPending(unreportedInputBytes / 2);
  }

  private void onPending(long bytes) {
    if (bytes >= BULK_BYTES) {
      isBulk = true;
    }
    advanceTo(bytes >= FrameBatch.FULL_BYTES ? Due.NOW : Due.SOON);
  }

  void flushSoon() {
    advanceTo(Due.NOW);
  }

  private void advanceTo(Due earlier) {
    if (earlier.compareTo(due) > 0) {
      due = earlier;
      LockSupport.unpark(sender);
    }
  }

  /**
   * Fills the next batch. A stop or an exit follows all earlier output.
   *
   * @param chunks the unacknowledged output by sequence number
   * @param exit null while the program is running
   */
  void collect(
      SortedMap<Long, StreamHandoverState.Chunk> chunks,
      long inputOffset,
      long signalId,
      long stopCount,
      Exit exit) {
    if (due == Due.AT_KEEPALIVE) {
      add(AttachFrame.ALIVE, 0);
    }
    due = Due.AT_KEEPALIVE;
    isBulk = false;
    unsentOutputBytes = 0;
    unreportedInputBytes = 0;
    if (signalId != sentSignalId) {
      add(AttachFrame.SIGNAL_TAKEN, signalId);
      sentSignalId = signalId;
    }
    if (inputOffset != sentInputOffset) {
      add(AttachFrame.INPUT_TAKEN, inputOffset);
      sentInputOffset = inputOffset;
    }
    for (Map.Entry<Long, StreamHandoverState.Chunk> entry :
        chunks.tailMap(nextSequence).entrySet()) {
      if (batch.isFull()) {
        due = Due.NOW;
        return;
      }
      addOutput(entry.getValue());
      nextSequence = entry.getKey() + 1;
    }
    if (exit != null) {
      batch.add(new AttachFrame(AttachFrame.EXIT, 0, Json.bytes(exit)));
      hasExit = true;
    } else if (stopCount != sentStopCount) {
      add(AttachFrame.STOPPED, stopCount);
      sentStopCount = stopCount;
    }
  }

  private void addOutput(StreamHandoverState.Chunk chunk) {
    int kind = chunk.stream() == 0 ? AttachFrame.STDOUT : AttachFrame.STDERR;
    int skip = Math.clamp(startOffsets[chunk.stream()] - chunk.offset(), 0, chunk.bytes().length);
    for (int position = skip; position < chunk.bytes().length; position += AttachFrame.BYTES_MAX) {
      int count = Math.min(AttachFrame.BYTES_MAX, chunk.bytes().length - position);
      batch.add(kind, chunk.offset() + position, chunk.bytes(), position, count);
    }
  }

  boolean hasExit() {
    return hasExit;
  }

  /** Sends the batch, and returns its size. */
  int send(OutputStream out) throws IOException {
    int bytes = batch.size();
    batch.writeTo(out);
    out.flush();
    return bytes;
  }

  /** Blocks until the next batch is due. */
  void awaitUpdate(long keepaliveMillis) throws InterruptedIOException {
    sender = Thread.currentThread();
    parkWhile(Due.AT_KEEPALIVE, keepaliveMillis);
    if (isBulk) {
      parkWhile(Due.SOON, LINGER_MILLIS);
    }
  }

  private void parkWhile(Due state, long millis) throws InterruptedIOException {
    long deadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    while (due == state && deadlineNanos - System.nanoTime() > 0) {
      LockSupport.parkNanos(deadlineNanos - System.nanoTime());
      if (sender.isInterrupted()) {
        throw new InterruptedIOException();
      }
    }
  }
}
