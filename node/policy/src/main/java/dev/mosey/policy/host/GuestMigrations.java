package dev.mosey.policy.host;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.TakeImage;

/** Implements the host's side of the migration protocol, as source and as target. */
final class GuestMigrations {
  /** For a smaller command, a second checkpoint takes longer than sending all of its memory. */
  private static final long PRE_COPY_BYTES_MIN = 16 << 20;

  private final HostTransition transition;
  private final GuestTable table;

  GuestMigrations(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  // Source side.

  void startMigration(HostInput.MoveOut request) {
    Guest guest = table.latestAttempt(request.id());
    String obstacle = migrationObstacle(guest, request.target());
    if (obstacle != null) {
      transition.addEffect(HostEffect.MigrationFinished.notStarted(request.id(), obstacle));
      return;
    }
    offer(guest, request);
  }

  void offer(Guest guest, HostInput.MoveOut request) {
    int moveNumber = guest.lastMove() + 1;
    GuestBuilder builder = guest.toBuilder().phase(Guest.Phase.OFFERING).lastMove(moveNumber);
    builder.move(
        new Guest.Move(
            moveNumber,
            request.target(),
            /* target= */ null,
            request.reason(),
            request.predictedGainSeconds(),
            transition.now.bootMillis()
                + preCopyWaitMillis(guest)
                + (guest.spec().movesAsItIs()
                    ? HostPolicySettings.preCopyMillis(guest.estimatedBytes())
                    : 0)
                + table.settings.offerTimeoutMillis(),
            /* pausedAtMillis= */ 0,
            /* pausedMillis= */ null,
            request.isDirect()
                ? new MemoryCopy(request.target().value(), /* round= */ 0, 0, 0)
                : null,
            /* needsImage= */ false));
    table.put(builder.build());
    transition.markChanged();
    if (!request.isDirect() && needsPreCopyCheckpoint(guest)) {
      // The offer is sent after the checkpoint, or without one when the wait times out.
      transition.addEffect(new HostEffect.CheckpointWorkload(guest.id(), guest.incarnation()));
    } else {
      sendOffer(builder.build());
    }
  }

  /**
   * True if a live migration needs a fresh checkpoint for pre-copy, because the last one is missing
   * or too old.
   */
  private boolean needsPreCopyCheckpoint(Guest guest) {
    Image lastImage = guest.lastImage();
    long ageMillis =
        lastImage == null
            ? Long.MAX_VALUE - 1
            : transition.now.epochMillis() - lastImage.wholeAtMillis();
    boolean isSmall =
        guest.spec().movesAsItIs() && guest.rssBytes() > 0 && guest.rssBytes() < PRE_COPY_BYTES_MIN;
    return guest.spec().move() == MoveMode.LIVE
        && !isSmall
        && ageMillis >= table.settings.baseAgeMillis();
  }

  /**
   * Returns how long the offer waits for the pre-copy checkpoint. A command can be dumped at any
   * time but may be large, while a Java program must first finish its current step.
   */
  private long preCopyWaitMillis(Guest guest) {
    if (!needsPreCopyCheckpoint(guest)) {
      return 0;
    }
    return guest.spec().kind() == Kind.COMMAND
        ? table.settings.offerTimeoutMillis()
        : table.settings.reportIntervalMillis();
  }

  /** Sends the offer if it was waiting for this checkpoint. Only a full image can be a base. */
  void onCheckpointed(Guest guest) {
    boolean isFull = guest.image().wholeAtMillis() == guest.image().takenAtMillis();
    if (guest.phase() == Guest.Phase.OFFERING && isFull) {
      sendOffer(guest);
    }
  }

  /** Sends the offer at once, because the pre-copy checkpoint has failed. */
  void onCheckpointFailed(Guest guest) {
    if (!guest.copiesMemory() && needsPreCopyCheckpoint(guest)) {
      GuestBuilder builder = guest.toBuilder();
      long deadlineMillis = transition.now.bootMillis() + table.settings.offerTimeoutMillis();
      builder.move(guest.move().withPauseTime(guest.move().pausedAtMillis(), deadlineMillis));
      sendOffer(transition.put(builder));
    }
  }

  private void sendOffer(Guest guest) {
    Image lastImage = guest.copiesMemory() ? null : guest.lastImage();
    long bytes = lastImage == null ? 0 : lastImage.blob().bytes();
    transition.send(
        guest.move().node(),
        new Offer(
            guest.id(),
            guest.incarnation(),
            guest.move().number(),
            guest.spec(),
            bytes,
            lastImage == null ? null : lastImage.blob(),
            Departure.isAutomatic(guest.move().reason()),
            Departure.FILES.equals(guest.move().reason()),
            new Offer.Task(guest.entry(), guest.forced(), guest.cpuUsage().wantedCores()),
            guest.copiesMemory() ? DirectMigrations.memoryBytes(guest) : 0,
            guest.copiesMemory() ? DirectMigrations.copiedBytes(guest) : 0));
  }

  private void sendImage(Guest guest, Image image) {
    transition.send(
        guest.move().node(),
        new TakeImage(
            guest.id(), guest.incarnation(), guest.move().number(), image, /* inline= */ null));
  }

  /**
   * Lets the target start fetching the image while it is being synced here. The request is repeated
   * after the sync.
   */
  void onImageWritten(HostInput.WorkloadDumped event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.PAUSING && guest.move() != null) {
      sendImage(guest, event.image());
    }
  }

  /** Resends an unanswered request, because the request or its reply may have been lost. */
  void resend(Guest guest) {
    if (guest.phase() == Guest.Phase.OFFERING) {
      // Keep waiting while the pre-copy checkpoint may still arrive.
      boolean isWaiting =
          transition.now.bootMillis() < guest.move().until() - table.settings.offerTimeoutMillis();
      if (!isWaiting || guest.copiesMemory() || !needsPreCopyCheckpoint(guest)) {
        sendOffer(guest);
      }
    } else if (guest.phase() == Guest.Phase.PACKED) {
      sendImage(guest, guest.image());
    }
  }

  private String migrationObstacle(Guest guest, NodeName target) {
    if (guest == null || guest.phase().isTerminal()) {
      return "the task is not running on this node";
    }
    if (table.isHandingOver) {
      return "the host's daemon is restarting";
    }
    if (guest.phase() != Guest.Phase.RUNNING) {
      return "the task is not ready to migrate (phase: "
          + guest.phase().name().toLowerCase(java.util.Locale.ROOT)
          + ")";
    }
    if (!guest.spec().move().moves()) {
      return "migration is off for this job (--move never)";
    }
    if (transition.isSuspendedForHome(guest) || isHomeSilent(guest)) {
      return InterruptionReasons.homeUnreachable(guest.id().home()).text();
    }
    return target.equals(table.self.node()) ? "the task is already on that node" : null;
  }

  /** A task on an extended lease would stay paused until its home returns to commit. */
  private boolean isHomeSilent(Guest guest) {
    return guest.lease().witnesses() != null && table.unreachableHomes.contains(guest.id().home());
  }

  void onOfferAnswer(OfferAnswer reply) {
    Guest guest = table.guest(reply.id(), reply.incarnation());
    if (!isCurrentMigration(guest, Guest.Phase.OFFERING, reply.move(), reply.target().node())) {
      return;
    }
    if (transition.isSuspendedForHome(guest)) {
      return; // The next tick abandons the migration.
    }
    if (reply.declined() != null) {
      transition.reportMigrationResult(
          guest, guest.move().withTarget(reply.target(), Long.MAX_VALUE), reply.declined());
      transition.markRunning(guest);
    } else if (guest.copiesMemory()) {
      new DirectMigrations(transition).onAccepted(guest, reply);
    } else {
      pause(guest, reply.target());
    }
  }

  void pause(Guest guest, HostId target) {
    Guest.Move move = guest.move().withTarget(target, Long.MAX_VALUE);
    table.put(guest.toBuilder().phase(Guest.Phase.PAUSING).move(move).build());
    transition.markChanged();
    transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
  }

  void onImageTaken(ImageTaken reply) {
    Guest guest = table.guest(reply.id(), reply.incarnation());
    if (!isCurrentMigration(guest, Guest.Phase.PACKED, reply.move(), reply.target().node())) {
      return;
    }
    if (reply.restoreFailed()) {
      String failure = reply.target().node() + " cannot restore the task: " + reply.failed();
      transition.abortOnRestoreFailure(guest, failure);
      transition.resume(guest.toBuilder().restoreFailure(failure).build());
      return;
    }
    boolean sameSession = reply.target().equals(guest.move().target());
    if (reply.failed() != null || !sameSession) {
      transition.abandonMigration(
          guest, sameSession ? reply.failed() : reply.target().node() + " was restarted");
      transition.resume(guest);
      return;
    }
    GuestBuilder builder = guest.toBuilder().phase(Guest.Phase.ASKING);
    // From here on, only the home can let the task resume here.
    long deadlineMillis =
        table.rules.sourceAwaitsCommit()
            ? Long.MAX_VALUE
            : transition.now.bootMillis() + table.settings.transferTimeoutMillis();
    if (Image.isPartial(guest.image())) {
      deadlineMillis = new DirectMigrations(transition).confirmationDeadlineMillis(guest);
    }
    builder.move(guest.move().withCommitRequest(transition.now.epochMillis(), deadlineMillis));
    if (!transition.put(builder).isRequestingCommit()) {
      Reason reason = InterruptionReasons.migrated(guest.move().node());
      transition.addEffect(new HostEffect.KillWorkload(guest.id(), guest.incarnation(), reason));
    }
  }

  /** Asks the target to fetch the image of a guest that is now paused and checkpointed. */
  void onPaused(Guest guest, long epochMillis) {
    GuestBuilder builder = guest.toBuilder().phase(Guest.Phase.PACKED);
    builder.move(
        guest
            .move()
            .withPauseTime(
                epochMillis - guest.move().earlierPauseMillis(),
                transition.now.bootMillis()
                    + table.settings.transferTimeoutMillis(builder.image())));
    table.put(builder.build());
    transition.markChanged();
    sendImage(builder.build(), builder.image());
  }

  void onNodeUnreachable(NodeName node) {
    table.unreachableHomes.add(node);
    new DirectMigrations(transition).onNodeUnreachable(node);
    for (Guest guest : table.allGuests()) {
      if (guest.move() != null && (guest.move().node().equals(node) || isHomeSilent(guest))) {
        abort(guest, node + " is unreachable");
      }
    }
  }

  /**
   * Aborts a migration in the offer or transfer phase. Has no effect once the commit has been
   * requested.
   */
  void abort(Guest guest, String reason) {
    if (guest.phase() == Guest.Phase.OFFERING) {
      transition.abandonMigration(guest, reason);
      transition.markRunning(guest);
    } else if (guest.phase() == Guest.Phase.PACKED) {
      transition.abandonMigration(guest, reason);
      transition.resume(guest);
    }
  }

  private static boolean isCurrentMigration(
      Guest guest, Guest.Phase phase, int moveNumber, NodeName node) {
    return guest != null
        && guest.phase() == phase
        && guest.move().number() == moveNumber
        && guest.move().node().equals(node);
  }

  // Target side.

  void onOffer(HostInput.OfferReceived input) {
    Offer offer = input.offer();
    if (table.guests(offer.id()).stream().anyMatch(Guest::isCompletingImage)) {
      return; // The task could not start here before that ends. The source repeats its offer.
    }
    IncomingMigration existing = table.incomingMigration(offer.id());
    boolean isDuplicate = matches(existing, offer.incarnation(), offer.move());
    String declineReason = isDuplicate ? null : declineReason(input, existing);
    if (declineReason == null && !isDuplicate) {
      if (existing != null) {
        table.remove(existing);
      }
      long expiresAtMillis =
          transition.now.bootMillis()
              + table.settings.reservationMillis(offer.spec())
              + HostPolicySettings.preCopyMillis(offer.imageBytes());
      table.put(IncomingMigration.reserved(offer, input.source(), expiresAtMillis));
      transition.markChanged();
    }
    boolean isDirect =
        declineReason == null && new DirectMigrations(transition).reserveMemory(offer, isDuplicate);
    transition.send(
        input.source(),
        new OfferAnswer(
            offer.id(), offer.incarnation(), offer.move(), table.self, declineReason, isDirect));
  }

  private String declineReason(HostInput.OfferReceived input, IncomingMigration existing) {
    Offer offer = input.offer();
    Guest localGuest = table.latestAttempt(offer.id());
    boolean hasNewerGuest = localGuest != null && localGuest.incarnation() >= offer.incarnation();
    boolean hasNewerOffer =
        existing != null
            && (existing.incarnation() > offer.incarnation()
                || existing.moveNumber() > offer.move());
    if (hasNewerGuest || hasNewerOffer) {
      return "the migration request is out of date";
    }
    if (!table.admits(offer.id().home())) {
      return table.self.node() + " is not accepting guests";
    }
    if (input.unsuitableReason() != null) {
      return input.unsuitableReason();
    }
    if (table.unsuitableReason(offer.spec()) != null) {
      return table.unsuitableReason(offer.spec());
    }
    String missingMemory = new DirectMigrations(transition).missingMemoryReason(offer);
    if (missingMemory != null || existing != null) {
      return missingMemory;
    }
    boolean isForced = offer.task() != null && offer.task().forced();
    if (!table.hasCapacity(offer.spec()) && !(isForced && table.canOverload(offer.spec()))) {
      return table.self.node() + " has no free capacity";
    }
    return offer.byBalancer() && !table.canBackfill(offer.spec(), transition.now.epochMillis())
        ? table.self.node() + " has reserved its capacity for " + table.reservation.job()
        : null;
  }

  private static boolean matches(IncomingMigration incoming, int incarnation, int moveNumber) {
    return incoming != null
        && incoming.incarnation() == incarnation
        && incoming.moveNumber() == moveNumber;
  }

  void onTakeImage(HostInput.TakeImageReceived input) {
    TakeImage request = input.request();
    IncomingMigration incoming = table.incomingMigration(request.id());
    if (!matches(incoming, request.incarnation(), request.move())) {
      sendImageTaken(
          input.source(),
          request.id(),
          request.incarnation(),
          request.move(),
          "the target node no longer has capacity reserved for the task");
      return;
    }
    boolean hasImage = incoming.hasImage(request.image());
    boolean isFetching = !hasImage && request.image().equals(incoming.sourceImage());
    if (isFetching || hasImage && incoming.isRestoring()) {
      return;
    }
    long deadlineMillis =
        transition.now.bootMillis() + table.settings.reservationMillis(request.image());
    if (hasImage) {
      acknowledge(input.source(), incoming.acknowledged(request.image(), deadlineMillis));
    } else {
      table.put(incoming.fetching(request.image(), deadlineMillis));
      transition.addEffect(
          new HostEffect.FetchImage(
              request.id(),
              request.incarnation(),
              request.image(),
              input.source(),
              request.inline()));
    }
  }

  void onImageFetched(HostInput.ImageFetched event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null && guest.phase().awaitsStart() && !guest.imageReady()) {
      transition.tryStart(
          transition.put(guest.toBuilder().startImage(event.image()).imageReady(true)));
      return;
    }
    IncomingMigration incoming = table.incomingMigration(event.id());
    boolean isExpected =
        incoming != null
            && incoming.incarnation() == event.incarnation()
            && incoming.sourceImage() != null
            && incoming.sourceImage().blob().equals(event.image().blob());
    if (!isExpected) {
      return;
    }
    if (incoming.task() != null
        && incoming.spec().movesAsItIs()
        && table.rules.enforces(ProtocolRule.TARGET_RESTORES_FIRST)) {
      IncomingMigration restoring = incoming.restoring(event.image());
      table.put(restoring);
      transition.addEffect(new HostEffect.StageWorkload(restoring));
    } else {
      acknowledge(incoming.source(), incoming.fetched(event.image()));
    }
  }

  void onStaged(HostInput.WorkloadStaged event) {
    IncomingMigration staged = event.migration();
    IncomingMigration incoming = table.incomingMigration(staged.id());
    if (matches(incoming, staged.incarnation(), staged.moveNumber()) && incoming.isRestoring()) {
      acknowledge(incoming.source(), incoming.restored(event.failure()));
    }
  }

  void onImageFetchFailed(HostInput.ImageFetchFailed failure) {
    Guest guest = table.guest(failure.id(), failure.incarnation());
    if (guest != null && guest.phase().awaitsStart() && !guest.imageReady()) {
      transition.refuse(guest.toBuilder(), failure.code(), failure.reason());
      return;
    }
    IncomingMigration incoming = table.incomingMigration(failure.id());
    if (incoming != null
        && incoming.incarnation() == failure.incarnation()
        && !incoming.isAcknowledged()) {
      table.remove(incoming);
      transition.markChanged();
      sendImageTaken(
          incoming.source(),
          incoming.id(),
          incoming.incarnation(),
          incoming.moveNumber(),
          failure.reason());
    }
  }

  void onOfferWithdrawn(OfferWithdrawn withdrawal) {
    IncomingMigration incoming = table.incomingMigration(withdrawal.id());
    if (matches(incoming, withdrawal.incarnation(), withdrawal.move())) {
      table.remove(incoming);
      transition.markChanged();
    }
  }

  private void acknowledge(NodeName source, IncomingMigration incoming) {
    table.put(incoming);
    transition.send(
        source,
        new ImageTaken(
            incoming.id(),
            incoming.incarnation(),
            incoming.moveNumber(),
            table.self,
            incoming.restoreFailure(),
            incoming.restoreFailure() != null));
  }

  private void sendImageTaken(
      NodeName source, ProcessId id, int incarnation, int moveNumber, String failure) {
    transition.send(source, new ImageTaken(id, incarnation, moveNumber, table.self, failure));
  }
}
