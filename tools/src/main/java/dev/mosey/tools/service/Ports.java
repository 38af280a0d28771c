package dev.mosey.tools.service;

import dev.mosey.protocol.option.Failure;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Set;

/** Finds free TCP ports on this machine. */
public final class Ports {
  private static final int SEARCH_RANGE = 500;

  private Ports() {}

  /** True if the port can be bound on the given local address. */
  static boolean isFree(int port, String host) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(new InetSocketAddress(InetAddress.getByName(host), port));
      return true;
    } catch (IOException inUse) {
      return false;
    }
  }

  /**
   * Returns the first free, unreserved port, starting at the given one.
   *
   * @throws Failure if the address cannot be resolved or no port can be bound on it
   */
  public static int findFree(int firstPort, String host, Set<Integer> reservedPorts) {
    try {
      InetAddress.getByName(host);
    } catch (java.net.UnknownHostException e) {
      throw Failure.usage("cannot resolve '" + host + "' (--host)", null);
    }
    for (int port = firstPort; port < firstPort + SEARCH_RANGE; port++) {
      if (!reservedPorts.contains(port) && isFree(port, host)) {
        return port;
      }
    }
    throw Failure.refused(
        "cannot bind any port from "
            + firstPort
            + " to "
            + (firstPort + SEARCH_RANGE - 1)
            + " on "
            + host,
        "check that the address belongs to this machine");
  }
}
