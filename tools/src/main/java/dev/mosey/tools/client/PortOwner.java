package dev.mosey.tools.client;

import dev.mosey.protocol.attach.TcpSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Looks up in {@code /proc/net} which user listens on a local TCP port. */
final class PortOwner {

  /** Lower UIDs belong to root and system accounts. */
  private static final long FIRST_REGULAR_UID = 1000;

  /** The UID shown for a user who is not mapped in this user namespace. */
  private static final long OVERFLOW_UID = 65534;

  private PortOwner() {}

  /**
   * True if another regular user listens on this loopback port. Without this check, a user who
   * bound the node's port first would receive the cluster token.
   */
  static boolean isOwnedByOtherUser(int port) {
    try {
      long callerUid = ((Number) Files.getAttribute(Path.of("/proc/self"), "unix:uid")).longValue();
      return isOwnedByOtherUser(port, callerUid, TcpSocket.TABLES);
    } catch (IOException e) {
      return false;
    }
  }

  static boolean isOwnedByOtherUser(int port, long callerUid, List<Path> tables)
      throws IOException {
    for (TcpSocket socket : TcpSocket.read(tables)) {
      InetAddress address = socket.local().getAddress();
      if (socket.listens()
          && socket.local().getPort() == port
          && (address.isAnyLocalAddress() || address.getHostAddress().equals("127.0.0.1"))) {
        return socket.uid() != callerUid
            && socket.uid() >= FIRST_REGULAR_UID
            && socket.uid() != OVERFLOW_UID;
      }
    }
    return false;
  }
}
