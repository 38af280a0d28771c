package dev.mosey.node.stream;

import java.net.InetSocketAddress;

/**
 * Where a node serves streams.
 *
 * @param address of it
 * @param shared whether remoting is at the same port, so that {@link #MARK} comes first; nodes of
 *     the first release have a port for streams alone
 */
public record StreamEndpoint(InetSocketAddress address, boolean shared) {
  /** First byte of a connection for streams at a shared port. */
  public static final byte MARK = 'S';
}
