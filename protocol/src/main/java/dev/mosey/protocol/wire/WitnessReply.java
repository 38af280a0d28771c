package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.NodeName;

/**
 * Answers a {@link WitnessRequest}. It describes the past, so a delayed copy is still true.
 *
 * @param sinceExtensionMillis the time since the witness last took part in an extension of these
 *     leases or, failing that, since its daemon started
 */
public record WitnessReply(NodeName witness, WitnessRequest request, long sinceExtensionMillis)
    implements WireMessage {}
