package dev.mosey.node.stream;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One daemon's part of a direct migration: relays between {@code mosd-live}, which connects to a
 * local socket, and the TLS connection to the other daemon. Thread-safe.
 */
public final class MemoryChannel implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryChannel.class);
  private static final int BUFFER_BYTES = 128 << 10;

  private final List<Closeable> resources = new ArrayList<>();
  private final CompletableFuture<SocketChannel> helper = new CompletableFuture<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  /**
   * Starts to wait for the helper, which must run as the owner of the attempt's directory. Blocks
   * on disk I/O.
   *
   * @return the socket, which is beside that directory, where the job's user cannot replace it
   */
  public Path listen(Path attemptDirectory) throws IOException {
    Path path = attemptDirectory.resolveSibling("memory-" + UUID.randomUUID() + ".sock");
    UserPrincipal owner = Files.getOwner(attemptDirectory);
    ServerSocketChannel server = own(ServerSocketChannel.open(StandardProtocolFamily.UNIX));
    LocalSockets.bind(server, path);
    Thread.ofVirtual().name("memory-accept").start(() -> accept(server, path, owner));
    return path;
  }

  private void accept(ServerSocketChannel server, Path path, UserPrincipal owner) {
    try (server;
        Closeable _ = () -> Files.deleteIfExists(path)) {
      SocketChannel peer = server.accept();
      while (!peer.getOption(ExtendedSocketOptions.SO_PEERCRED).user().equals(owner)) {
        peer.close();
        peer = server.accept();
      }
      helper.complete(own(peer));
    } catch (IOException e) {
      close();
    }
  }

  /** Returns the resource, which is closed with this channel. */
  synchronized <T extends Closeable> T own(T resource) {
    if (closed.isDone()) {
      closeInBackground(resource);
    } else {
      resources.add(resource);
    }
    return resource;
  }

  /** Relays in both directions once the helper has connected, until either side closes. */
  CompletableFuture<Void> relay(InputStream in, OutputStream out) {
    helper.thenAccept(local -> {
      pump(in, Channels.newOutputStream(local));
      pump(Channels.newInputStream(local), out);
    });
    return closed;
  }

  /** A busy virtual thread would delay the others, which relay the requests for mounted files. */
  private void pump(InputStream in, OutputStream out) {
    Thread.ofPlatform()
        .daemon()
        .name("memory-relay")
        .start(() -> {
          byte[] buffer = new byte[BUFFER_BYTES];
          try {
            for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
              out.write(buffer, 0, count);
            }
          } catch (IOException e) {
            LOG.debug("event=memory-relay-ended reason=\"{}\"", e.toString());
          } finally {
            close();
          }
        });
  }

  /** Ends the copy, which both helpers notice. Does not block. */
  @Override
  public synchronized void close() {
    closed.complete(null);
    resources.forEach(MemoryChannel::closeInBackground);
    resources.clear();
  }

  /** Closing a TLS socket waits for a blocked writer. */
  private static void closeInBackground(Closeable resource) {
    Thread.startVirtualThread(() -> {
      try {
        resource.close();
      } catch (IOException e) {
        LOG.debug("event=memory-relay-ended reason=\"{}\"", e.toString());
      }
    });
  }
}
