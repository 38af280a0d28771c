package dev.mosey.tools.client;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Looks up in {@code /proc/net} which user listens on a local TCP port. */
final class PortOwner {
  private static final List<Path> SOCKET_TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

  /** Matches 127.0.0.1, its IPv4-mapped IPv6 form and the wildcard address. */
  private static final Pattern LOCAL_ADDRESS = Pattern.compile("([0F]*0100007F|0+):.*");

  private static final String STATE_LISTEN = "0A";
  private static final int STATE_FIELD = 3;
  private static final int UID_FIELD = 7;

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
      return isOwnedByOtherUser(port, callerUid, SOCKET_TABLES);
    } catch (IOException e) {
      return false;
    }
  }

  static boolean isOwnedByOtherUser(int port, long callerUid, List<Path> tables)
      throws IOException {
    String portSuffix = ":%04X".formatted(port);
    for (Path table : tables) {
      for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        String[] fields = line.strip().split("\\s+");
        if (fields.length > UID_FIELD
            && fields[STATE_FIELD].equals(STATE_LISTEN)
            && LOCAL_ADDRESS.matcher(fields[1]).matches()
            && fields[1].endsWith(portSuffix)) {
          long ownerUid = Long.parseLong(fields[UID_FIELD]);
          return ownerUid != callerUid && ownerUid >= FIRST_REGULAR_UID && ownerUid != OVERFLOW_UID;
        }
      }
    }
    return false;
  }
}
