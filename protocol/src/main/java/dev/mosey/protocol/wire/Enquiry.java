package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * A home's request for a host's current load, sent to avoid placing tasks on stale information. The
 * host replies with an {@link Invitation} that includes its load. A lost reply is harmless.
 *
 * @param wish the home's current reservation request for this host, or null for none
 */
public record Enquiry(@JsonInclude(JsonInclude.Include.NON_NULL) RoomWish wish)
    implements WireMessage {
  /** Creates a query without a reservation request. */
  public Enquiry() {
    this(null);
  }
}
