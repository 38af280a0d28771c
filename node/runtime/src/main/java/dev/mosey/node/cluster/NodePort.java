package dev.mosey.node.cluster;

import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Multiplexes all traffic between nodes on one port, using the first byte of each connection.
 * Streams, which carry most of the data, and probes start with a marker byte and are passed
 * directly to their handlers. Any other connection starts with a TLS handshake and is proxied to
 * Pekko remoting, which listens on loopback.
 */
final class NodePort implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodePort.class);
  private static final int BACKLOG = 1024;
  private static final int BUFFER_BYTES = 256 * 1024;

  /** The maximum number of reads from one connection before the next connection is served. */
  private static final int READS_PER_EVENT_MAX = 4;

  private static final long SELECT_MILLIS = 1_000;
  private static final long ACCEPT_PAUSE_NANOS = 10_000_000;
  private static final Duration FIRST_BYTE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(10));

  private final ServerSocketChannel serverChannel;
  private final Selector selector;
  private final Map<Byte, Consumer<Socket>> handlers;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
  private final int port;
  private volatile int remotingPort;
  private Thread thread;
  private volatile boolean closed;

  private NodePort(ServerSocketChannel serverChannel, Map<Byte, Consumer<Socket>> handlers)
      throws IOException {
    this.serverChannel = serverChannel;
    this.handlers = handlers;
    this.selector = Selector.open();
    this.port = ((InetSocketAddress) serverChannel.getLocalAddress()).getPort();
    serverChannel.configureBlocking(false);
    serverChannel.register(selector, SelectionKey.OP_ACCEPT);
  }

  /**
   * Binds the port. No connection is served until {@link #serve} is called.
   *
   * @param port the port, or 0 for a free one
   * @param handlers the handlers by marker byte. Each receives its socket after that byte has been
   *     read, and must not block
   * @throws BindException if the port cannot be bound
   */
  static NodePort open(String host, int port, Map<Byte, Consumer<Socket>> handlers)
      throws BindException {
    try {
      ServerSocketChannel serverChannel = ServerSocketChannel.open();
      try {
        serverChannel.bind(new InetSocketAddress(InetAddress.getByName(host), port), BACKLOG);
        return new NodePort(serverChannel, handlers);
      } catch (IOException | RuntimeException e) {
        serverChannel.close();
        throw e;
      }
    } catch (IOException cause) {
      BindException bindFailure =
          new BindException(
              "cannot listen on port " + port + " on " + host + ": " + cause.getMessage());
      bindFailure.initCause(cause);
      throw bindFailure;
    }
  }

  int port() {
    return port;
  }

  /**
   * Starts serving if necessary, and proxies new remoting connections to the given loopback port.
   */
  void serve(int loopbackPort) {
    boolean isFirstCall = remotingPort == 0;
    remotingPort = loopbackPort;
    if (isFirstCall) {
      // Heartbeats pass through this port, so it gets a dedicated platform thread.
      thread = Thread.ofPlatform().name("node-port").daemon().start(this::run);
    }
  }

  /** The connection state attached to a selection key. */
  private sealed interface Connection {
    /** A connection whose first byte has not arrived yet. */
    record Unclassified(long sinceNanos) implements Connection {}

    /** One socket of a proxied connection, with the links that write to it and read from it. */
    record ProxySide(Link in, Link out) implements Connection {}
  }

  /** One direction of a proxied connection. */
  private static final class Link {
    final SocketChannel source;
    final SocketChannel destination;
    ByteBuffer unwritten;
    boolean eof;

    Link(SocketChannel source, SocketChannel destination) {
      this.source = source;
      this.destination = destination;
    }
  }

  private void run() {
    long lastSweepNanos = System.nanoTime();
    while (!closed) {
      try {
        selector.select(SELECT_MILLIS);
        List<SelectionKey> readyKeys = new ArrayList<>(selector.selectedKeys());
        selector.selectedKeys().clear();
        readyKeys.stream().filter(SelectionKey::isValid).forEach(this::handleKey);
        if (System.nanoTime() - lastSweepNanos > SELECT_MILLIS * 1_000_000) {
          lastSweepNanos = System.nanoTime();
          closeTimedOutConnections(lastSweepNanos);
        }
      } catch (IOException | RuntimeException e) {
        LOG.warn("event=node-port-trouble", e);
      }
    }
  }

  private void closeTimedOutConnections(long nowNanos) {
    for (SelectionKey key : selector.keys()) {
      if (key.attachment() instanceof Connection.Unclassified connection
          && nowNanos - connection.sinceNanos()
              > LoadAwareFailureDetector.extendForLoad(FIRST_BYTE_TIMEOUT).toNanos()) {
        close(key.channel());
      }
    }
  }

  private void handleKey(SelectionKey key) {
    try {
      switch ((Connection) key.attachment()) {
        case null -> accept();
        case Connection.Unclassified connection -> dispatchByFirstByte(key);
        case Connection.ProxySide side -> {
          copy(side.out());
          copy(side.in());
          updateInterestOps(side);
        }
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("event=connection-gone reason=\"{}\"", e.getMessage());
      close(key.channel());
      if (key.attachment() instanceof Connection.ProxySide side) {
        close(side.in().source);
      }
    }
  }

  private void accept() {
    try {
      SocketChannel channel = serverChannel.accept();
      if (channel != null) {
        channel.configureBlocking(false);
        channel.register(
            selector, SelectionKey.OP_READ, new Connection.Unclassified(System.nanoTime()));
      }
    } catch (IOException e) {
      LOG.warn("event=accept-failed reason=\"{}\"", e.getMessage());
      // Back off: if file descriptors are exhausted, a retry would fail immediately.
      LockSupport.parkNanos(ACCEPT_PAUSE_NANOS);
    }
  }

  private void dispatchByFirstByte(SelectionKey key) throws IOException {
    SocketChannel channel = (SocketChannel) key.channel();
    buffer.clear().limit(1);
    int count = channel.read(buffer);
    if (count < 0) {
      channel.close();
    }
    if (count <= 0) {
      return;
    }
    Consumer<Socket> handler = handlers.get(buffer.get(0));
    if (handler != null) {
      key.cancel();
      selector.selectNow(); // Deregisters the channel, so that it can block.
      channel.configureBlocking(true);
      handler.accept(channel.socket());
      return;
    }
    SocketChannel remotingChannel =
        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), remotingPort));
    Link inbound = new Link(channel, remotingChannel);
    Link outbound = new Link(remotingChannel, channel);
    inbound.unwritten = ByteBuffer.allocate(1).put(buffer.get(0)).flip();
    for (SocketChannel socket : List.of(channel, remotingChannel)) {
      socket.configureBlocking(false);
      socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
      socket.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
    }
    Connection.ProxySide clientSide = new Connection.ProxySide(outbound, inbound);
    key.attach(clientSide);
    remotingChannel.register(
        selector, SelectionKey.OP_READ, new Connection.ProxySide(inbound, outbound));
    copy(inbound);
    updateInterestOps(clientSide);
  }

  /** Copies the available bytes, as far as the destination accepts them. */
  private void copy(Link link) throws IOException {
    if (link.unwritten != null) {
      link.destination.write(link.unwritten);
      if (link.unwritten.hasRemaining()) {
        return;
      }
      link.unwritten = null;
    }
    for (int i = 0; i < READS_PER_EVENT_MAX && link.unwritten == null && !link.eof; i++) {
      buffer.clear();
      int count = link.source.read(buffer);
      if (count == 0) {
        return;
      }
      if (count < 0) {
        link.eof = true;
        link.destination.shutdownOutput();
        return;
      }
      buffer.flip();
      link.destination.write(buffer);
      if (buffer.hasRemaining()) {
        link.unwritten = ByteBuffer.allocate(buffer.remaining()).put(buffer).flip();
      }
    }
  }

  /**
   * Updates the interest sets of both sockets, or closes them once both directions have reached
   * EOF.
   */
  private void updateInterestOps(Connection.ProxySide side) {
    if (side.in().eof && side.out().eof) {
      close(side.in().source);
      close(side.out().source);
      return;
    }
    for (Link link : List.of(side.in(), side.out())) {
      Link reverseLink = link == side.in() ? side.out() : side.in();
      SelectionKey key = link.source.keyFor(selector);
      int readOps = link.unwritten == null && !link.eof ? SelectionKey.OP_READ : 0;
      key.interestOps(readOps | (reverseLink.unwritten == null ? 0 : SelectionKey.OP_WRITE));
    }
  }

  private static void close(AutoCloseable channel) {
    try {
      channel.close();
    } catch (Exception e) {
      LOG.debug("event=close-failed reason=\"{}\"", e.getMessage());
    }
  }

  @Override
  public void close() {
    closed = true;
    selector.wakeup();
    try {
      if (thread != null) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    selector.keys().forEach(key -> close(key.channel()));
    close(selector); // This releases the port.
  }
}
