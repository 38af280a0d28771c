package dev.mosey.policy.host;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import java.util.OptionalLong;

/**
 * Adds the steps of a direct migration to {@link GuestMigrations}. The task's memory is copied
 * while its guest is still OFFERING, and the image of the pause is {@linkplain Image#partial
 * partial}.
 *
 * <p>The source's stopped processes are then the only other copy of that memory. The source
 * completes the image before it kills them, unless the home says that the target runs the task.
 */
final class DirectMigrations {
  /** How long a source waits for that confirmation before it completes the image. */
  private static final long CONFIRMATION_MILLIS = 20_000;

  private final HostTransition transition;
  private final GuestTable table;

  DirectMigrations(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  void handle(HostInput.MemoryEvent event) {
    switch (event) {
      case HostInput.FreeMemoryMeasured(var bytes) ->
          table.freeMemoryBytes = OptionalLong.of(bytes);
      case HostInput.WriteRateMeasured measured -> onWriteRate(measured);
      case HostInput.MemoryCopying copying -> onCopying(copying);
      case HostInput.MemoryCopied copied -> onCopied(copied);
      case HostInput.ReceivingFailed(var migration) -> onReceivingFailed(migration);
      case HostInput.ImageCompleted completed -> onCompleted(completed);
    }
  }

  // Source side.

  /** Returns the memory that the target must reserve. The RSS counts shared pages repeatedly. */
  static long memoryBytes(Guest guest) {
    return Math.max(
        1, guest.writeRate() == null ? guest.estimatedBytes() : guest.writeRate().memoryBytes());
  }

  /** Later rounds overwrite what the first one has sent. */
  static long copiedBytes(Guest guest) {
    MemoryCopy copy = guest.move().copy();
    return copy.round() > 1 ? memoryBytes(guest) : copy.sentBytes();
  }

  /** Returns null unless the guest is migrating directly. */
  static MemoryCopy progressOf(Guest guest) {
    if (!guest.copiesMemory()) {
      return null;
    }
    MemoryCopy copy = guest.move().copy();
    return guest.phase() == Guest.Phase.OFFERING ? copy : copy.afterRounds();
  }

  private void onWriteRate(HostInput.WriteRateMeasured measured) {
    Guest guest = table.guest(measured.id(), measured.incarnation());
    if (guest != null) {
      table.put(guest.toBuilder().writeRate(measured.rate()).build());
      transition.markChanged();
    }
  }

  /** Handles each acceptance of the offer, which is repeated during the copy. */
  void onAccepted(Guest guest, OfferAnswer reply) {
    Guest.Move move = guest.move();
    if (move.target() != null) {
      if (!move.target().equals(reply.target())) {
        new GuestMigrations(transition).abort(guest, move.node() + " was restarted");
      }
    } else if (reply.direct()) {
      transition.put(
          guest.toBuilder().move(move.withTarget(reply.target(), stallDeadlineMillis())));
      transition.addEffect(
          new HostEffect.CopyMemory(guest.id(), guest.incarnation(), move.number(), move.node()));
    } else {
      fallBack(guest);
    }
  }

  private long stallDeadlineMillis() {
    return transition.now.bootMillis() + table.settings.transferTimeoutMillis();
  }

  /** Starts over with a stored image. The new offer replaces the target's reservation. */
  private void fallBack(Guest guest) {
    Guest.Move move = guest.move();
    transition.cancelCopy(guest);
    new GuestMigrations(transition)
        .offer(
            guest,
            new HostInput.MoveOut(guest.id(), move.node(), move.reason(), move.gainSeconds()));
  }

  private static boolean isCopying(Guest guest, int moveNumber) {
    return guest != null
        && guest.phase() == Guest.Phase.OFFERING
        && guest.move().number() == moveNumber;
  }

  private void onCopying(HostInput.MemoryCopying event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (isCopying(guest, event.move())) {
      Guest.Move move = guest.move().withCopy(event.progress(), stallDeadlineMillis());
      transition.put(guest.toBuilder().move(move.withEarlierPause(event.pausedMillis())));
    }
  }

  private void onCopied(HostInput.MemoryCopied event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (!isCopying(guest, event.move()) || transition.isSuspendedForHome(guest)) {
      return;
    }
    if (event.failure() == null) {
      new GuestMigrations(transition).pause(guest, guest.move().target());
    } else if (guest.move().copy().round() == 0) {
      fallBack(guest);
    } else {
      new GuestMigrations(transition).abort(guest, event.failure());
    }
  }

  /** Leaves at least half of the lease, without which the image cannot be completed. */
  long confirmationDeadlineMillis(Guest guest) {
    long nowMillis = transition.now.bootMillis();
    return nowMillis + Math.min(CONFIRMATION_MILLIS, guest.lease().remainingMillis(nowMillis) / 2);
  }

  /** Like {@link HostTransition#evict}, but first completes the partial image of a paused guest. */
  void evictWithImage(Guest guest, Reason reason) {
    if (Image.isPartial(guest.image())
        && guest.bodyThere()
        && guest.lease().isValidAt(transition.now.bootMillis())) {
      transition.addEffect(new HostEffect.CompleteImage(guest.id(), guest.incarnation()));
      transition.finishAttempt(guest.toBuilder(), Guest.Phase.LEFT, reason);
    } else {
      transition.evict(guest, reason);
    }
  }

  private void onCompleted(HostInput.ImageCompleted event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null && guest.isCompletingImage()) {
      Image image = event.content() == null ? null : guest.image().completedAs(event.content());
      transition.evict(guest.toBuilder().image(image).build(), guest.why());
    }
  }

  /**
   * Resumes a guest whose migration was abandoned after the dump. If it is to be frozen or evicted
   * instead, it is paused again for an ordinary image.
   */
  void discardPartialImage(Guest guest) {
    transition.resume(guest);
    Guest resumed = table.guest(guest.id(), guest.incarnation());
    if (resumed.phase() == Guest.Phase.RUNNING
        && (guest.leaving() != null || guest.frozen() != null)) {
      transition.put(resumed.toBuilder().phase(Guest.Phase.PAUSING).frozen(guest.frozen()));
      transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
    }
  }

  // Target side.

  private boolean canReceive(Offer offer) {
    return offer.directBytes() > 0 && table.freeMemoryBytes.isPresent();
  }

  /** Returns why the offered task's memory does not fit beside that of other arrivals, or null. */
  String missingMemoryReason(Offer offer) {
    long reservedBytes =
        table.incomingMigrations().stream()
            .filter(other -> !other.id().equals(offer.id()))
            .mapToLong(IncomingMigration::pendingBytes)
            .sum();
    long freeBytes = Math.max(0, table.freeMemoryBytes.orElse(0) - reservedBytes);
    return !canReceive(offer) || offer.directBytes() <= freeBytes
        ? null
        : "%s has %s MiB of free memory, and the task uses %s MiB"
            .formatted(table.self.node(), freeBytes >> 20, offer.directBytes() >> 20);
  }

  /** Reserves the memory for an accepted offer, or extends that. Returns true if it is direct. */
  boolean reserveMemory(Offer offer, boolean isDuplicate) {
    IncomingMigration incoming = table.incomingMigration(offer.id());
    if (isDuplicate ? !incoming.isReceiving() : !canReceive(offer)) {
      return false;
    }
    // The last pass can send all of the memory again, and no offers arrive meanwhile.
    incoming =
        incoming.receiving(
            Math.max(1, offer.directBytes() - offer.copiedBytes()),
            expiryMillis(incoming) + HostPolicySettings.preCopyMillis(offer.directBytes()));
    table.put(incoming);
    transition.markChanged();
    if (!isDuplicate) {
      transition.addEffect(new HostEffect.ReceiveMemory(incoming));
    }
    return true;
  }

  private long expiryMillis(IncomingMigration incoming) {
    return transition.now.bootMillis() + table.settings.reservationMillis(incoming.spec());
  }

  /** Keeps the slot, because a source that is already pausing sends a complete image instead. */
  private void onReceivingFailed(IncomingMigration failed) {
    IncomingMigration incoming = table.incomingMigration(failed.id());
    if (incoming != null
        && incoming.moveNumber() == failed.moveNumber()
        && incoming.isReceiving()) {
      table.put(incoming.receiving(/* bytes= */ 0, expiryMillis(incoming)));
    }
  }

  /** Frees the memory that an unreachable source has sent. */
  void onNodeUnreachable(NodeName node) {
    for (IncomingMigration incoming : table.incomingMigrations()) {
      if (incoming.isReceiving() && incoming.source().equals(node)) {
        table.remove(incoming);
        transition.markChanged();
      }
    }
  }
}
