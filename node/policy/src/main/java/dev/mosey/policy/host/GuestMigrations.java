package dev.mosey.policy.host;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.TakeImage;

/** Implements the host's side of the migration protocol, as source and as target. */
final class GuestMigrations {
  private final HostTransition handling;
  private final GuestTable table;

  GuestMigrations(HostTransition handling) {
    this.handling = handling;
    this.table = handling.table;
  }

  // Source side.

  void out(HostInput.MoveOut out) {
    Guest guest = table.newest(out.id());
    String obstacle = obstacle(guest, out.target());
    if (obstacle != null) {
      handling.add(new HostEffect.MoveOver(out.id(), null, obstacle, 0, 0, false));
      return;
    }
    int number = guest.lastMove() + 1;
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.OFFERING;
    draft.lastMove = number;
    draft.move =
        new Guest.Move(
            number,
            out.target(),
            null,
            out.reason(),
            out.predictedGainSeconds(),
            handling.now.bootMillis() + packingMillis(guest) + table.settings.offerMillis(),
            0);
    table.put(draft.done());
    handling.changed();
    if (isToBeSaved(guest)) {
      // The offer is sent after the checkpoint, or without one when the wait times out.
      handling.add(new HostEffect.SaveBody(guest.id(), guest.incarnation()));
    } else {
      sendOffer(draft.done());
    }
  }

  /**
   * True if a live migration needs a fresh checkpoint for pre-copy, because the last one is missing
   * or too old.
   */
  private boolean isToBeSaved(Guest guest) {
    Image last = guest.lastImage();
    long age =
        last == null ? Long.MAX_VALUE - 1 : handling.now.epochMillis() - last.wholeAtMillis();
    return guest.spec().move() == MoveMode.LIVE && age >= table.settings.baseAgeMillis();
  }

  /**
   * Returns how long the offer waits for the pre-copy checkpoint. A command can be dumped at any
   * time but may be large, while a Java program must first finish its current step.
   */
  private long packingMillis(Guest guest) {
    if (!isToBeSaved(guest)) {
      return 0;
    }
    return guest.spec().kind() == Kind.COMMAND
        ? table.settings.offerMillis()
        : table.settings.reportMillis();
  }

  /** Sends the offer if it was waiting for this checkpoint. */
  void saved(Guest guest) {
    if (guest.phase() == Guest.Phase.OFFERING) {
      sendOffer(guest);
    }
  }

  /** Sends the offer at once, because the pre-copy checkpoint has failed. */
  void notSaved(Guest guest) {
    if (isToBeSaved(guest)) {
      GuestBuilder draft = GuestBuilder.of(guest);
      long until = handling.now.bootMillis() + table.settings.offerMillis();
      draft.move = guest.move().pausedAt(guest.move().pausedAtMillis(), until);
      sendOffer(handling.put(draft));
    }
  }

  private void sendOffer(Guest guest) {
    Image last = guest.lastImage();
    long bytes = last == null ? 0 : last.blob().bytes();
    handling.send(
        guest.move().node(),
        new Offer(
            guest.id(),
            guest.incarnation(),
            guest.move().number(),
            guest.spec(),
            bytes,
            last == null ? null : last.blob(),
            Departure.isBalancers(guest.move().reason()),
            Departure.FILES.equals(guest.move().reason())));
  }

  private void sendImage(Guest guest, Image image) {
    handling.send(
        guest.move().node(),
        new TakeImage(guest.id(), guest.incarnation(), guest.move().number(), image, null));
  }

  /**
   * Lets the target start fetching the image while it is being synced here. The request is repeated
   * after the sync.
   */
  void packing(HostInput.BodyPacked e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.PAUSING && guest.move() != null) {
      sendImage(guest, e.image());
    }
  }

  /** Resends an unanswered request, because the request or its reply may have been lost. */
  void repeat(Guest guest) {
    if (guest.phase() == Guest.Phase.OFFERING) {
      // Keep waiting while the pre-copy checkpoint may still arrive.
      boolean waits =
          handling.now.bootMillis() < guest.move().until() - table.settings.offerMillis();
      if (!waits || !isToBeSaved(guest)) {
        sendOffer(guest);
      }
    } else if (guest.phase() == Guest.Phase.PACKED) {
      sendImage(guest, guest.image());
    }
  }

  private String obstacle(Guest guest, NodeName target) {
    if (guest == null || guest.phase().isOver()) {
      return "the task is not running on this node";
    }
    if (table.handsOver) {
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
    return target.equals(table.self.node()) ? "the task is already on that node" : null;
  }

  void answered(OfferAnswer answer) {
    Guest guest = table.guest(answer.id(), answer.incarnation());
    if (!isAttempt(guest, Guest.Phase.OFFERING, answer.move(), answer.target().node())) {
      return;
    }
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.move = guest.move().answeredBy(answer.target(), Long.MAX_VALUE);
    if (answer.declined() != null) {
      handling.moveOver(guest, draft.move, answer.declined());
      handling.runOn(guest);
      return;
    }
    draft.phase = Guest.Phase.PAUSING;
    table.put(draft.done());
    handling.changed();
    handling.add(new HostEffect.PauseBody(guest.id(), guest.incarnation()));
  }

  void taken(ImageTaken taken) {
    Guest guest = table.guest(taken.id(), taken.incarnation());
    if (!isAttempt(guest, Guest.Phase.PACKED, taken.move(), taken.target().node())) {
      return;
    }
    boolean sameSession = taken.target().equals(guest.move().target());
    if (taken.failed() != null || !sameSession) {
      handling.moveOff(
          guest, sameSession ? taken.failed() : taken.target().node() + " was restarted");
      handling.resume(guest);
      return;
    }
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.ASKING;
    // From here on, only the home can end the migration. No timeout applies.
    long until =
        table.rules.sourceWaits()
            ? Long.MAX_VALUE
            : handling.now.bootMillis() + table.settings.takeMillis();
    draft.move = guest.move().pausedAt(guest.move().pausedAtMillis(), until);
    if (!handling.put(draft).asks()) {
      Reason why = InterruptionReasons.migrated(guest.move().node());
      handling.add(new HostEffect.KillBody(guest.id(), guest.incarnation(), why));
    }
  }

  /** Asks the target to fetch the image of a guest that is now paused and checkpointed. */
  void packed(Guest guest, long epochMillis) {
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.PACKED;
    draft.move =
        guest
            .move()
            .pausedAt(
                epochMillis, handling.now.bootMillis() + table.settings.takeMillis(draft.image));
    table.put(draft.done());
    handling.changed();
    sendImage(draft.done(), draft.image);
  }

  void away(NodeName node) {
    for (Guest guest : table.all()) {
      if (guest.move() != null && guest.move().node().equals(node)) {
        giveUp(guest, node + " is unreachable");
      }
    }
  }

  /**
   * Aborts a migration in the offer or transfer phase. Has no effect once the commit has been
   * requested.
   */
  void giveUp(Guest guest, String why) {
    if (guest.phase() == Guest.Phase.OFFERING) {
      handling.moveOff(guest, why);
      handling.runOn(guest);
    } else if (guest.phase() == Guest.Phase.PACKED) {
      handling.moveOff(guest, why);
      handling.resume(guest);
    }
  }

  private static boolean isAttempt(Guest guest, Guest.Phase phase, int move, NodeName node) {
    return guest != null
        && guest.phase() == phase
        && guest.move().number() == move
        && guest.move().node().equals(node);
  }

  // Target side.

  void offer(HostInput.OfferIn in) {
    Offer offer = in.offer();
    IncomingMigration known = table.arrival(offer.id());
    boolean repeated = isFor(known, offer.incarnation(), offer.move());
    String declined = repeated ? null : declined(in, known);
    if (declined == null && !repeated) {
      if (known != null) {
        table.remove(known);
      }
      table.put(
          new IncomingMigration(
              offer.id(),
              offer.incarnation(),
              offer.move(),
              in.source(),
              offer.spec(),
              null,
              null,
              false,
              handling.now.bootMillis() + table.settings.reservationMillis()));
      handling.changed();
    }
    handling.send(
        in.source(),
        new OfferAnswer(offer.id(), offer.incarnation(), offer.move(), table.self, declined));
  }

  private String declined(HostInput.OfferIn in, IncomingMigration known) {
    Offer offer = in.offer();
    Guest here = table.newest(offer.id());
    boolean newerHere = here != null && here.incarnation() >= offer.incarnation();
    boolean newerKnown =
        known != null && (known.incarnation() > offer.incarnation() || known.move() > offer.move());
    if (newerHere || newerKnown) {
      return "the migration request is out of date";
    }
    if (!table.admits(offer.id().home())) {
      return table.self.node() + " is not accepting guests";
    }
    if (in.unable() != null) {
      return in.unable();
    }
    if (table.unable(offer.spec()) != null) {
      return table.unable(offer.spec());
    }
    if (known != null) {
      return null;
    }
    if (!table.hasRoom(offer.spec())) {
      return table.self.node() + " has no free capacity";
    }
    return offer.byBalancer() && !table.sparesKept(offer.spec(), handling.now.epochMillis())
        ? table.self.node() + " has reserved its capacity for " + table.kept.job()
        : null;
  }

  private static boolean isFor(IncomingMigration arrival, int incarnation, int move) {
    return arrival != null && arrival.incarnation() == incarnation && arrival.move() == move;
  }

  void takeImage(HostInput.TakeImageIn in) {
    TakeImage take = in.take();
    IncomingMigration arrival = table.arrival(take.id());
    if (!isFor(arrival, take.incarnation(), take.move())) {
      answer(
          in.source(),
          take.id(),
          take.incarnation(),
          take.move(),
          "the target node no longer has capacity reserved for the task");
      return;
    }
    boolean here =
        take.image() == null
            || arrival.image() != null && arrival.image().blob().equals(take.image().blob());
    boolean underWay = !here && take.image().equals(arrival.taking());
    if (underWay) {
      return;
    }
    long until = handling.now.bootMillis() + table.settings.reservationMillis(take.image());
    put(arrival, take.image(), here ? arrival.image() : null, here, until);
    if (here) {
      answer(in.source(), take.id(), take.incarnation(), take.move(), null);
    } else {
      handling.add(
          new HostEffect.FetchImage(
              take.id(), take.incarnation(), take.image(), in.source(), take.inline()));
    }
  }

  void fetched(HostInput.ImageFetched fetched) {
    Guest guest = table.guest(fetched.id(), fetched.incarnation());
    if (guest != null && guest.phase().awaitsStart() && !guest.imageReady()) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.startImage = fetched.image();
      draft.imageReady = true;
      handling.tryStart(handling.put(draft));
      return;
    }
    IncomingMigration arrival = table.arrival(fetched.id());
    boolean wanted =
        arrival != null
            && arrival.incarnation() == fetched.incarnation()
            && arrival.taking() != null
            && arrival.taking().blob().equals(fetched.image().blob());
    if (wanted) {
      put(arrival, arrival.taking(), fetched.image(), true, arrival.until());
      answer(arrival.source(), arrival.id(), arrival.incarnation(), arrival.move(), null);
    }
  }

  void fetchFailed(HostInput.ImageFetchFailed failed) {
    Guest guest = table.guest(failed.id(), failed.incarnation());
    if (guest != null && guest.phase().awaitsStart() && !guest.imageReady()) {
      handling.refuse(GuestBuilder.of(guest), failed.code(), failed.why());
      return;
    }
    IncomingMigration arrival = table.arrival(failed.id());
    if (arrival != null && arrival.incarnation() == failed.incarnation() && !arrival.taken()) {
      table.remove(arrival);
      handling.changed();
      answer(arrival.source(), arrival.id(), arrival.incarnation(), arrival.move(), failed.why());
    }
  }

  void withdrawn(OfferWithdrawn withdrawn) {
    IncomingMigration arrival = table.arrival(withdrawn.id());
    if (isFor(arrival, withdrawn.incarnation(), withdrawn.move())) {
      table.remove(arrival);
      handling.changed();
    }
  }

  private void put(
      IncomingMigration arrival, Image taking, Image image, boolean taken, long until) {
    table.put(
        new IncomingMigration(
            arrival.id(),
            arrival.incarnation(),
            arrival.move(),
            arrival.source(),
            arrival.spec(),
            taking,
            image,
            taken,
            until));
  }

  private void answer(NodeName to, ProcessId id, int incarnation, int move, String failed) {
    handling.send(to, new ImageTaken(id, incarnation, move, table.self, failed));
  }
}
