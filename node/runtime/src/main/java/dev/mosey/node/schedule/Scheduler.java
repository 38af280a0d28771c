package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.load.LoadSnapshot;
import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.WireMessage;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The actor that places the local home's pending tasks, offers this node's capacity to homes, and
 * starts every migration away from this node.
 *
 * <p>The actor runs three loops. <em>Placement</em>: a queue change or an offer triggers a round,
 * coalesced over the messages in the mailbox, whose assignments go to the home. <em>Offers</em>:
 * homes are notified when free capacity changes, and periodically. <em>Migration</em>: in each
 * round, the policy's decisions go to the host, up to the concurrency limit. Drain, expel and
 * manual migration use the same path.
 */
public final class Scheduler {

  /** A message to the scheduler. */
  public sealed interface Command {}

  /** A capacity offer from a host, or a probe from a home. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * Reports the state of the local home's queue.
   *
   * @param heads a bounded prefix of the queue, in order
   * @param waiting the total number of pending tasks
   * @param silent the unresponsive hosts, whose offers are no longer valid
   */
  public record QueueChanged(List<QueueHead> heads, long waiting, Set<NodeName> silent)
      implements Command {}

  /** Reports the tasks on this node. */
  public record GuestsChanged(ProcessHost.Guests guests) implements Command {}

  /** Delivers a new snapshot of the load table. */
  public record LoadsChanged(LoadSnapshot loads) implements Command {}

  /** Delivers new tunes. */
  public record TunesChanged(TuneSet tunes) implements Command {}

  /** Reports the current members and which of them are unreachable. */
  public record MembersChanged(Set<NodeName> members, Set<NodeName> unreachable)
      implements Command {}

  /**
   * Requests a migration regardless of the differential, locks and residency.
   *
   * @param id a task that runs on this node
   * @param target the target node, or null for the best other node
   * @param reason the reason for the move ledger, such as {@code hand} (manual) or {@code home}
   * @param replyTo notified once, when the migration succeeds or fails
   */
  public record Move(
      ProcessId id, NodeName target, String reason, ActorRef<ProcessHost.MoveOutcome> replyTo)
      implements Command {}

  /** Reports a new measurement of the link to another node. */
  public record LinkMeasured(NodeName to, LinkMeasurement link) implements Command {}

  /**
   * Changes and persists this node's switches. Null leaves a value unchanged.
   *
   * @param mode determines which tasks the node accepts
   * @param stay true to stop the balancer from migrating any task away
   * @param ownStay true to stop the balancer from migrating the local home's tasks away
   * @param replyTo receives a one-line description of the new state
   */
  public record SetMode(Mode mode, Boolean stay, Boolean ownStay, ActorRef<String> replyTo)
      implements Command {}

  /**
   * Migrates all selected tasks that can migrate to other nodes, for {@code expel} and {@code
   * drain}.
   *
   * @param reason the reason for the move ledger
   * @param whose selects the tasks to migrate
   * @param patience how long to wait for capacity on other nodes; null for the default
   * @param replyTo notified when no more tasks can be migrated
   */
  public record Evacuate(
      String reason, Predicate<ProcessId> whose, Duration patience, ActorRef<Evacuated> replyTo)
      implements Command {
    /** Uses the default timeout. */
    public Evacuate(String reason, Predicate<ProcessId> whose, ActorRef<Evacuated> replyTo) {
      this(reason, whose, null, replyTo);
    }
  }

  /** Queries the scheduler's state. The function must be fast and must not retain the view. */
  public record Read<T>(Function<SchedulerView, T> question, ActorRef<T> replyTo)
      implements Command {}

  /**
   * The result of an evacuation.
   *
   * @param moves the outcome of each attempted migration
   * @param left the tasks that remain on this node, with the reasons
   */
  public record Evacuated(
      List<ProcessHost.MoveOutcome> moves, SortedMap<ProcessId, StayReason> left) {}

  /** Reports the time since the last user activity, or {@link Long#MAX_VALUE} if none was found. */
  public record KeyboardSeen(long idleMillis) implements Command {}

  private record PlaceNow() implements Command {}

  private record InviteNow() implements Command {}

  private record TurnOver() implements Command {}

  private record Repeat() implements Command {}

  private record Round() implements Command {}

  private record MoveEnded(MoveOutcome outcome) implements Command {}

  private record FateKnown(ProcessId id, Optional<TaskOutcome> fate) implements Command {}

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final SchedulerDependencies parts;
  private final NodeName self;
  private final ClusterView picture;
  private final JobPlacement placing;
  private final ResourceOffers inviting;
  private final OutgoingMigrations moves;
  private final OverloadFreezer freezing;
  private final Preemptor owners;
  private final OwnerActivityGate door;
  private final List<EvacuationProgress> evacuations = new ArrayList<>();
  private final ActorRef<MoveOutcome> outcomes;
  private Tunes tunes = Tunes.DEFAULTS;
  private BalancePolicy policy = BalancePolicy.of(tunes);
  private Switches switches;
  private NextJob next;
  private boolean placeAsked;
  private boolean inviteAsked;
  private long invitedAtMillis;

  /** Creates the actor, which starts its rounds immediately. */
  public static Behavior<Command> create(SchedulerDependencies parts) {
    return Behaviors.setup(
        context -> Behaviors.withTimers(timers -> new Scheduler(context, timers, parts).running()));
  }

  private Scheduler(
      ActorContext<Command> context, TimerScheduler<Command> timers, SchedulerDependencies parts) {
    this.context = context;
    this.timers = timers;
    this.parts = parts;
    context.setLoggerName(Scheduler.class);
    ScheduleSettings settings = parts.settings();
    this.self = parts.post().self().node();
    this.picture = new ClusterView(self, settings, parts.has());
    this.placing = new JobPlacement(self, settings);
    this.inviting = new ResourceOffers(parts.post().self(), settings);
    this.freezing = new OverloadFreezer(self, settings.freeze());
    this.owners = new Preemptor(self, settings.owners());
    this.door = new OwnerActivityGate(self, settings.door());
    this.moves =
        new OutgoingMigrations(
            self, settings, parts.ledger(), parts.costs(), parts.wall().instant());
    this.outcomes = context.messageAdapter(MoveOutcome.class, MoveEnded::new);
    this.switches = parts.kept().read();
    timers.startTimerWithFixedDelay(new Repeat(), settings.invitationInterval());
    startRounds();
    tellMode();
  }

  private void startRounds() {
    timers.startTimerWithFixedDelay(new Round(), Duration.ofMillis(tunes.millis(Tune.ROUND)));
  }

  private void tellMode() {
    Mode mode = door.mode(switches.mode());
    picture.isolated(switches.isolated(), mode != Mode.OPEN && mode.admitsOwn());
    parts.host().accept(new ProcessHost.OwnerNeeds(!door.isOpen()));
    parts.host().accept(new ProcessHost.ModeChanged(mode));
    parts.mode().accept(mode);
  }

  private Behavior<Command> running() {
    return Behaviors.receive(Command.class)
        .onAnyMessage(this::handle)
        .onSignal(
            PostStop.class,
            stopped -> {
              parts.ledger().close();
              parts.costs().write();
              return Behaviors.same();
            })
        .build();
  }

  private Behavior<Command> handle(Command command) {
    switch (command) {
      case Received m -> received(m.envelope());
      case QueueChanged m -> queueChanged(m);
      case GuestsChanged m -> {
        moves.guests(m.guests());
        inviting.guests(m.guests());
        placing.guests(m.guests(), picture);
        owners.guests(m.guests());
        inviteSoon();
        evacuate();
      }
      case LoadsChanged m -> picture.loads(m.loads());
      case TunesChanged m -> tunesChanged(m.tunes());
      case MembersChanged m -> {
        picture.members(m.members(), m.unreachable());
        inviteSoon();
        placeSoon();
      }
      case KeyboardSeen m -> keyboardSeen(m.idleMillis());
      case PlaceNow m -> place();
      case InviteNow m -> invite();
      case TurnOver m -> inviteSoon();
      case Repeat m -> inviteAll();
      case Round m -> round();
      case MoveEnded m -> ended(m.outcome());
      case FateKnown m -> m.fate().ifPresent(fate -> moves.audit().fate(m.id(), fate, now()));
      case Move m -> move(m);
      case LinkMeasured m -> moves.linked(m.to(), m.link(), now());
      case SetMode m -> setMode(m);
      case Evacuate m -> {
        Duration patience =
            m.patience() == null ? parts.settings().evacuationPatience() : m.patience();
        long until = now().boot() + patience.toMillis();
        evacuations.add(new EvacuationProgress(m.reason(), m.whose(), until, m.replyTo()));
        parts.mode().accept(Mode.DRAINING); // Stop peers from sending tasks here.
        inviteSoon();
        evacuate();
      }
      case Read<?> m -> answer(m);
    }
    return Behaviors.same();
  }

  private void queueChanged(QueueChanged changed) {
    placing.queue(changed);
    NextJob before = next;
    next = placing.next();
    inviting.queue(next, changed.waiting());
    if (!Objects.equals(next, before)) {
      parts.next().accept(next);
      inviteSoon();
    }
    placeSoon();
  }

  private SchedulerTime now() {
    return new SchedulerTime(parts.clock().millis(), parts.wall().millis());
  }

  private <T> void answer(Read<T> read) {
    SchedulerView view =
        new SchedulerView(
            switches, parts.ledger(), moves, placing, inviting, picture, policy, self, now());
    read.replyTo().tell(read.question().apply(view));
  }

  private void received(Envelope envelope) {
    NodeName from = envelope.from().node();
    long now = parts.clock().millis();
    switch (envelope.message()) {
      case Invitation invitation when invitation.host().node().equals(from) -> {
        if (placing.invited(invitation, picture, now)) {
          placeSoon();
        }
      }
      case Enquiry enquiry -> {
        wished(from, admits(from) && room() > 0 ? enquiry.wish() : null);
        inviting.answer(from, picture, room(), this::admits, now(), parts.post());
      }
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  private boolean admits(NodeName home) {
    return door.admits(home) && owners.admits(picture, home);
  }

  private void keyboardSeen(long idleMillis) {
    long now = parts.clock().millis();
    LoadReport own = picture.own(now);
    LocalDateTime clock = LocalDateTime.ofInstant(parts.wall().instant(), ZoneId.systemDefault());
    double ownLoad = own == null ? 0 : own.foreign();
    if (door.look(new GuestAdmission.Seen(clock, idleMillis, ownLoad), now)) {
      tellMode();
      inviteAll();
    }
  }

  /** Applies a home's reservation request, and promptly updates the offers that it affects. */
  private void wished(NodeName home, RoomWish wish) {
    if (inviting.wish(home, wish, now())) {
      inviteSoon();
    }
  }

  /** Returns how many more tasks are admitted; {@link Integer#MAX_VALUE} means as many as fit. */
  private int room() {
    return switches.invites() && evacuations.isEmpty() ? freezing.room() : 0;
  }

  /** Schedules a single placement round after the messages that are already in the mailbox. */
  private void placeSoon() {
    if (!placeAsked) {
      placeAsked = true;
      context.getSelf().tell(new PlaceNow());
    }
  }

  private void place() {
    placeAsked = false;
    long now = parts.clock().millis();
    if (placing.enquire(parts.post(), picture, policy, parts.random(), now)) {
      timers.startSingleTimer(new PlaceNow(), parts.settings().enquiryPatience());
    }
    if (placing.enquires(now)) {
      return; // The last probe response or the timeout triggers the next round.
    }
    List<Assignment> assignments = placing.round(picture, policy, parts.random(), now);
    if (!assignments.isEmpty()) {
      parts.home().accept(new BooksCommand.Place(assignments));
    }
    placing.hopeless(picture).forEach(parts.home());
    placing.withoutSuitableHost(picture).forEach(parts.home());
    placing
        .wishes(picture, now())
        .forEach(
            (host, enquiry) -> {
              if (host.equals(self)) {
                wished(self, enquiry.wish());
              } else {
                parts.post().send(host, enquiry);
              }
            });
  }

  private void inviteAll() {
    long now = parts.clock().millis();
    placing
        .standsStill(picture, now)
        .ifPresent(
            next -> {
              long seconds = placing.stoodStillMillis(next.id(), now) / 1_000;
              context.getLog().warn("event=stands-still id={} seconds={}", next.id(), seconds);
            });
    invitedAtMillis = 0;
    inviting.repeat();
    inviteSoon();
    placeSoon();
  }

  private void inviteSoon() {
    if (!inviteAsked) {
      inviteAsked = true;
      long pause =
          invitedAtMillis + parts.settings().invitationPause().toMillis() - parts.clock().millis();
      if (pause > 0) {
        timers.startSingleTimer(new InviteNow(), Duration.ofMillis(pause));
      } else {
        context.getSelf().tell(new InviteNow());
      }
    }
  }

  private void invite() {
    inviteAsked = false;
    long now = parts.clock().millis();
    inviting.tell(parts.host(), now());
    inviting
        .round(picture, room(), this::admits, now(), parts.random())
        .forEach(
            (home, invitation) -> {
              invitedAtMillis = now;
              if (!home.equals(self)) {
                parts.post().send(home, invitation);
              } else if (placing.invited(invitation, picture, now)) {
                placeSoon();
              }
            });
    if (inviting.isHeld() && !timers.isTimerActive(new TurnOver())) {
      timers.startSingleTimer(new TurnOver(), Duration.ofMillis(HomeFairShare.PATIENCE_MILLIS));
    }
  }

  private void tunesChanged(TuneSet changed) {
    tunes = new Tunes(changed);
    moves.tuned(tunes, now());
    policy = BalancePolicy.of(tunes);
    picture.partners(tunes.partners());
    startRounds();
    inviteSoon();
    placeSoon();
  }

  private void round() {
    SchedulerTime now = now();
    policy = policy.seeing(picture.exported(now.boot()).values(), now.boot());
    moves.silent(now.boot()).forEach(this::ended);
    if (picture.known() && evacuations.isEmpty()) {
      moves
          .balance(picture, policy, tunes, switches, parts.random(), now)
          .forEach(departure -> begin(departure, true, null));
      boolean room = freezing.round(picture, moves.views(), tunes, now.boot(), parts.host());
      if (owners.round(
              picture,
              moves,
              this::leavesFor,
              out -> begin(out, false, null),
              parts.host(),
              now.boot())
          || room) {
        inviteSoon(); // Do not make pending tasks wait for the periodic resend.
      }
    }
    for (ProcessId id : moves.audit().toAsk(now.boot())) {
      context.pipeToSelf(
          parts.fates().apply(id),
          (fate, failure) -> new FateKnown(id, failure == null ? fate : Optional.empty()));
    }
    door.round(
        moves,
        this::leavesFor,
        parts.settings().movesUnderWay() - moves.moving().size(),
        out -> begin(out, false, null),
        now.boot());
    evacuate();
  }

  private BalanceDecision leavesFor(List<ProcessId> ids, String reason) {
    return moves.evacuate(ids, picture, policy, tunes, reason, now());
  }

  private void begin(Departure departure, boolean automatic, ActorRef<MoveOutcome> asker) {
    moves.begun(departure, automatic, asker, picture, now());
    parts
        .host()
        .accept(
            new ProcessHost.MoveOut(
                departure.id(),
                departure.target(),
                departure.reason(),
                departure.gainSeconds(),
                outcomes));
  }

  private void ended(MoveOutcome outcome) {
    moves.ended(outcome, picture, tunes, now());
    evacuations.forEach(evacuation -> evacuation.ended(outcome));
    evacuate();
  }

  private void move(Move wish) {
    MoveOutcome refusal = moves.refusal(wish, picture);
    if (refusal != null) {
      wish.replyTo().tell(refusal);
      return;
    }
    if (wish.target() != null) {
      Resources request = moves.guest(wish.id()).spec().resources();
      begin(
          new Departure(wish.id(), wish.target(), request, wish.reason(), 0, 0, Map.of()),
          false,
          wish.replyTo());
      return;
    }
    BalanceDecision plan = leavesFor(List.of(wish.id()), wish.reason());
    if (plan.departures().isEmpty()) {
      wish.replyTo().tell(MoveOutcome.refused(wish.id(), plan.stays().get(wish.id())));
    } else {
      begin(plan.departures().getFirst(), false, wish.replyTo());
    }
  }

  private void setMode(SetMode wish) {
    switches = switches.with(wish);
    parts.kept().keep(switches);
    tellMode();
    inviteAll();
    placeSoon();
    wish.replyTo().tell(self + " is " + switches);
  }

  /** Advances all evacuations and replies to those that have finished. */
  private void evacuate() {
    if (evacuations.removeIf(this::evacuated) && evacuations.isEmpty()) {
      parts.mode().accept(door.mode(switches.mode()));
      inviteSoon();
    }
  }

  private boolean evacuated(EvacuationProgress evacuation) {
    return evacuation.step(
        moves,
        ids -> leavesFor(ids, evacuation.reason),
        parts.settings().movesUnderWay() - moves.moving().size(),
        now().boot(),
        out -> begin(out, false, null));
  }
}
