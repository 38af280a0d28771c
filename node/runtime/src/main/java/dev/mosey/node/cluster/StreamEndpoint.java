package dev.mosey.node.cluster;

import java.net.InetSocketAddress;

/**
 * The endpoint at which a node serves streams.
 *
 * @param address the host and port
 * @param shared true if the port is shared with remoting, so that {@link #MARK} must be sent first;
 *     nodes of the first release use a dedicated port
 */
public record StreamEndpoint(InetSocketAddress address, boolean shared) {
  /** The first byte of a stream connection on a shared port. */
  public static final byte MARK = 'S';
}
