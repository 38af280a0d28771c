package dev.mosey.tools.service;

import dev.mosey.protocol.option.Failure;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Set;

/** Ports of this machine. */
public final class Ports {
  private static final int PORTS_TRIED = 500;

  private Ports() {}

  /** Whether this port of this machine's address can be bound. */
  static boolean isFree(int port, String host) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(new InetSocketAddress(InetAddress.getByName(host), port));
      return true;
    } catch (IOException inUse) {
      return false;
    }
  }

  /**
   * The first port from this one on that is free and not taken.
   *
   * @throws Failure when the address is unknown, or not this machine's
   */
  public static int free(int from, String host, Set<Integer> taken) {
    try {
      InetAddress.getByName(host);
    } catch (java.net.UnknownHostException unknown) {
      throw Failure.usage("cannot resolve '" + host + "' (--host)", null);
    }
    for (int port = from; port < from + PORTS_TRIED; port++) {
      if (!taken.contains(port) && isFree(port, host)) {
        return port;
      }
    }
    throw Failure.refused(
        "cannot bind any port from " + from + " to " + (from + PORTS_TRIED - 1) + " on " + host,
        "check that the address belongs to this machine");
  }
}
