package dev.mosey.node.cluster;

import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Gossip;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Part;
import dev.mosey.protocol.wire.RecordSync;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.RouteProbe;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.function.Consumer;

/**
 * The local handlers of incoming messages. They may be called from any thread and must not block.
 *
 * @param home receives reports and output
 * @param host receives orders, output acknowledgements and migration messages
 * @param scheduler receives capacity offers and requests for them
 * @param loadMonitor receives gossip
 * @param gateway receives API calls from other nodes, and their responses
 */
public record Recipients(
    Consumer<Envelope> home,
    Consumer<Envelope> host,
    Consumer<Envelope> scheduler,
    Consumer<Envelope> loadMonitor,
    Consumer<Envelope> gateway) {

  /**
   * Returns the handler for a message. The transport handles hellos, probes, records and fragments
   * itself.
   */
  Consumer<Envelope> handlerFor(WireMessage message) {
    return switch (message) {
      case Report report -> home;
      case Output output -> home;
      case Orders orders -> host;
      case OutputTaken ack -> host;
      case Offer offer -> host;
      case OfferAnswer reply -> host;
      case OfferWithdrawn withdrawal -> host;
      case TakeImage image -> host;
      case ImageTaken ack -> host;
      case WitnessRequest request -> host;
      case WitnessReply reply -> reply.request().extendsLeases() ? host : home;
      case Invitation invitation -> scheduler;
      case Enquiry enquiry -> scheduler;
      case Gossip gossip -> loadMonitor;
      case Hello hello -> envelope -> {};
      case RouteProbe probe -> envelope -> {};
      case RecordSync sync -> envelope -> {};
      case Part part -> envelope -> {};
      case Call call -> gateway;
      case CallAnswer reply -> gateway;
    };
  }
}
