package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Unix socket to which a daemon's helpers connect. It is opened when it is first needed. */
final class HelperSocket implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HelperSocket.class);

  /** Serves one connection. Only the type of its hello message has been read so far. */
  interface Handler {
    void serve(Control hello, Frame fields, HelperConnection connection)
        throws IOException, InterruptedException;
  }

  private final Path directory;
  private final boolean isForAllUsers;
  private final Handler handler;
  private ServerSocketChannel serverChannel;

  HelperSocket(Path directory, boolean isForAllUsers, Handler handler) {
    this.directory = directory;
    this.isForAllUsers = isForAllUsers;
    this.handler = handler;
  }

  /** Listens at once if helpers of an earlier daemon may be waiting. */
  void resume() {
    try {
      if (Files.exists(directory.resolve(Control.SOCKET))) {
        open();
      }
    } catch (IOException e) {
      LOG.warn("event=files-socket-failed reason=\"{}\"", e.getMessage());
    }
  }

  /** Listens, unless it already does, and returns the directory in which helpers must run. */
  synchronized Path open() throws IOException {
    if (serverChannel == null) {
      ServerSocketChannel channel = bind();
      serverChannel = channel;
      Thread.ofVirtual().name("files-socket").start(() -> accept(channel));
    }
    return directory;
  }

  /** A socket's address holds only 108 bytes, so the directory is reached through a short link. */
  private ServerSocketChannel bind() throws IOException {
    Path newSocket = directory.resolve(Control.SOCKET + ".new");
    Files.deleteIfExists(newSocket);
    Path tempDirectory = Files.createTempDirectory(Path.of("/tmp"), "mosey-");
    Path link = tempDirectory.resolve("d");
    ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      Files.createSymbolicLink(link, directory.toAbsolutePath());
      channel.bind(UnixDomainSocketAddress.of(link.resolve(newSocket.getFileName())), 256);
      Files.setPosixFilePermissions(
          newSocket, PosixFilePermissions.fromString(isForAllUsers ? "rw-rw-rw-" : "rw-------"));
      Files.move(newSocket, directory.resolve(Control.SOCKET), StandardCopyOption.ATOMIC_MOVE);
      return channel;
    } catch (IOException e) {
      channel.close();
      throw e;
    } finally {
      Files.deleteIfExists(link);
      Files.delete(tempDirectory);
    }
  }

  private void accept(ServerSocketChannel channel) {
    while (channel.isOpen()) {
      try {
        HelperConnection connection = new HelperConnection(channel.accept());
        Thread.ofVirtual().name("files-helper").start(() -> serve(connection));
      } catch (IOException closedOrOutOfDescriptors) {
        LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
      }
    }
  }

  private void serve(HelperConnection connection) {
    try {
      Frame hello = connection.read();
      handler.serve(hello.readEnum(Control.ALL), hello, connection);
    } catch (IOException | RuntimeException e) {
      LOG.debug("event=files-helper-gone reason=\"{}\"", e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      connection.closeAfterSending();
    }
  }

  @Override
  public synchronized void close() {
    try {
      if (serverChannel != null) {
        serverChannel.close();
      }
    } catch (IOException e) {
      LOG.debug("event=files-socket-failed reason=\"{}\"", e.getMessage());
    }
  }
}
