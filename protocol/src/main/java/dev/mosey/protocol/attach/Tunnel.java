package dev.mosey.protocol.attach;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * One end of a forwarded TCP connection. Each direction is a stream of {@link AttachFrame}s: {@code
 * STDIN} for data, {@code ALIVE} while idle, and finally {@code STDIN_END}.
 */
public interface Tunnel extends Closeable {
  /** Writes frames with the data that this end receives, until its peer stops sending. */
  void writeFrames(OutputStream out) throws IOException;

  /** Passes the data of the frames to this end's peer, up to the last frame. */
  void readFrames(InputStream in) throws IOException;

  /** Relays both directions until both have ended or one fails, and then closes this end. */
  default void relay(InputStream in, OutputStream out) throws IOException {
    FutureTask<Void> writer =
        new FutureTask<>(() -> {
          try {
            writeFrames(out);
          } catch (IOException e) {
            close();
            throw e;
          }
          return null;
        });
    Thread.startVirtualThread(writer);
    try {
      readFrames(in);
      writer.get();
    } catch (ExecutionException e) {
      throw new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    } finally {
      close();
    }
  }

  /** The end at a TCP socket, without the flow control of {@link WindowedTunnel}. */
  record OfSocket(Socket socket) implements Tunnel {
    private static final int HEARTBEAT_MILLIS = 5_000;

    @Override
    public void writeFrames(OutputStream out) throws IOException {
      socket.setSoTimeout(HEARTBEAT_MILLIS);
      socket.setTcpNoDelay(true);
      byte[] buffer = new byte[AttachFrame.BYTES_MAX];
      for (int count = 0; count >= 0; out.flush()) {
        try {
          count = socket.getInputStream().read(buffer);
        } catch (SocketTimeoutException idle) {
          count = 0;
        }
        int kind =
            count < 0 ? AttachFrame.STDIN_END : count == 0 ? AttachFrame.ALIVE : AttachFrame.STDIN;
        AttachFrame.write(out, kind, 0, buffer, 0, Math.max(0, count));
      }
    }

    @Override
    public void readFrames(InputStream in) throws IOException {
      for (AttachFrame frame = next(in); frame.kind() != AttachFrame.STDIN_END; frame = next(in)) {
        socket.getOutputStream().write(frame.bytes());
      }
      socket.shutdownOutput();
    }

    /** Resets an incomplete connection, so that the peer does not take it for a complete one. */
    @Override
    public void close() throws IOException {
      try (socket) {
        if (!socket.isClosed() && !socket.isOutputShutdown()) {
          socket.setSoLinger(true, 0);
        }
      }
    }
  }

  /** An end on another node, which is reached over a connection that carries the frames. */
  record Remote(Socket connection, InputStream source, OutputStream sink) implements Tunnel {
    @Override
    public void writeFrames(OutputStream out) throws IOException {
      copy(source, out);
    }

    @Override
    public void readFrames(InputStream in) throws IOException {
      copy(in, sink);
    }

    private static void copy(InputStream in, OutputStream out) throws IOException {
      AttachFrame frame;
      do {
        frame = next(in);
        frame.writeTo(out);
        out.flush();
      } while (frame.kind() != AttachFrame.STDIN_END);
    }

    @Override
    public void close() throws IOException {
      connection.close();
    }
  }

  private static AttachFrame next(InputStream in) throws IOException {
    AttachFrame frame = AttachFrame.read(new DataInputStream(in));
    if (frame == null) {
      throw new EOFException("the forwarded connection was interrupted");
    }
    return frame;
  }
}
