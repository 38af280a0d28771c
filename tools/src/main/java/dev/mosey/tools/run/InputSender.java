package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.tools.client.ChunkedOutput;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;

/**
 * Sends stdin, signals and acknowledgements to an attached program. Input is buffered until it is
 * acknowledged, so that it can be resent after a reconnect. A flow-control window limits the
 * buffer.
 */
final class InputSender {
  /** Opens the stream to the program's host. */
  @FunctionalInterface
  interface Connector {
    ChunkedOutput open() throws IOException;
  }

  private record Chunk(long offset, byte[] bytes) {
    long endOffset() {
      return offset + bytes.length;
    }
  }

  private static final int FIRST_READ_BYTES = 8 * 1024;
  private static final long ACK_INTERVAL_BYTES_MAX = 1 << 20;

  private final Connector connector;
  private final boolean detached;
  private final Deque<Chunk> unackedChunks = new ArrayDeque<>();
  private final PendingSignals pendingSignals = new PendingSignals();
  private final Set<Integer> closedOutputs = new TreeSet<>();
  private final FrameBatch batch = new FrameBatch();
  private volatile ChunkedOutput out;

  /**
   * The newest connection. Set before the first write, so that {@link #reset} can abort that too.
   */
  private volatile ChunkedOutput latestConnection;

  // The thread that receives output uses these without the lock, which a blocked write holds.
  private volatile long stdoutOffset;
  private volatile long stderrOffset;
  private volatile long ackedOutputBytes;

  /** The initial value is for older hosts, which do not announce their window. */
  private long ackIntervalBytes = 256 * 1024;

  private long readOffset;
  private long ackedOffset;
  private boolean isAtEof;
  private boolean closed;

  InputSender(Connector connector, boolean detached) {
    this.connector = connector;
    this.detached = detached;
  }

  /** Connects if necessary, and resends everything that the program may have missed. */
  synchronized void open() throws IOException {
    if (out != null || closed) {
      return;
    }
    ChunkedOutput connection = connector.open();
    latestConnection = connection;
    try {
      AttachFrame.of(detached ? AttachFrame.DETACH : AttachFrame.STAY, 0).writeTo(connection);
      for (AttachFrame signal : pendingSignals.toResend()) {
        signal.writeTo(connection);
      }
      pendingSignals.markSent();
      for (int stream : closedOutputs) {
        AttachFrame.of(AttachFrame.UNREAD, stream).writeTo(connection);
      }
      for (Chunk chunk : unackedChunks) {
        AttachFrame.write(
            connection, AttachFrame.STDIN, chunk.offset(), chunk.bytes(), 0, chunk.bytes().length);
      }
      if (isAtEof) {
        AttachFrame.of(AttachFrame.STDIN_END, readOffset).writeTo(connection);
      }
      out = connection;
    } finally {
      if (out == null) {
        connection.close();
      }
    }
    if (ackedOutputBytes > 0) {
      acknowledgeOutput();
    }
  }

  /**
   * Discards a suspect connection. Aborts it first, because a write blocked on a dead peer would
   * hold the lock.
   */
  void reset() {
    ChunkedOutput connection = latestConnection;
    if (connection != null) {
      closeQuietly(connection::abort);
    }
    disconnect();
  }

  private synchronized void disconnect() {
    if (out != null) {
      closeQuietly(out);
      out = null;
    }
  }

  /** Sends a frame, or drops it if there is no connection. */
  synchronized void send(int kind, long number) {
    batch.add(AttachFrame.of(kind, number));
    sendBatch();
  }

  void setOutputWindow(long bytes) {
    ackIntervalBytes = Math.min(bytes / 2, ACK_INTERVAL_BYTES_MAX);
  }

  /**
   * Records how much output the caller has received; an offset is negative while unknown. The
   * acknowledgement travels with the next input, unless too much output arrives first.
   */
  void onOutputWritten(long stdout, long stderr) {
    stdoutOffset = Math.max(stdout, 0);
    stderrOffset = Math.max(stderr, 0);
    if (stdoutOffset + stderrOffset - ackedOutputBytes >= ackIntervalBytes) {
      acknowledgeOutput();
    }
  }

  /** Lets the host discard the output that the caller has received. */
  synchronized void acknowledgeOutput() {
    addOutputAck();
    sendBatch();
  }

  private void addOutputAck() {
    ackedOutputBytes = stdoutOffset + stderrOffset;
    batch.add(AttachFrame.of(AttachFrame.STDOUT_TAKEN, stdoutOffset));
    batch.add(AttachFrame.of(AttachFrame.STDERR_TAKEN, stderrOffset));
  }

  private void sendBatch() {
    try {
      batch.writeTo(out == null ? OutputStream.nullOutputStream() : out);
    } catch (IOException e) {
      disconnect();
    }
  }

  PendingSignals pendingSignals() {
    return pendingSignals;
  }

  /** Sends a signal, and repeats it on each new connection until it is acknowledged. */
  synchronized void sendSignal(int number) {
    batch.add(pendingSignals.add(number));
    sendBatch();
    if (out != null) {
      pendingSignals.markSent();
    }
  }

  /**
   * Reports that an output stream has no reader. Repeated on each connection, in case it was lost.
   */
  synchronized void reportOutputClosed(int stream) {
    closedOutputs.add(stream);
    send(AttachFrame.UNREAD, stream);
  }

  /** Discards the input that the program has acknowledged. */
  synchronized void onInputAck(long offset) {
    ackedOffset = Math.max(ackedOffset, offset);
    while (!unackedChunks.isEmpty() && unackedChunks.peek().endOffset() <= ackedOffset) {
      unackedChunks.remove();
    }
    notifyAll();
  }

  /** Continues after the input that earlier clients have sent. */
  synchronized void startAt(long offset) {
    readOffset = offset;
    ackedOffset = offset;
  }

  /**
   * Forwards the input, blocking until end of file.
   *
   * @param keepInputOpen returns true if the end of file must not be forwarded to the program
   */
  void pump(InputStream in, BooleanSupplier keepInputOpen) {
    byte[] bytes = new byte[FIRST_READ_BYTES];
    try {
      for (int count = in.read(bytes); count >= 0; count = in.read(bytes)) {
        sendInput(bytes, count);
        if (count == bytes.length && count < FrameBatch.FULL_BYTES) {
          bytes = new byte[FrameBatch.FULL_BYTES];
        }
      }
      sendEof(keepInputOpen);
    } catch (IOException e) {
      sendEof(keepInputOpen);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized void sendInput(byte[] bytes, int count) throws InterruptedException {
    while (readOffset + count - ackedOffset > AttachFrame.INPUT_BYTES_MAX && !closed) {
      wait();
    }
    addOutputAck();
    for (int start = 0; start < count; start += AttachFrame.BYTES_MAX) {
      int length = Math.min(AttachFrame.BYTES_MAX, count - start);
      unackedChunks.add(new Chunk(readOffset, Arrays.copyOfRange(bytes, start, start + length)));
      batch.add(AttachFrame.STDIN, readOffset, bytes, start, length);
      readOffset += length;
    }
    sendBatch();
  }

  private synchronized void sendEof(BooleanSupplier keepInputOpen) {
    if (keepInputOpen.getAsBoolean()) {
      return;
    }
    isAtEof = true;
    send(AttachFrame.STDIN_END, readOffset);
  }

  /** Closes the sender permanently when the session is over. */
  synchronized void close() {
    closed = true;
    disconnect();
    notifyAll();
  }

  private static void closeQuietly(Closeable out) {
    try {
      out.close();
    } catch (IOException e) {
      // The connection is being discarded anyway.
    }
  }
}
