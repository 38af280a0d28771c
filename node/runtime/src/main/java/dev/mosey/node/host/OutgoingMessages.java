package dev.mosey.node.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.BiPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes a host's outgoing messages with runtime information that {@code HostMachine} does not
 * have.
 */
final class OutgoingMessages {
  private static final Logger LOG = LoggerFactory.getLogger(OutgoingMessages.class);

  private final ProcessHost.Parts parts;
  private final BiPredicate<ProcessId, Integer> speaks;

  /**
   * Creates an instance for one host.
   *
   * @param speaks tests whether an attempt still has output to deliver to its home
   */
  OutgoingMessages(ProcessHost.Parts parts, BiPredicate<ProcessId, Integer> speaks) {
    this.parts = parts;
    this.speaks = speaks;
  }

  WireMessage asSent(WireMessage message) {
    if (message instanceof TakeImage take && take.image() != null) {
      return withInline(take);
    }
    if (message instanceof Report report) {
      return withoutGaps(report).from(parts.machine());
    }
    return message instanceof Offer offer && offer.base() != null ? withWholeBase(offer) : message;
  }

  /** An incremental image cannot serve as a base, so this offers its own base image instead. */
  private Offer withWholeBase(Offer offer) {
    Blob older = parts.blobs().older(offer.base().sha256());
    return older == null
        ? offer
        : new Offer(
            offer.id(),
            offer.incarnation(),
            offer.move(),
            offer.spec(),
            offer.imageBytes() + older.bytes(),
            older,
            offer.byBalancer());
  }

  /**
   * Reports a guest that left with an image as running until its output has reached the home. The
   * next attempt appends to that output and would otherwise leave a gap. The guest does not
   * actually run meanwhile.
   */
  private Report withoutGaps(Report report) {
    if (report.guests().stream().noneMatch(this::leavesAGap)) {
      return report;
    }
    Report.GuestState.Running running = new Report.GuestState.Running(parts.clock().millis(), null);
    return report.with(
        report.guests().stream()
            .map(guest -> leavesAGap(guest) ? guest.in(running) : guest)
            .toList());
  }

  private boolean leavesAGap(Report.Guest guest) {
    return guest.state() instanceof Report.GuestState.Left left
        && left.image() != null
        && speaks.test(guest.id(), guest.incarnation());
  }

  /** Embeds a small image in the message. */
  private WireMessage withInline(TakeImage take) {
    if (take.inline() != null) {
      return take;
    }
    Blob blob = take.image().blob();
    if (blob.bytes() > parts.settings().imageInlineBytes()) {
      return take;
    }
    try (InputStream bytes = parts.blobs().open(blob.sha256())) {
      return new TakeImage(
          take.id(), take.incarnation(), take.move(), take.image(), bytes.readAllBytes());
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=image-unreadable reason=\"{}\"", ErrorMessages.of(e));
      return take;
    }
  }
}
