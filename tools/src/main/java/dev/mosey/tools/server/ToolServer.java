package dev.mosey.tools.server;

import dev.mosey.protocol.attach.FrameBatch;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import jdk.net.ExtendedSocketOptions;

/**
 * A resident JVM that runs tools for one user's native front ends. A front end starts it when
 * commands arrive in quick succession, and it exits after an idle period.
 */
public final class ToolServer implements AutoCloseable {
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(5);
  private static final long IDLE_CHECK_MILLIS = 10_000;

  /** A job's server uses that job's memory, so it stays only for commands in quick succession. */
  private static final Duration JOB_IDLE_TIMEOUT = Duration.ofSeconds(2);

  /** Null for a job's server, whose address is abstract. */
  private final Path path;

  private final ServerSocketChannel server;
  private final String owner;
  private final String namespaceId;
  private final AtomicInteger activeCount = new AtomicInteger();
  private final AtomicLong lastActivityNanos = new AtomicLong(System.nanoTime());

  /**
   * Binds the server socket.
   *
   * @param path the socket path, in a directory that is private to the user
   * @throws IOException if the socket cannot be created
   */
  ToolServer(Path path) throws IOException {
    this.path = path;
    this.namespaceId = namespaceId();
    Files.deleteIfExists(path);
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(path));
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-------"));
    owner = Files.getOwner(path).getName();
  }

  private ToolServer(ServerSocketChannel listener) throws IOException {
    this.path = null;
    this.namespaceId = namespaceId();
    this.server = listener;
    this.owner = Files.getOwner(Path.of("/proc/self")).getName();
  }

  /**
   * Serves until idle; the argument is the socket's path. Without it, stdin is either the listening
   * socket of a job's server, or the connection to a single front end.
   */
  public static void main(String[] arguments) throws IOException {
    Channel stdin = arguments.length == 0 ? System.inheritedChannel() : null;
    if (stdin instanceof SocketChannel channel) {
      channel.setOption(StandardSocketOptions.SO_SNDBUF, FrameBatch.FULL_BYTES);
      new FrontConnection(channel, namespaceId(), /* isShared= */ false).run();
      return;
    }
    ToolServer server =
        stdin instanceof ServerSocketChannel listener
            ? new ToolServer(listener)
            : new ToolServer(Path.of(arguments[0]));
    Thread.ofPlatform().daemon().start(server::exitWhenIdle);
    server.serve();
  }

  /**
   * Identifies this process's namespaces and root directory, in the format that the front end
   * sends.
   */
  private static String namespaceId() throws IOException {
    StringBuilder namespaceId = new StringBuilder();
    for (String namespace : new String[] {"mnt", "net", "user", "pid"}) {
      namespaceId.append(Files.readSymbolicLink(Path.of("/proc/self/ns", namespace))).append(' ');
    }
    return namespaceId
        .append(Files.getAttribute(Path.of("/proc/self/root/"), "unix:ino"))
        .toString();
  }

  /** Returns the number of running commands. */
  int activeCount() {
    return activeCount.get();
  }

  /** Accepts connections until the server is closed. */
  void serve() {
    while (true) {
      try {
        SocketChannel channel = server.accept();
        synchronized (this) {
          activeCount.incrementAndGet();
        }
        Thread.ofVirtual().start(() -> handleConnection(channel));
      } catch (IOException e) {
        return;
      }
    }
  }

  private void handleConnection(SocketChannel channel) {
    try (channel) {
      if (channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName().equals(owner)) {
        channel.setOption(StandardSocketOptions.SO_SNDBUF, FrameBatch.FULL_BYTES);
        new FrontConnection(channel, namespaceId, /* isShared= */ true).run();
      }
    } catch (IOException | RuntimeException e) {
      // The front end has disconnected or will fall back, so the error cannot be reported.
    } finally {
      lastActivityNanos.set(System.nanoTime());
      activeCount.decrementAndGet();
    }
  }

  private void exitWhenIdle() {
    Duration timeout = path == null ? JOB_IDLE_TIMEOUT : IDLE_TIMEOUT;
    while (true) {
      try {
        // sleeps because no event signals that the server is idle
        Thread.sleep(Math.min(IDLE_CHECK_MILLIS, timeout.toMillis() / 2));
      } catch (InterruptedException e) {
        return;
      }
      if (System.nanoTime() - lastActivityNanos.get() > timeout.toNanos()
          || (path != null && !Files.exists(path))) {
        exitUnlessActive();
      }
    }
  }

  /** The lock keeps a new command from being accepted; its front end then uses another server. */
  private synchronized void exitUnlessActive() {
    if (activeCount.get() == 0) {
      try {
        if (path != null) {
          close();
        }
      } catch (IOException e) {
        // The process exits regardless.
      }
      Runtime.getRuntime().halt(0);
    }
  }

  @Override
  public void close() throws IOException {
    Files.deleteIfExists(path);
    server.close();
  }
}
