package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;

/**
 * A request to a witness about the leases that one host holds from one home. It is repeated while
 * the two have no contact, so loss is harmless. A duplicate can only make the home wait longer.
 *
 * @param from the sender: the host, to extend the leases, or the home, to ask about extensions
 * @param sentMillis the send time on the sender's boot-time clock
 */
public record WitnessRequest(HostId from, NodeName home, NodeName host, long sentMillis)
    implements WireMessage {
  /** The capability of nodes that answer this message. */
  public static final String CAPABILITY = "witness";

  /** True if the host sent the request, and false if the home did. */
  public boolean extendsLeases() {
    return from.node().equals(host);
  }
}
