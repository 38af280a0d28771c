package dev.mosey.node.cluster;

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
  private static final int TURNS = 4;

  private static final long SELECT_MILLIS = 1_000;
  private static final long ACCEPT_PAUSE_NANOS = 10_000_000;
  private static final long FIRST_BYTE_NANOS = 10_000_000_000L;

  private final ServerSocketChannel listening;
  private final Selector selector;
  private final Map<Byte, Consumer<Socket>> others;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
  private final int port;
  private volatile int remoting;
  private Thread thread;
  private volatile boolean closed;

  private NodePort(ServerSocketChannel listening, Map<Byte, Consumer<Socket>> others)
      throws IOException {
    this.listening = listening;
    this.others = others;
    this.selector = Selector.open();
    this.port = ((InetSocketAddress) listening.getLocalAddress()).getPort();
    listening.configureBlocking(false);
    listening.register(selector, SelectionKey.OP_ACCEPT);
  }

  /**
   * Binds the port. No connection is served until {@link #serve} is called.
   *
   * @param port the port, or 0 for a free one
   * @param others the handlers by marker byte. Each receives its socket after that byte has been
   *     read, and must not block
   * @throws BindException if the port cannot be bound
   */
  static NodePort open(String host, int port, Map<Byte, Consumer<Socket>> others)
      throws BindException {
    try {
      ServerSocketChannel listening = ServerSocketChannel.open();
      try {
        listening.bind(new InetSocketAddress(InetAddress.getByName(host), port), BACKLOG);
        return new NodePort(listening, others);
      } catch (IOException | RuntimeException failed) {
        listening.close();
        throw failed;
      }
    } catch (IOException inUse) {
      BindException refused =
          new BindException(
              "cannot listen on port " + port + " on " + host + ": " + inUse.getMessage());
      refused.initCause(inUse);
      throw refused;
    }
  }

  int port() {
    return port;
  }

  /**
   * Starts serving if necessary, and proxies new remoting connections to the given loopback port.
   */
  void serve(int remotingPort) {
    boolean first = remoting == 0;
    remoting = remotingPort;
    if (first) {
      // Heartbeats pass through this port, so it gets a dedicated platform thread.
      thread = Thread.ofPlatform().name("node-port").daemon().start(this::run);
    }
  }

  /** The connection state attached to a selection key. */
  private sealed interface Role {
    /** A connection whose first byte has not arrived yet. */
    record Newcomer(long sinceNanos) implements Role {}

    /** One socket of a proxied connection, with the links that write to it and read from it. */
    record Side(Link in, Link out) implements Role {}
  }

  /** One direction of a proxied connection. */
  private static final class Link {
    final SocketChannel from;
    final SocketChannel to;
    ByteBuffer left;
    boolean ended;

    Link(SocketChannel from, SocketChannel to) {
      this.from = from;
      this.to = to;
    }
  }

  private void run() {
    long tidied = System.nanoTime();
    while (!closed) {
      try {
        selector.select(SELECT_MILLIS);
        List<SelectionKey> ready = new ArrayList<>(selector.selectedKeys());
        selector.selectedKeys().clear();
        ready.stream().filter(SelectionKey::isValid).forEach(this::attend);
        if (System.nanoTime() - tidied > SELECT_MILLIS * 1_000_000) {
          tidied = System.nanoTime();
          closeTheSilent(tidied);
        }
      } catch (IOException | RuntimeException failed) {
        LOG.warn("event=node-port-trouble", failed);
      }
    }
  }

  private void closeTheSilent(long now) {
    for (SelectionKey key : selector.keys()) {
      if (key.attachment() instanceof Role.Newcomer newcomer
          && now - newcomer.sinceNanos() > FIRST_BYTE_NANOS) {
        close(key.channel());
      }
    }
  }

  private void attend(SelectionKey key) {
    try {
      switch ((Role) key.attachment()) {
        case null -> accept();
        case Role.Newcomer newcomer -> welcome(key);
        case Role.Side side -> {
          copy(side.out());
          copy(side.in());
          settle(side);
        }
      }
    } catch (IOException | RuntimeException gone) {
      LOG.debug("event=connection-gone reason=\"{}\"", gone.getMessage());
      close(key.channel());
      if (key.attachment() instanceof Role.Side side) {
        close(side.in().from);
      }
    }
  }

  private void accept() {
    try {
      SocketChannel channel = listening.accept();
      if (channel != null) {
        channel.configureBlocking(false);
        channel.register(selector, SelectionKey.OP_READ, new Role.Newcomer(System.nanoTime()));
      }
    } catch (IOException failed) {
      LOG.warn("event=accept-failed reason=\"{}\"", failed.getMessage());
      // Back off: if file descriptors are exhausted, a retry would fail immediately.
      LockSupport.parkNanos(ACCEPT_PAUSE_NANOS);
    }
  }

  private void welcome(SelectionKey key) throws IOException {
    SocketChannel channel = (SocketChannel) key.channel();
    buffer.clear().limit(1);
    int count = channel.read(buffer);
    if (count < 0) {
      channel.close();
    }
    if (count <= 0) {
      return;
    }
    Consumer<Socket> other = others.get(buffer.get(0));
    if (other != null) {
      key.cancel();
      selector.selectNow(); // Deregisters the channel, so that it can block.
      channel.configureBlocking(true);
      other.accept(channel.socket());
      return;
    }
    SocketChannel inner =
        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), remoting));
    Link inward = new Link(channel, inner);
    Link outward = new Link(inner, channel);
    inward.left = ByteBuffer.allocate(1).put(buffer.get(0)).flip();
    for (SocketChannel each : List.of(channel, inner)) {
      each.configureBlocking(false);
      each.setOption(StandardSocketOptions.TCP_NODELAY, true);
      each.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
    }
    Role.Side outer = new Role.Side(outward, inward);
    key.attach(outer);
    inner.register(selector, SelectionKey.OP_READ, new Role.Side(inward, outward));
    copy(inward);
    settle(outer);
  }

  /** Copies the available bytes, as far as the destination accepts them. */
  private void copy(Link link) throws IOException {
    if (link.left != null) {
      link.to.write(link.left);
      if (link.left.hasRemaining()) {
        return;
      }
      link.left = null;
    }
    for (int turn = 0; turn < TURNS && link.left == null && !link.ended; turn++) {
      buffer.clear();
      int count = link.from.read(buffer);
      if (count == 0) {
        return;
      }
      if (count < 0) {
        link.ended = true;
        link.to.shutdownOutput();
        return;
      }
      buffer.flip();
      link.to.write(buffer);
      if (buffer.hasRemaining()) {
        link.left = ByteBuffer.allocate(buffer.remaining()).put(buffer).flip();
      }
    }
  }

  /**
   * Updates the interest sets of both sockets, or closes them once both directions have reached
   * EOF.
   */
  private void settle(Role.Side side) {
    if (side.in().ended && side.out().ended) {
      close(side.in().from);
      close(side.out().from);
      return;
    }
    for (Link link : List.of(side.in(), side.out())) {
      Link back = link == side.in() ? side.out() : side.in();
      SelectionKey key = link.from.keyFor(selector);
      int reads = link.left == null && !link.ended ? SelectionKey.OP_READ : 0;
      key.interestOps(reads | (back.left == null ? 0 : SelectionKey.OP_WRITE));
    }
  }

  private static void close(AutoCloseable channel) {
    try {
      channel.close();
    } catch (Exception alreadyGone) {
      LOG.debug("event=close-failed reason=\"{}\"", alreadyGone.getMessage());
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
    } catch (InterruptedException hurried) {
      Thread.currentThread().interrupt();
    }
    selector.keys().forEach(key -> close(key.channel()));
    close(selector); // This releases the port.
  }
}
