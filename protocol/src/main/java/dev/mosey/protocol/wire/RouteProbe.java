package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.NodeName;

/**
 * Tests a round trip to a member that has stopped answering. Requests are repeated every second, so
 * loss and duplication are harmless.
 *
 * @param relay the member that forwards the request and its reply, or null for the direct route
 * @param reply true for the reply
 */
public record RouteProbe(NodeName relay, boolean reply) implements WireMessage {
  /** The capability of nodes that answer this message and relay messages. */
  public static final String CAPABILITY = "relay";
}
