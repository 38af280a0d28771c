package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;

/** Opens connections to blob servers and reuses them for later transfers. */
public final class BlobConnectionPool implements AutoCloseable {
  /** Several keepalive intervals. */
  static final int DUPLEX_SILENCE_MILLIS = 30_000;

  private final Function<NodeName, Optional<StreamEndpoint>> addresses;
  private final Supplier<SSLContext> key;
  private final StreamSettings settings;
  private final Map<InetSocketAddress, Deque<Link>> idle = new HashMap<>();
  private boolean closed;

  BlobConnectionPool(
      Function<NodeName, Optional<StreamEndpoint>> addresses,
      Supplier<SSLContext> key,
      StreamSettings settings) {
    this.addresses = addresses;
    this.key = key;
    this.settings = settings;
  }

  private record Link(
      InetSocketAddress address, Socket socket, InputStream in, long idleSinceNanos) {}

  /**
   * Requests a blob from the given offset to its end.
   *
   * @throws StreamException if the node refuses
   * @throws IOException if the node is unreachable
   */
  Transfer get(NodeName node, Blob blob, long offset) throws IOException {
    return ask(node, "GET " + blob.sha256() + " " + offset, blob.bytes() - offset);
  }

  /**
   * Requests the {@link BlockDelta} between a blob and its base.
   *
   * @param known the length of the local prefix of the base
   * @throws StreamException if the node refuses
   * @throws IOException if the node is unreachable
   */
  Transfer differences(NodeName node, Blob blob, Blob older, long known) throws IOException {
    String line = "DIFFERENCES " + blob.sha256() + " " + older.sha256() + " " + known;
    return ask(node, line, blob.bytes());
  }

  private Transfer ask(NodeName node, String line, long bytes) throws IOException {
    StreamEndpoint place =
        addresses
            .apply(node)
            .orElseThrow(
                () -> new StreamException("the address of " + node + " is unknown", false, null));
    for (Link kept = takeIdle(place.address()); kept != null; kept = takeIdle(place.address())) {
      try {
        return request(node, kept, line, bytes);
      } catch (StreamException e) {
        throw e;
      } catch (IOException stale) {
        close(kept); // The peer may have closed this idle connection; try another.
      }
    }
    return request(node, connect(node, place), line, bytes);
  }

  private Link connect(NodeName node, StreamEndpoint place) throws IOException {
    InetSocketAddress address = place.address();
    ReadAheadSocket plain = new ReadAheadSocket();
    try {
      plain.connect(
          new InetSocketAddress(address.getHostString(), address.getPort()),
          (int) settings.stall().toMillis());
      if (place.shared()) {
        plain.getOutputStream().write(StreamEndpoint.MARK);
      }
      plain.setSoTimeout((int) settings.stall().toMillis());
      plain.setTcpNoDelay(true);
      SSLSocket socket =
          (SSLSocket)
              key.get()
                  .getSocketFactory()
                  .createSocket(plain, address.getHostString(), address.getPort(), true);
      socket.startHandshake();
      return new Link(address, socket, plain.buffered(socket), 0);
    } catch (SSLException e) {
      plain.close();
      throw refused(node, e);
    } catch (IOException e) {
      plain.close();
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
    StreamEndpoint place =
        addresses
            .apply(node)
            .orElseThrow(
                () -> new StreamException("the address of " + node + " is unknown", false, null));
    Link link = connect(node, place);
    boolean accepted = false;
    try {
      link.socket().setSoTimeout(DUPLEX_SILENCE_MILLIS);
      OutputStream out = link.socket().getOutputStream();
      out.write((line + "\n").getBytes(StandardCharsets.US_ASCII));
      String answer = BlobServer.readLine(link.in());
      if (answer == null) {
        throw new EOFException("connection closed by the remote node");
      }
      accepted = answer.equals("OK");
      return accepted ? new Duplex(link.socket(), link.in(), out) : null;
    } finally {
      if (!accepted) {
        close(link);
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

  private Transfer request(NodeName node, Link link, String line, long bytes) throws IOException {
    try {
      link.socket().getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
      String answer = BlobServer.readLine(link.in());
      if (answer == null) {
        throw new EOFException("connection closed by the remote node");
      }
      if (answer.startsWith("NO ")) {
        giveBack(link);
        throw new StreamException(
            node + " cannot send the requested file: " + answer.substring(3), true, null);
      }
      if (!answer.equals("OK " + bytes)) {
        close(link);
        throw new StreamException(
            node + " reported an unexpected size for the requested file", true, null);
      }
      return new Transfer(link);
    } catch (StreamException e) {
      throw e;
    } catch (SSLException e) {
      close(link);
      // With TLS 1.3 the client learns only now that its certificate was refused.
      throw refused(node, e);
    } catch (IOException e) {
      close(link);
      throw e;
    }
  }

  /** Classifies a TLS failure: a key mismatch is permanent, but an interrupted handshake is not. */
  private static IOException refused(NodeName node, SSLException failure) {
    boolean lasting = String.valueOf(failure.getMessage()).contains("Received fatal alert");
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      lasting |= cause instanceof GeneralSecurityException;
    }
    return lasting
        ? new StreamException(
            node + " has a different cluster key: " + failure.getMessage(), true, failure)
        : failure;
  }

  private synchronized Link takeIdle(InetSocketAddress address) {
    Deque<Link> links = idle.get(address);
    if (links == null) {
      return null;
    }
    long now = System.nanoTime();
    Link fresh = null;
    while (fresh == null && !links.isEmpty()) {
      Link next = links.pop();
      // Within half the server's idle timeout, the connection should still be open.
      if (now - next.idleSinceNanos() < settings.idle().toNanos() / 2) {
        fresh = next;
      } else {
        close(next);
      }
    }
    if (links.isEmpty()) {
      idle.remove(address);
    }
    return fresh;
  }

  private synchronized void giveBack(Link link) {
    if (closed) {
      close(link);
      return;
    }
    idle.computeIfAbsent(link.address(), each -> new ArrayDeque<>())
        .push(new Link(link.address(), link.socket(), link.in(), System.nanoTime()));
  }

  private static void close(Link link) {
    try {
      link.socket().close();
    } catch (IOException alreadyBroken) {
      // The connection is discarded anyway.
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    idle.values().forEach(links -> links.forEach(BlobConnectionPool::close));
    idle.clear();
  }

  /** A blob transfer in progress. */
  final class Transfer implements AutoCloseable {
    private Link link;

    private Transfer(Link link) {
      this.link = link;
    }

    /** Reads at least one byte, or throws at EOF. */
    int read(byte[] into, int at, int length) throws IOException {
      int count = link.in().read(into, at, length);
      if (count < 0) {
        throw new EOFException("connection closed by the remote node");
      }
      return count;
    }

    /** Returns the raw stream, for a self-delimiting response. */
    DataInputStream in() {
      return new DataInputStream(link.in());
    }

    /** Returns the connection to the pool. Call only after reading the whole response. */
    void done() {
      if (link != null) {
        giveBack(link);
      }
      link = null;
    }

    @Override
    public void close() {
      if (link != null) {
        BlobConnectionPool.close(link);
      }
      link = null;
    }
  }
}
