package dev.mosey.sim.explore;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;

/** A message that has been sent but not yet delivered. */
record InFlightMessage(NodeName from, NodeName to, WireMessage message) {}
