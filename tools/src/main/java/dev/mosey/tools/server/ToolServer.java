package dev.mosey.tools.server;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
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
  private static final Duration IDLE = Duration.ofMinutes(5);
  private static final long LOOK_MILLIS = 10_000;

  private final Path path;
  private final ServerSocketChannel server;
  private final String owner;
  private final String place;
  private final AtomicInteger active = new AtomicInteger();
  private final AtomicLong lastNanos = new AtomicLong(System.nanoTime());

  /**
   * Binds the server socket.
   *
   * @param path the socket path, in a directory that is private to the user
   * @throws IOException if the socket cannot be created
   */
  ToolServer(Path path) throws IOException {
    this.path = path;
    this.place = place();
    Files.deleteIfExists(path);
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(path));
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-------"));
    owner = Files.getOwner(path).getName();
  }

  /** Serves until idle; the argument is the socket's path. */
  public static void main(String[] arguments) throws IOException {
    ToolServer server = new ToolServer(Path.of(arguments[0]));
    Thread.ofPlatform().daemon().start(server::endWhenIdle);
    server.serve();
  }

  /**
   * Identifies this process's namespaces and root directory, in the format that the front end
   * sends.
   */
  private static String place() throws IOException {
    StringBuilder place = new StringBuilder();
    for (String space : new String[] {"mnt", "net", "user", "pid"}) {
      place.append(Files.readSymbolicLink(Path.of("/proc/self/ns", space))).append(' ');
    }
    return place.append(Files.getAttribute(Path.of("/proc/self/root/"), "unix:ino")).toString();
  }

  /** Returns the number of running commands. */
  int active() {
    return active.get();
  }

  /** Accepts connections until the server is closed. */
  void serve() {
    while (true) {
      try {
        SocketChannel channel = server.accept();
        active.incrementAndGet();
        Thread.ofVirtual().start(() -> talk(channel));
      } catch (IOException closed) {
        return;
      }
    }
  }

  private void talk(SocketChannel channel) {
    try (channel) {
      if (channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName().equals(owner)) {
        new FrontConnection(channel, place).run();
      }
    } catch (IOException | RuntimeException gone) {
      // The front end has disconnected or will fall back, so the error cannot be reported.
    } finally {
      lastNanos.set(System.nanoTime());
      active.decrementAndGet();
    }
  }

  private void endWhenIdle() {
    while (true) {
      try {
        // sleeps because no event signals that the server is idle
        Thread.sleep(LOOK_MILLIS);
      } catch (InterruptedException nobodyDoesThat) {
        return;
      }
      boolean idle = System.nanoTime() - lastNanos.get() > IDLE.toNanos();
      if (active.get() == 0 && (idle || !Files.exists(path))) {
        try {
          close();
        } catch (IOException ended) {
          // The process exits regardless.
        }
        Runtime.getRuntime().halt(0);
      }
    }
  }

  @Override
  public void close() throws IOException {
    Files.deleteIfExists(path);
    server.close();
  }
}
