package dev.mosey.node.stream;

import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.protocol.id.NodeName;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;

/**
 * Reuses the connections of {@link AttachedStreams}, because TLS handshakes can cost more than a
 * short program. A connection that starts with {@link #SESSION} carries one request after another,
 * with {@link DelimitedStreams}.
 */
final class AttachConnections {
  static final String SESSION = AttachedStreams.COMMAND + "SESSION";

  /** Well below the time after which the host closes a silent connection. */
  private static final long IDLE_MILLIS = BlobConnectionPool.DUPLEX_TIMEOUT_MILLIS / 3;

  /** A host that does not reply this soon on an idle connection may have been switched off. */
  private static final int IDLE_REPLY_MILLIS = 3_000;

  /** Opens a connection with a request line, or returns null if the host refuses. */
  interface Connector {
    Duplex open(NodeName host, String line) throws IOException;
  }

  private final Connector connector;
  private final Map<NodeName, Deque<Exchange>> idleByHost = new ConcurrentHashMap<>();

  AttachConnections(Connector connector) {
    this.connector = connector;
  }

  /** Sends a request, and returns null if the host does not have the program. */
  Exchange open(NodeName host, String line) throws IOException {
    Deque<Exchange> idle = idleByHost.computeIfAbsent(host, _ -> new ConcurrentLinkedDeque<>());
    Exchange previous = idle.pollFirst();
    if (previous != null) {
      try {
        return new Exchange(previous.connection, idle).request(line, IDLE_REPLY_MILLIS);
      } catch (IOException e) {
        // The host has closed the connection, for example in a restart.
      }
    }
    Duplex session = connector.open(host, SESSION);
    if (session != null) {
      return new Exchange(session, idle).request(line, BlobConnectionPool.DUPLEX_TIMEOUT_MILLIS);
    }
    Duplex single = connector.open(host, line);
    return single == null ? null : new Exchange(single, /* idle= */ null);
  }

  /** One stream on a connection. The connection is reused only if the stream was completed. */
  static final class Exchange implements AutoCloseable {
    private static final int BUFFER_BYTES_MIN = 4 * 1024;

    /** Holds a whole batch, which exceeds the full size by up to one frame. */
    private static final int BUFFER_BYTES_MAX = FrameBatch.FULL_BYTES + 2 * AttachFrame.BYTES_MAX;

    private final Duplex connection;

    /** Null for an older host, which ends a stream by closing the connection. */
    private final Deque<Exchange> idle;

    private byte[] buffer = new byte[BUFFER_BYTES_MIN];
    private boolean isReusable;

    private Exchange(Duplex connection, Deque<Exchange> idle) {
      this.connection = connection;
      this.idle = idle;
    }

    private Exchange request(String line, int timeoutMillis) throws IOException {
      try {
        connection.socket().setSoTimeout(timeoutMillis);
        BlobServer.send(connection.out(), line);
        String reply = BlobServer.readLine(connection.in());
        if (reply == null) {
          throw new EOFException("connection closed by the remote node");
        }
        connection.socket().setSoTimeout(BlobConnectionPool.DUPLEX_TIMEOUT_MILLIS);
        if (reply.equals("OK")) {
          return this;
        }
      } catch (IOException e) {
        disconnect();
        throw e;
      }
      isReusable = true;
      close();
      return null;
    }

    void receive(OutputStream out) throws IOException {
      copy(idle == null ? connection.in() : new DelimitedStreams.Receiver(connection.in()), out);
      isReusable = idle != null;
    }

    void send(InputStream in) throws IOException {
      if (idle == null) {
        copy(in, connection.out());
        return;
      }
      DelimitedStreams.Sender sender = new DelimitedStreams.Sender(connection.out());
      copy(in, sender);
      sender.finish();
      isReusable = true;
    }

    private void copy(InputStream in, OutputStream out) throws IOException {
      Pump.run(() -> {
        int count = in.read(buffer);
        if (count < 0) {
          return Pump.END;
        }
        out.write(buffer, 0, count);
        out.flush();
        if (count == buffer.length && count < BUFFER_BYTES_MAX) {
          buffer = new byte[Math.min(4 * count, BUFFER_BYTES_MAX)];
        }
        return count;
      });
    }

    @Override
    public void close() {
      if (!isReusable) {
        disconnect();
        return;
      }
      buffer = new byte[0];
      idle.addFirst(this);
      CompletableFuture.delayedExecutor(
              IDLE_MILLIS, TimeUnit.MILLISECONDS, Thread::startVirtualThread)
          .execute(() -> {
            if (idle.remove(this)) {
              disconnect();
            }
          });
    }

    private void disconnect() {
      try {
        connection.close();
      } catch (IOException e) {
        // The connection is discarded anyway.
      }
    }
  }
}
