package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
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

  /**
   * True if a node with this {@code mosd.host} can bind the port. If the node will select another
   * address, the port must be free on all of them.
   */
  static boolean isFree(int port, String host) {
    boolean isKnownAddress = !NodeAddress.isAutomatic(host) && canBind(/* port= */ 0, host);
    return canBind(port, isKnownAddress ? host : "0.0.0.0");
  }

  /** True if the host is a single address on which the port cannot be bound. */
  static boolean isTaken(int port, String host) {
    return !NodeAddress.isAutomatic(host) && !canBind(port, host);
  }

  private static boolean canBind(int port, String host) {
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
      if (!NodeAddress.isAutomatic(host)) {
        InetAddress.getByName(host);
      }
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
        "set mosd.port and mosd.http-port to free ports");
  }
}
