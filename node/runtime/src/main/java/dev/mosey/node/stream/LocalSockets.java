package dev.mosey.node.stream;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;

/** Creates the Unix domain sockets on which the daemon serves the helpers of its tasks. */
public final class LocalSockets {
  private LocalSockets() {}

  /**
   * Binds through a short link, because a socket address has only 108 bytes. Every user may
   * connect, so the caller must check its peers.
   */
  public static void bind(ServerSocketChannel channel, Path path) throws IOException {
    Path newSocket = path.resolveSibling(path.getFileName() + ".new");
    Files.createDirectories(path.getParent());
    Files.deleteIfExists(newSocket);
    Path link = Files.createTempDirectory(Path.of("/tmp"), "mosey-").resolve("link");
    try {
      Files.createSymbolicLink(link, path.getParent());
      channel.bind(UnixDomainSocketAddress.of(link.resolve(newSocket.getFileName())));
    } finally {
      Files.deleteIfExists(link);
      Files.delete(link.getParent());
    }
    Files.setPosixFilePermissions(newSocket, PosixFilePermissions.fromString("rw-rw-rw-"));
    Files.move(newSocket, path, StandardCopyOption.ATOMIC_MOVE);
  }
}
