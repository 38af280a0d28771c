package dev.mosey.node.cluster.address;

/**
 * The address that a node currently uses.
 *
 * @param host the advertised name or address
 * @param bindHost the address to listen on
 * @param isOffline true if the machine lacks the advertised address. The node then listens on
 *     arbitrary loopback ports, which cannot conflict with those of other nodes
 */
public record ListenAddress(String host, String bindHost, boolean isOffline) {
  static final String LOOPBACK = "127.0.0.1";

  public static ListenAddress of(String host, String bindHost) {
    return new ListenAddress(host, bindHost, /* isOffline= */ false);
  }

  static ListenAddress offline(String host) {
    return new ListenAddress(host, LOOPBACK, /* isOffline= */ true);
  }

  /** Returns the port to bind in place of the configured one. */
  public int bindPort(int configuredPort) {
    return isOffline ? 0 : configuredPort;
  }
}
