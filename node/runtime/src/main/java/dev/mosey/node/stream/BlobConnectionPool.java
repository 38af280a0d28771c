package dev.mosey.node.stream;

import dev.mosey.node.cluster.StreamEndpoint;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.option.TimeFactor;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.WeakHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;

/** Opens connections to blob servers and reuses them for later transfers. */
public final class BlobConnectionPool implements AutoCloseable {
  /** Several keepalive intervals. */
  static final int DUPLEX_TIMEOUT_MILLIS = TimeFactor.scale(30_000);

  private final Function<NodeName, Optional<StreamEndpoint>> addresses;
  private final Supplier<SSLContext> sslContext;
  private final StreamSettings settings;
  private final Map<InetSocketAddress, Deque<Connection>> idleConnections = new HashMap<>();

  /** The TCP socket and peer of every connection, including those in use. Guarded by this. */
  private final Map<Socket, NodeName> peersBySocket = new WeakHashMap<>();

  private boolean closed;

  BlobConnectionPool(
      Function<NodeName, Optional<StreamEndpoint>> addresses,
      Supplier<SSLContext> sslContext,
      StreamSettings settings) {
    this.addresses = addresses;
    this.sslContext = sslContext;
    this.settings = settings;
  }

  private record Connection(
      InetSocketAddress address,
      Socket socket,
      InputStream in,
      OutputStream out,
      long idleSinceNanos) {}

  /**
   * Requests a blob from the given offset to its end.
   *
   * @throws StreamException if the node refuses
   * @throws IOException if the node is unreachable
   */
  Transfer get(NodeName node, Blob blob, long offset) throws IOException {
    return startTransfer(node, "GET " + blob.sha256() + " " + offset, blob.bytes() - offset);
  }

  /**
   * Requests the {@link BlockDelta} between a blob and its base.
   *
   * @param baseBytes the length of the local prefix of the base
   * @throws StreamException if the node refuses
   * @throws IOException if the node is unreachable
   */
  Transfer getDelta(NodeName node, Blob blob, Blob base, long baseBytes) throws IOException {
    String line = "DIFFERENCES " + blob.sha256() + " " + base.sha256() + " " + baseBytes;
    return startTransfer(node, line, blob.bytes());
  }

  private Transfer startTransfer(NodeName node, String line, long expectedBytes)
      throws IOException {
    StreamEndpoint endpoint =
        addresses
            .apply(node)
            .orElseThrow(() -> StreamException.retriable("the address of " + node + " is unknown"));
    for (Connection pooled = takeIdle(endpoint.address());
        pooled != null;
        pooled = takeIdle(endpoint.address())) {
      try {
        return request(node, pooled, line, expectedBytes);
      } catch (StreamException e) {
        throw e;
      } catch (IOException e) {
        close(pooled); // The peer may have closed this idle connection; try another.
      }
    }
    return request(node, connect(node, endpoint), line, expectedBytes);
  }

  private Connection connect(NodeName node, StreamEndpoint endpoint) throws IOException {
    InetSocketAddress address = endpoint.address();
    Socket tcpSocket = new Socket();
    synchronized (this) {
      peersBySocket.put(tcpSocket, node);
    }
    try {
      tcpSocket.connect(
          new InetSocketAddress(address.getHostString(), address.getPort()),
          (int) settings.stallTimeout().toMillis());
      if (endpoint.shared()) {
        tcpSocket.getOutputStream().write(StreamEndpoint.MARK);
      }
      tcpSocket.setSoTimeout((int) settings.stallTimeout().toMillis());
      tcpSocket.setTcpNoDelay(true);
      BatchingSocket transport = new BatchingSocket(tcpSocket);
      SSLSocket socket =
          (SSLSocket)
              sslContext
                  .get()
                  .getSocketFactory()
                  .createSocket(transport, address.getHostString(), address.getPort(), true);
      socket.startHandshake();
      return new Connection(
          address, socket, transport.inputOf(socket), transport.outputOf(socket), 0);
    } catch (SSLException e) {
      tcpSocket.close();
      throw classifyTlsFailure(node, e);
    } catch (IOException e) {
      tcpSocket.close();
      throw e;
    }
  }

  /**
   * Opens a dedicated connection for a service other than blob transfer.
   *
   * @param line the request line
   * @return null if the node refuses
   * @throws IOException if the node is unreachable
   */
  Duplex open(NodeName node, String line) throws IOException {
    StreamEndpoint endpoint =
        addresses
            .apply(node)
            .orElseThrow(() -> StreamException.retriable("the address of " + node + " is unknown"));
    Connection connection = connect(node, endpoint);
    boolean accepted = false;
    try {
      connection.socket().setSoTimeout(DUPLEX_TIMEOUT_MILLIS);
      BlobServer.send(connection.out(), line);
      String reply = BlobServer.readLine(connection.in());
      if (reply == null) {
        throw new EOFException("connection closed by the remote node");
      }
      accepted = reply.equals("OK");
      return accepted ? new Duplex(connection.socket(), connection.in(), connection.out()) : null;
    } finally {
      if (!accepted) {
        close(connection);
      }
    }
  }

  /** A dedicated two-way connection, which the caller must close. */
  public record Duplex(Socket socket, InputStream in, OutputStream out) implements AutoCloseable {
    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  private Transfer request(NodeName node, Connection connection, String line, long expectedBytes)
      throws IOException {
    try {
      BlobServer.send(connection.out(), line);
      String reply = BlobServer.readLine(connection.in());
      if (reply == null) {
        throw new EOFException("connection closed by the remote node");
      }
      if (reply.startsWith("NO ")) {
        release(connection);
        throw StreamException.permanent(
            node + " cannot send the requested file: " + reply.substring(3));
      }
      if (!reply.equals("OK " + expectedBytes)) {
        close(connection);
        throw StreamException.permanent(
            node + " reported an unexpected size for the requested file");
      }
      return new Transfer(connection);
    } catch (StreamException e) {
      throw e;
    } catch (SSLException e) {
      close(connection);
      // With TLS 1.3 the client learns only now that its certificate was refused.
      throw classifyTlsFailure(node, e);
    } catch (IOException e) {
      close(connection);
      throw e;
    }
  }

  /** Classifies a TLS failure: a key mismatch is permanent, but an interrupted handshake is not. */
  private static IOException classifyTlsFailure(NodeName node, SSLException failure) {
    boolean isPermanent = String.valueOf(failure.getMessage()).contains("Received fatal alert");
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      isPermanent |= cause instanceof GeneralSecurityException;
    }
    return isPermanent
        ? StreamException.permanent(
            node + " has a different cluster key: " + failure.getMessage(), failure)
        : failure;
  }

  /**
   * Breaks all connections to these nodes. Closes the TCP sockets, because closing TLS can block.
   */
  synchronized void disconnect(Predicate<NodeName> nodes) {
    peersBySocket.forEach((socket, node) -> {
      if (nodes.test(node)) {
        close(socket);
      }
    });
  }

  private synchronized Connection takeIdle(InetSocketAddress address) {
    Deque<Connection> connections = idleConnections.get(address);
    if (connections == null) {
      return null;
    }
    long now = System.nanoTime();
    Connection usable = null;
    while (usable == null && !connections.isEmpty()) {
      Connection candidate = connections.pop();
      // Within half the server's idle timeout, the connection should still be open.
      if (now - candidate.idleSinceNanos() < settings.idleTimeout().toNanos() / 2) {
        usable = candidate;
      } else {
        close(candidate);
      }
    }
    if (connections.isEmpty()) {
      idleConnections.remove(address);
    }
    return usable;
  }

  private synchronized void release(Connection connection) {
    if (closed) {
      close(connection);
      return;
    }
    idleConnections
        .computeIfAbsent(connection.address(), address -> new ArrayDeque<>())
        .push(
            new Connection(
                connection.address(),
                connection.socket(),
                connection.in(),
                connection.out(),
                System.nanoTime()));
  }

  private static void close(Connection connection) {
    close(connection.socket());
  }

  private static void close(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      // The connection is discarded anyway.
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    idleConnections.values().forEach(connections -> connections.forEach(BlobConnectionPool::close));
    idleConnections.clear();
  }

  /** A blob transfer in progress. */
  final class Transfer implements AutoCloseable {
    private Connection connection;

    private Transfer(Connection connection) {
      this.connection = connection;
    }

    /** Reads at least one byte, or throws at EOF. */
    int read(byte[] buffer, int offset, int length) throws IOException {
      int count = connection.in().read(buffer, offset, length);
      if (count < 0) {
        throw new EOFException("connection closed by the remote node");
      }
      return count;
    }

    /** Returns the raw stream, for a self-delimiting response. */
    DataInputStream in() {
      return new DataInputStream(connection.in());
    }

    /** Returns the connection to the pool. Call only after reading the whole response. */
    void finish() {
      if (connection != null) {
        release(connection);
      }
      connection = null;
    }

    @Override
    public void close() {
      if (connection != null) {
        BlobConnectionPool.close(connection);
      }
      connection = null;
    }
  }
}
