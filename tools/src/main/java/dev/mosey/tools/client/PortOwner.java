package dev.mosey.tools.client;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Looks up in {@code /proc/net} which user listens on a local TCP port. */
final class PortOwner {
  private static final List<Path> SOCKETS =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

  /** Matches 127.0.0.1, its IPv4-mapped IPv6 form and the wildcard address. */
  private static final Pattern LOCAL = Pattern.compile("([0F]*0100007F|0+):.*");

  private static final String LISTENS = "0A";
  private static final int STATE = 3;
  private static final int USER = 7;

  /** Lower UIDs belong to root and system accounts. */
  private static final long FIRST_PERSON = 1000;

  /** The UID shown for a user who is not mapped in this user namespace. */
  private static final long UNKNOWN = 65534;

  private PortOwner() {}

  /**
   * True if another regular user listens on this loopback port. Without this check, a user who
   * bound the node's port first would receive the cluster token.
   */
  static boolean isSomebodyElses(int port) {
    try {
      long own = ((Number) Files.getAttribute(Path.of("/proc/self"), "unix:uid")).longValue();
      return isSomebodyElses(port, own, SOCKETS);
    } catch (IOException notTold) {
      return false;
    }
  }

  static boolean isSomebodyElses(int port, long own, List<Path> tables) throws IOException {
    String end = ":%04X".formatted(port);
    for (Path table : tables) {
      for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        String[] fields = line.strip().split("\\s+");
        if (fields.length > USER
            && fields[STATE].equals(LISTENS)
            && LOCAL.matcher(fields[1]).matches()
            && fields[1].endsWith(end)) {
          long user = Long.parseLong(fields[USER]);
          return user != own && user >= FIRST_PERSON && user != UNKNOWN;
        }
      }
    }
    return false;
  }
}
