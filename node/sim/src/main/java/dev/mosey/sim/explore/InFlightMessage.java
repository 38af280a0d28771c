package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;

/** A message that has been sent but not yet delivered. */
record InFlightMessage(NodeName from, NodeName to, WireMessage message) {
  boolean isForHome() {
    return message instanceof Report
        || message instanceof WitnessReply reply && !reply.request().extendsLeases();
  }

  HostInput toHostInput() {
    return switch (message) {
      case Orders orders -> new HostInput.OrdersReceived(orders);
      case Offer offer -> new HostInput.OfferReceived(from, offer, /* unsuitableReason= */ null);
      case OfferAnswer answer -> new HostInput.OfferAnswerReceived(answer);
      case TakeImage request -> new HostInput.TakeImageReceived(from, request);
      case ImageTaken reply -> new HostInput.ImageTakenReceived(reply);
      case OfferWithdrawn withdrawal -> new HostInput.OfferWithdrawnReceived(withdrawal);
      case WitnessRequest request -> new HostInput.WitnessRequestReceived(request);
      case WitnessReply reply -> new HostInput.WitnessReplyReceived(reply);
      case Object other -> throw new IllegalStateException("unexpected message: " + other);
    };
  }
}
