package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.option.TimeFactor;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Connects the {@link MemoryChannel}s of the source and the target of each direct migration. */
public final class MemoryTransfers {
  /** Bounds the queue that a copy builds in the network, behind which leases and files wait. */
  private static final int SEND_BUFFER_BYTES = 256 << 10;

  private static final long CONNECT_TIMEOUT_MILLIS = TimeFactor.scale(30_000);

  private final StreamConnector connector;
  private final Map<String, MemoryChannel> expected = new ConcurrentHashMap<>();

  public MemoryTransfers(StreamConnector connector) {
    this.connector = connector;
  }

  private static String requestLine(ProcessId task, int incarnation, int move) {
    return BlobServer.MEMORY + task + " " + incarnation + " " + move;
  }

  /** Returns the target's channel, which closes if the source does not connect. */
  public MemoryChannel expect(ProcessId task, int incarnation, int move) {
    String line = requestLine(task, incarnation, move);
    MemoryChannel channel = new MemoryChannel();
    expected.put(line, channel);
    CompletableFuture.delayedExecutor(CONNECT_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .execute(() -> {
          if (expected.remove(line, channel)) {
            channel.close();
          }
        });
    return channel;
  }

  /** Connects the source's channel. Blocks. */
  public void connect(
      MemoryChannel channel, NodeName target, ProcessId task, int incarnation, int move)
      throws IOException {
    BlobConnectionPool.Duplex connection =
        connector.open(target, requestLine(task, incarnation, move));
    if (connection == null) {
      throw new IOException(target + " does not expect the task's memory");
    }
    Socket socket = channel.own(connection.socket());
    socket.setSoTimeout(0);
    socket.setSendBufferSize(SEND_BUFFER_BYTES);
    channel.relay(connection.in(), connection.out());
  }

  /** Serves a source's connection. It can be idle for long, so only the migration times out. */
  public void serve(String line, InputStream in, OutputStream out, Closeable connection)
      throws IOException {
    try (MemoryChannel channel = expected.remove(line)) {
      BlobServer.send(out, channel == null ? "NO not expected" : "OK");
      if (channel != null) {
        if (connection instanceof Socket socket) {
          socket.setSoTimeout(0);
        }
        channel.own(connection);
        channel.relay(in, out).join();
      }
    }
  }
}
