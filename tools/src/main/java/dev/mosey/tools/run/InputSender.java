package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.tools.client.ChunkedOutput;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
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
  interface Opening {
    ChunkedOutput open() throws IOException;
  }

  private record Part(long offset, byte[] bytes) {
    long end() {
      return offset + bytes.length;
    }
  }

  private final Opening opening;
  private final boolean detached;
  private final Deque<Part> kept = new ArrayDeque<>();
  private final List<Integer> owed = new ArrayList<>();
  private final Set<Integer> unread = new TreeSet<>();
  private final FrameBatch batch = new FrameBatch();
  private volatile ChunkedOutput out;

  /**
   * The newest connection. Set before the first write, so that {@link #reset} can abort that too.
   */
  private volatile ChunkedOutput latest;

  private long read;
  private long taken;
  private boolean ended;
  private boolean closed;

  InputSender(Opening opening, boolean detached) {
    this.opening = opening;
    this.detached = detached;
  }

  /** Connects if necessary, and resends everything that the program may have missed. */
  synchronized void open() throws IOException {
    if (out != null || closed) {
      return;
    }
    ChunkedOutput fresh = opening.open();
    latest = fresh;
    try {
      AttachFrame.of(detached ? AttachFrame.DETACH : AttachFrame.STAY, 0).writeTo(fresh);
      for (int number : owed) {
        AttachFrame.of(AttachFrame.SIGNAL, number).writeTo(fresh);
      }
      owed.clear();
      for (int stream : unread) {
        AttachFrame.of(AttachFrame.UNREAD, stream).writeTo(fresh);
      }
      for (Part part : kept) {
        AttachFrame.write(
            fresh, AttachFrame.STDIN, part.offset(), part.bytes(), 0, part.bytes().length);
      }
      if (ended) {
        AttachFrame.of(AttachFrame.STDIN_END, read).writeTo(fresh);
      }
      out = fresh;
    } finally {
      if (out == null) {
        fresh.close();
      }
    }
  }

  /**
   * Discards a suspect connection. Aborts it first, because a write blocked on a dead peer would
   * hold the lock.
   */
  void reset() {
    ChunkedOutput distrusted = latest;
    if (distrusted != null) {
      closeQuietly(distrusted::abort);
    }
    drop();
  }

  private synchronized void drop() {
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

  /** Acknowledges the program's output up to these offsets. */
  synchronized void sendTaken(long stdout, long stderr) {
    batch.add(AttachFrame.of(AttachFrame.STDOUT_TAKEN, stdout));
    send(AttachFrame.STDERR_TAKEN, stderr);
  }

  private void sendBatch() {
    try {
      batch.writeTo(out == null ? OutputStream.nullOutputStream() : out);
    } catch (IOException broken) {
      drop();
    }
  }

  /** Sends a signal, or queues it for the next connection. */
  synchronized void signal(int number) {
    if (out != null) {
      send(AttachFrame.SIGNAL, number);
    }
    if (out == null) {
      owed.add(number);
    }
  }

  /**
   * Reports that an output stream has no reader. Repeated on each connection, in case it was lost.
   */
  synchronized void leaveUnread(int stream) {
    unread.add(stream);
    send(AttachFrame.UNREAD, stream);
  }

  /** Discards the input that the program has acknowledged. */
  synchronized void taken(long upTo) {
    taken = Math.max(taken, upTo);
    while (!kept.isEmpty() && kept.peek().end() <= taken) {
      kept.remove();
    }
    notifyAll();
  }

  /** Continues after the input that earlier clients have sent. */
  synchronized void beginsAt(long offset) {
    read = offset;
    taken = offset;
  }

  /**
   * Forwards the input, blocking until end of file.
   *
   * @param isLeft returns true if the end of file must not be forwarded to the program
   */
  void pump(InputStream in, BooleanSupplier isLeft) {
    byte[] bytes = new byte[FrameBatch.FULL_BYTES];
    try {
      for (int count = in.read(bytes); count >= 0; count = in.read(bytes)) {
        add(bytes, count);
      }
      end(isLeft);
    } catch (IOException unreadable) {
      end(isLeft);
    } catch (InterruptedException over) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized void add(byte[] bytes, int count) throws InterruptedException {
    while (read - taken >= AttachFrame.INPUT_WINDOW_BYTES && !closed) {
      wait();
    }
    for (int at = 0; at < count; at += AttachFrame.BYTES_MAX) {
      int length = Math.min(AttachFrame.BYTES_MAX, count - at);
      kept.add(new Part(read, Arrays.copyOfRange(bytes, at, at + length)));
      batch.add(AttachFrame.STDIN, read, bytes, at, length);
      read += length;
    }
    sendBatch();
  }

  private synchronized void end(BooleanSupplier isLeft) {
    if (isLeft.getAsBoolean()) {
      return;
    }
    ended = true;
    send(AttachFrame.STDIN_END, read);
  }

  /** Closes the sender permanently when the session is over. */
  synchronized void close() {
    closed = true;
    drop();
    notifyAll();
  }

  private static void closeQuietly(Closeable out) {
    try {
      out.close();
    } catch (IOException broken) {
      // The connection is being discarded anyway.
    }
  }
}
