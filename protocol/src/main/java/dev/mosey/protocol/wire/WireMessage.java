package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;

/**
 * A message between nodes. Messages are idempotent, and have sequence numbers where order matters.
 * One that exceeds 64 KiB when serialized is split into {@link Part}s. The transport never retries,
 * and receivers must tolerate loss, duplication and reordering; the next {@link Report} and its
 * {@link Orders} restore agreement. Fields are only ever added, and receivers drop unknown message
 * types.
 *
 * <p>Each type has a logical name and version, so the wire format does not depend on class names.
 *
 * <p>Messages never contain actor references. An {@link Envelope} addresses nodes by name.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "m")
@JsonSubTypes({
  @JsonSubTypes.Type(value = Report.class, name = "report/1"),
  @JsonSubTypes.Type(value = Orders.class, name = "orders/1"),
  @JsonSubTypes.Type(value = Offer.class, name = "offer/1"),
  @JsonSubTypes.Type(value = OfferAnswer.class, name = "offer-answer/1"),
  @JsonSubTypes.Type(value = TakeImage.class, name = "take-image/1"),
  @JsonSubTypes.Type(value = ImageTaken.class, name = "image-taken/1"),
  @JsonSubTypes.Type(value = OfferWithdrawn.class, name = "offer-withdrawn/1"),
  @JsonSubTypes.Type(value = Output.class, name = "output/1"),
  @JsonSubTypes.Type(value = OutputTaken.class, name = "output-taken/1"),
  @JsonSubTypes.Type(value = Invitation.class, name = "invitation/1"),
  @JsonSubTypes.Type(value = Enquiry.class, name = "enquiry/1"),
  @JsonSubTypes.Type(value = Gossip.class, name = "gossip/1"),
  @JsonSubTypes.Type(value = Hello.class, name = "hello/1"),
  @JsonSubTypes.Type(value = Call.class, name = "call/1"),
  @JsonSubTypes.Type(value = CallAnswer.class, name = "call-answer/1"),
  @JsonSubTypes.Type(value = WitnessRequest.class, name = "witness-request/1"),
  @JsonSubTypes.Type(value = WitnessReply.class, name = "witness-reply/1"),
  @JsonSubTypes.Type(value = RouteProbe.class, name = "route-probe/1"),
  @JsonSubTypes.Type(value = RecordSync.class, name = "record-sync/1"),
  @JsonSubTypes.Type(value = Part.class, name = "part/1")
})
public sealed interface WireMessage
    permits Report,
        Orders,
        Offer,
        OfferAnswer,
        TakeImage,
        ImageTaken,
        OfferWithdrawn,
        Output,
        OutputTaken,
        Invitation,
        Enquiry,
        Gossip,
        Hello,
        Call,
        CallAnswer,
        Part,
        RouteProbe,
        RecordSync,
        WitnessRequest,
        WitnessReply {
  /** Returns a message's logical name and version, such as {@code report/1}. */
  static String nameOf(WireMessage message) {
    for (JsonSubTypes.Type type : WireMessage.class.getAnnotation(JsonSubTypes.class).value()) {
      if (type.value() == message.getClass()) {
        return type.name();
      }
    }
    throw new IllegalStateException("message type has no wire name: " + message.getClass());
  }
}
