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
 * The one port between nodes. Both of what nodes say to each other comes in here: letters, by
 * Pekko's remoting, and streams. The first byte tells them apart; remoting's is that of a TLS
 * handshake. It listens on loopback behind this port and is reached by a copy in each direction;
 * streams, which carry most bytes, are handed over as they are.
 */
final class NodePort implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodePort.class);
  private static final int BACKLOG = 1024;
  private static final int BUFFER_BYTES = 256 * 1024;

  /** So often the buffer is filled for one connection before it is another one's turn. */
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
   * Takes the port; nobody is served before {@link #serve}.
   *
   * @param port 0 lets the system choose
   * @param others get each connection that begins with their byte, which has been read; must return
   *     at once
   * @throws BindException when it can't be had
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

  /** Lets everybody in from now on, who wants remoting to this port of loopback. */
  void serve(int remotingPort) {
    boolean first = remoting == 0;
    remoting = remotingPort;
    if (first) {
      // A thread of its own, of the system's: heartbeats come through here.
      thread = Thread.ofPlatform().name("node-port").daemon().start(this::run);
    }
  }

  /** What a key stands for. */
  private sealed interface Role {
    /** Somebody who has not said yet what for. */
    record Newcomer(long sinceNanos) implements Role {}

    /** One side of a connection to remoting. */
    record Side(Link in, Link out) implements Role {}
  }

  /** What goes one way between two sockets. */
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
      // With no descriptors left it would fail again at once.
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
      selector.selectNow(); // only then the channel is free to block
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

  /** Copies what is there, as far as the other side takes it. */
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

  /** Waits for what each side can do next; ends the connection when both have ended. */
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
    close(selector); // only now the port is free
  }
}
