package dev.mosey.node.host;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.store.disk.DiskThread;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes a host's outgoing messages with runtime information that {@code HostMachine} does not
 * have.
 */
final class OutgoingMessages {
  private static final Logger LOG = LoggerFactory.getLogger(OutgoingMessages.class);

  private final HostDependencies dependencies;
  private final BiPredicate<ProcessId, Integer> hasPendingOutput;

  /** Keeps the messages of a migration in order, although some of them need an image file. */
  private final Executor migrationSender = DiskThread.named("migration-messages");

  /**
   * Creates an instance for one host.
   *
   * @param hasPendingOutput tests whether an attempt still has output to deliver to its home
   */
  OutgoingMessages(
      HostDependencies dependencies, BiPredicate<ProcessId, Integer> hasPendingOutput) {
    this.dependencies = dependencies;
    this.hasPendingOutput = hasPendingOutput;
  }

  void send(NodeName recipient, WireMessage message) {
    if (message instanceof Report report) {
      dependencies.transport().send(recipient, prepare(report));
    } else if (message instanceof Offer
        || message instanceof TakeImage
        || message instanceof OfferWithdrawn) {
      migrationSender.execute(() -> dependencies.transport().send(recipient, withImage(message)));
    } else {
      dependencies.transport().send(recipient, message);
    }
  }

  WireMessage prepare(Report report) {
    return withoutOutputGaps(report).from(dependencies.machineId());
  }

  private WireMessage withImage(WireMessage message) {
    if (message instanceof TakeImage request && request.image() != null) {
      return withInlineImage(request);
    }
    return message instanceof Offer offer && offer.base() != null ? withFullBase(offer) : message;
  }

  /** An incremental image cannot serve as a base, so this offers its full image instead. */
  private Offer withFullBase(Offer offer) {
    Blob fullImage = dependencies.blobs().chainOf(offer.base()).getLast();
    return fullImage.equals(offer.base())
        ? offer
        : new Offer(
            offer.id(),
            offer.incarnation(),
            offer.move(),
            offer.spec(),
            offer.imageBytes() + fullImage.bytes(),
            fullImage,
            offer.byBalancer(),
            offer.forFiles(),
            offer.task());
  }

  /**
   * Reports a guest that left with an image as running until its output has reached the home. The
   * next attempt appends to that output and would otherwise leave a gap. The guest does not
   * actually run meanwhile.
   */
  private Report withoutOutputGaps(Report report) {
    if (report.guests().stream().noneMatch(this::wouldLeaveOutputGap)) {
      return report;
    }
    Report.GuestState.Running running =
        new Report.GuestState.Running(dependencies.clock().millis(), null);
    return report.with(
        report.guests().stream()
            .map(guest -> wouldLeaveOutputGap(guest) ? guest.in(running) : guest)
            .toList());
  }

  private boolean wouldLeaveOutputGap(Report.Guest guest) {
    return guest.state() instanceof Report.GuestState.Left left
        && left.image() != null
        && hasPendingOutput.test(guest.id(), guest.incarnation());
  }

  /** Embeds a small image in the message. */
  private WireMessage withInlineImage(TakeImage request) {
    if (request.inline() != null) {
      return request;
    }
    Blob blob = request.image().blob();
    if (blob.bytes() > dependencies.settings().imageInlineBytes()) {
      return request;
    }
    try (InputStream in = dependencies.blobs().open(blob.sha256())) {
      return new TakeImage(
          request.id(), request.incarnation(), request.move(), request.image(), in.readAllBytes());
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=image-unreadable reason=\"{}\"", ErrorMessages.of(e));
      return request;
    }
  }
}
