package dev.mosey.protocol.attach;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.io.PushbackInputStream;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * The end of a {@link Tunnel} at a TCP socket, with flow control. A program that stops reading
 * never blocks the connections between the two ends, so heartbeats keep their idle timeouts from
 * expiring.
 *
 * <p>Each end starts with {@code OUTPUT_WINDOW}, and acknowledges data with {@code INPUT_TAKEN}. It
 * reports the end of its data with {@code HALF_CLOSED}, and sends {@code STDIN_END} once it has
 * nothing more to acknowledge. If the other end is older, {@link Tunnel.OfSocket} takes over.
 */
public final class WindowedTunnel implements Tunnel {
  private static final int WINDOW_BYTES = 2 << 20;
  private static final int HEARTBEAT_MILLIS = 5_000;

  private enum Peer {
    UNKNOWN,
    WINDOWED,
    OLDER
  }

  private final Socket socket;
  private final Tunnel plain;
  private final Object writeLock = new Object();

  // This object's lock guards the remaining fields.
  private final Deque<AttachFrame> undelivered = new ArrayDeque<>();
  private Peer peer = Peer.UNKNOWN;
  private long undeliveredBytes;
  private long ackedBytes;

  /** Wraps a connected socket. */
  public WindowedTunnel(Socket socket) {
    this.socket = socket;
    this.plain = new Tunnel.OfSocket(socket);
  }

  @Override
  public void writeFrames(OutputStream out) throws IOException {
    socket.setSoTimeout(HEARTBEAT_MILLIS);
    socket.setTcpNoDelay(true);
    send(out, AttachFrame.OUTPUT_WINDOW, WINDOW_BYTES);
    Thread.startVirtualThread(() -> deliver(out));
    sendData(out);
    awaitWithHeartbeats(out, () -> peer != Peer.UNKNOWN);
    if (isPeerOlder()) {
      plain.writeFrames(out);
      return;
    }
    send(out, AttachFrame.HALF_CLOSED, 0);
    awaitWithHeartbeats(out, socket::isOutputShutdown);
    send(out, AttachFrame.STDIN_END, 0);
  }

  private void sendData(OutputStream out) throws IOException {
    byte[] buffer = new byte[AttachFrame.BYTES_MAX];
    long sentBytes = 0;
    while (!isPeerOlder()) {
      long end = sentBytes + buffer.length;
      awaitWithHeartbeats(out, () -> end - ackedBytes <= WINDOW_BYTES || peer == Peer.OLDER);
      int count;
      try {
        count = socket.getInputStream().read(buffer);
      } catch (SocketTimeoutException idle) {
        send(out, AttachFrame.ALIVE, 0);
        continue;
      }
      if (count < 0) {
        return;
      }
      synchronized (writeLock) {
        AttachFrame.write(out, AttachFrame.STDIN, sentBytes, buffer, 0, count);
        out.flush();
      }
      sentBytes += count;
    }
  }

  private void send(OutputStream out, int kind, long number) throws IOException {
    synchronized (writeLock) {
      AttachFrame.of(kind, number).writeTo(out);
      out.flush();
    }
  }

  /** Writes the received data to the socket, which blocks while its program does not read. */
  private void deliver(OutputStream out) {
    try {
      long reportedBytes = 0;
      for (AttachFrame frame = take(); frame.kind() == AttachFrame.STDIN; frame = take()) {
        socket.getOutputStream().write(frame.bytes());
        long deliveredBytes = frame.number() + frame.bytes().length;
        if (deliveredBytes - reportedBytes >= WINDOW_BYTES / 4) {
          send(out, AttachFrame.INPUT_TAKEN, deliveredBytes);
          reportedBytes = deliveredBytes;
        }
      }
      shutDownOutput();
    } catch (IOException e) {
      close();
    }
  }

  private synchronized AttachFrame take() throws IOException {
    await(() -> !undelivered.isEmpty(), Long.MAX_VALUE);
    undeliveredBytes -= undelivered.element().bytes().length;
    return undelivered.remove();
  }

  private synchronized void shutDownOutput() throws IOException {
    socket.shutdownOutput();
    notifyAll();
  }

  @Override
  public void readFrames(InputStream in) throws IOException {
    PushbackInputStream source = new PushbackInputStream(in);
    int firstKind = source.read();
    if (firstKind >= 0) {
      source.unread(firstKind);
    }
    setPeer(firstKind == AttachFrame.OUTPUT_WINDOW ? Peer.WINDOWED : Peer.OLDER);
    if (isPeerOlder()) {
      plain.readFrames(source);
      return;
    }
    DataInputStream frames = new DataInputStream(source);
    AttachFrame frame;
    do {
      frame = AttachFrame.read(frames);
      if (frame == null || socket.isClosed()) {
        throw new EOFException("the forwarded connection was interrupted");
      }
      onFrame(frame);
    } while (frame.kind() != AttachFrame.STDIN_END);
  }

  private synchronized void onFrame(AttachFrame frame) throws IOException {
    if (frame.kind() == AttachFrame.INPUT_TAKEN) {
      ackedBytes = frame.number();
    } else if (frame.bytes().length > 0 || frame.kind() == AttachFrame.HALF_CLOSED) {
      undelivered.add(frame);
      undeliveredBytes += frame.bytes().length;
    }
    if (Math.max(undeliveredBytes, undelivered.size()) > WINDOW_BYTES) {
      throw new IOException("the other end of the forwarded connection exceeded its window");
    }
    notifyAll();
  }

  private synchronized void setPeer(Peer version) {
    peer = version;
    notifyAll();
  }

  private synchronized boolean isPeerOlder() {
    return peer == Peer.OLDER;
  }

  private void awaitWithHeartbeats(OutputStream out, BooleanSupplier condition) throws IOException {
    while (!await(condition, TimeUnit.MILLISECONDS.toNanos(HEARTBEAT_MILLIS))) {
      send(out, AttachFrame.ALIVE, 0);
    }
  }

  /** Returns false on timeout. */
  private synchronized boolean await(BooleanSupplier condition, long nanos) throws IOException {
    long startNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (socket.isClosed()) {
        throw new SocketException("the forwarded connection was closed");
      }
      long remainingNanos = nanos - (System.nanoTime() - startNanos);
      if (remainingNanos <= 0) {
        return false;
      }
      try {
        TimeUnit.NANOSECONDS.timedWait(this, remainingNanos);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
    }
    return true;
  }

  @Override
  public synchronized void close() {
    try {
      plain.close();
    } catch (IOException e) {
      // The socket is closed regardless.
    }
    notifyAll();
  }
}
