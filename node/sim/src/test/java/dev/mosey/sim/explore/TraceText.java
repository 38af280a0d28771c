package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import java.util.stream.Collectors;

/** Formats messages for traces. A task is written with its attempt number, as in {@code h.1/2}. */
final class TraceText {
  private TraceText() {}

  static String of(WireMessage message) {
    return switch (message) {
      case Report report ->
          "report " + report.seq() + " of " + report.host() + " " + formatGuests(report.guests());
      case Orders orders ->
          "orders %d.%d for %s, answer to %d: %s"
              .formatted(
                  orders.books().opening(),
                  orders.seq(),
                  orders.to(),
                  orders.answers(),
                  formatOrders(orders.orders()));
      case Offer offer ->
          "offer of " + offer.id() + "/" + offer.incarnation() + ", migration " + offer.move();
      case OfferAnswer response ->
          (response.declined() == null ? "yes" : "no")
              + " to the offer of "
              + response.id()
              + "/"
              + response.incarnation()
              + ", migration "
              + response.move();
      case TakeImage takeImage ->
          "image of "
              + takeImage.id()
              + "/"
              + takeImage.incarnation()
              + ", migration "
              + takeImage.move();
      case ImageTaken imageTaken ->
          "image of "
              + imageTaken.id()
              + "/"
              + imageTaken.incarnation()
              + (imageTaken.failed() == null ? " taken" : " not taken")
              + ", migration "
              + imageTaken.move();
      case OfferWithdrawn withdrawal ->
          "offer of "
              + withdrawal.id()
              + "/"
              + withdrawal.incarnation()
              + " withdrawn, migration "
              + withdrawal.move();
      case WireMessage other -> other.getClass().getSimpleName();
    };
  }

  static String of(HostInput input) {
    return input instanceof HostInput.WorkloadExited e
        ? e.id() + "/" + e.incarnation() + " exited with " + e.exit().shellStatus()
        : input.getClass().getSimpleName();
  }

  private static String formatGuests(List<Report.Guest> guests) {
    return guests.stream()
        .map(guest -> guest.id() + "/" + guest.incarnation() + " " + formatState(guest.state()))
        .collect(Collectors.joining(", ", "[", "]"));
  }

  private static String formatState(GuestState state) {
    return switch (state) {
      case GuestState.Preparing() -> "preparing";
      case GuestState.Running running -> "running";
      case GuestState.AsksToMove moveRequest -> "asks to migrate to " + moveRequest.target();
      case GuestState.Left left -> "left: " + left.why();
      case GuestState.Refused refused -> "refused: " + refused.code();
      case GuestState.Ended ended -> "exited with " + ended.exit().shellStatus();
    };
  }

  private static String formatOrders(List<Order> orders) {
    return orders.stream()
        .map(order ->
            order.getClass().getSimpleName().toLowerCase(java.util.Locale.ROOT)
                + " "
                + order.id()
                + "/"
                + order.incarnation())
        .collect(Collectors.joining(", ", "[", "]"));
  }
}
