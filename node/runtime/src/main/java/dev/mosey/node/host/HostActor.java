package dev.mosey.node.host;

import dev.mosey.node.host.ProcessHost.Command;
import dev.mosey.node.host.ProcessHost.Internal;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestsEffect;
import dev.mosey.policy.host.GuestsInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.Now;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The shell round {@link HostMachine}: every message becomes an input, every effect is carried out
 * here or by the {@link GuestProcess} of the guest that it is about.
 */
final class HostActor {
  /** A quarter of a second: leases are looked after four times in the shortest of one second. */
  private static final Duration TICK = Duration.ofMillis(250);

  private static final int TICKS_PER_USAGE = 4;

  private record Told(GuestsInput input) implements Internal {}

  private record Ticked() implements Internal {}

  private record ReportNow(NodeName home) implements Internal {}

  private record TellChanges() implements Internal {}

  private record Adopted() implements Internal {}

  private record Warmed(ProcessId id, String lacks) implements Internal {}

  private record Gone(Key key, ActorRef<ProcessCommand> process) implements Internal {}

  private record Key(ProcessId id, int incarnation) {}

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final ProcessHost.Parts parts;
  private final HostMachine guests;
  private final BodyFactory bodies;
  private final GuestProcess.Shared shared;
  private final Map<Key, ActorRef<ProcessCommand>> processes = new HashMap<>();
  private final Map<ProcessId, List<ActorRef<MoveOutcome>>> moves = new HashMap<>();
  private final Map<NodeName, Long> reportedAtMillis = new HashMap<>();
  private final Set<NodeName> reportsScheduled = new HashSet<>();

  /** Offers that are answered once what they need is here; the newest of each process. */
  private final Map<ProcessId, GuestsInput.OfferIn> warming = new HashMap<>();

  private final List<ActorRef<ProcessHost.Guests>> watchers = new ArrayList<>();
  private final DeferredSpool late;
  private final Outgoing outgoing;
  private final HandingOver handing;
  private ActorRef<Integer> shuttingDown;
  private GuestsInput.Mode mode = GuestsInput.Mode.OPEN;
  private boolean changesScheduled;
  private int ticks;
  private int toBeAdopted;

  private HostActor(
      ActorContext<Command> context, TimerScheduler<Command> timers, ProcessHost.Parts parts) {
    this.context = context;
    this.timers = timers;
    this.parts = parts;
    this.bodies = new BodyFactory(parts, () -> context.getSelf().tell(new TellChanges()));
    this.guests =
        new HostMachine(
            parts.post().self(),
            parts.guests(),
            parts.rules(),
            parts.memory().spooled(),
            parts.memory().books(),
            parts.carried() == null
                ? new HostMachine.Carried(parts.post().self().session(), List.of())
                : parts.carried().guests());
    this.shared =
        new GuestProcess.Shared(
            parts.post(),
            input -> context.getSelf().tell(new Told(input)),
            parts.clock(),
            parts.settings(),
            new OutOfMemory(Path.of("/proc/vmstat")),
            OutputRoom.ofHeap());
    this.late = new DeferredSpool(parts.memory());
    this.outgoing =
        new Outgoing(parts, (id, incarnation) -> processes.containsKey(new Key(id, incarnation)));
    this.handing =
        new HandingOver(context, guests, parts.keeper(), parts.attachments(), this::tell);
  }

  static Behavior<Command> create(ProcessHost.Parts parts) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> {
                  context.setLoggerName(ProcessHost.class);
                  return new HostActor(context, timers, parts).begin();
                }));
  }

  private Behavior<Command> begin() {
    timers.startTimerAtFixedRate(new Ticked(), TICK);
    for (Guest spooled : parts.memory().spooled()) {
      List<Output> output = parts.memory().output(spooled.id(), spooled.incarnation());
      if (!output.isEmpty()) {
        adopt(
            new Key(spooled.id(), spooled.incarnation()),
            GuestProcess.draining(shared, spooled, output));
      }
    }
    if (parts.carried() != null) {
      parts.carried().carried().forEach(this::adoptCarried);
    }
    goOnIfAllAreAdopted();
    handle(new GuestsInput.CapacityChanged(parts.capacity(), mode));
    parts.keeper().heartbeat();
    return running(parts.capacity());
  }

  private void adoptCarried(HandedOver.Carried carried) {
    Guest guest = carried.guest();
    GuestsEffect.StartBody start = GuestsEffect.StartBody.of(guest);
    ProcessCommand.Ready ready = bodies.again(start, carried.body());
    if (ready.failed() == null) {
      toBeAdopted++;
      Runnable adopted = () -> context.getSelf().tell(new Adopted());
      adopt(
          new Key(guest.id(), guest.incarnation()),
          GuestProcess.adopted(shared, start, carried, ready, adopted));
    } else {
      handle(
          new GuestsInput.BodyLost(
              guest.id(),
              guest.incarnation(),
              InterruptionReasons.processLost(ready.failed().why()),
              carried.taken()));
    }
  }

  /** From then on the keeper tells, and ends what nobody has adopted. */
  private void goOnIfAllAreAdopted() {
    if (toBeAdopted == 0) {
      parts.keeper().goOn();
    }
  }

  private Behavior<Command> running(Capacity capacity) {
    return Behaviors.receiveMessage(
        message -> {
          switch (message) {
            case ProcessHost.Received received -> received(received.envelope());
            case Told told -> handle(told.input());
            case Ticked ignored -> tick();
            case Adopted ignored -> {
              toBeAdopted--;
              goOnIfAllAreAdopted();
            }
            case ReportNow report -> {
              reportsScheduled.remove(report.home());
              report(report.home());
            }
            case TellChanges ignored -> tellChanges();
            case Warmed warmed -> {
              GuestsInput.OfferIn offer = warming.remove(warmed.id());
              if (offer != null) {
                handle(new GuestsInput.OfferIn(offer.source(), offer.offer(), warmed.lacks()));
              }
            }
            case Gone gone -> {
              processes.remove(gone.key(), gone.process());
              if (isLeft(gone.key())) {
                reportSoon(gone.key().id().home());
              }
            }
            case ProcessHost.MoveOut move -> moveOut(move);
            case ProcessHost.ModeChanged changed -> {
              mode = changed.mode();
              handle(new GuestsInput.CapacityChanged(capacity, mode));
            }
            case ProcessHost.OwnerNeeds(var all) -> handle(new GuestsInput.OwnerNeeds(all));
            case ProcessHost.MemberChanged changed ->
                handle(
                    changed.reachable()
                        ? new GuestsInput.ReportDue(changed.node())
                        : new GuestsInput.NodeAway(changed.node()));
            case ProcessHost.Watch watch -> {
              watchers.add(watch.watcher());
              watch.watcher().tell(bodies.view(guests));
            }
            case ProcessHost.BlobsInUse ask -> ask.replyTo().tell(blobsInUse());
            case ProcessHost.Freeze(var id, var by) -> handle(new GuestsInput.Freeze(id, by));
            case ProcessHost.KeepRoom(var wish) -> handle(new GuestsInput.RoomKept(wish));
            case ProcessHost.Forget(var home, var replyTo) -> {
              handle(new GuestsInput.HomeForgotten(home));
              replyTo.tell(Done.getInstance());
            }
            case ProcessHost.Succeed(var books, var replyTo) -> replyTo.tell(succeed(books));
            case ProcessHost.ShutDown shutDown -> shutDown(capacity, shutDown.replyTo());
            case ProcessHost.HandOver wish -> {
              handle(new GuestsInput.HandOver(InterruptionReasons.DAEMON_RESTART));
              handing.begin(wish, bodies::close);
            }
            case HandingOver.Step step -> {
              if (handing.take(step)) {
                return handedOver();
              }
            }
            case Internal other -> context.getLog().warn("event=unknown-message {}", other);
          }
          return Behaviors.same();
        });
  }

  private void received(Envelope envelope) {
    NodeName source = envelope.from().node();
    switch (envelope.message()) {
      case OutputTaken taken ->
          tell(taken.id(), taken.incarnation(), new ProcessCommand.Taken(taken));
      case Orders orders -> handle(new GuestsInput.OrdersIn(orders));
      case Offer offer -> offered(source, offer);
      case OfferAnswer answer -> handle(new GuestsInput.OfferAnswerIn(answer));
      case TakeImage take -> handle(new GuestsInput.TakeImageIn(source, take));
      case ImageTaken taken -> handle(new GuestsInput.ImageTakenIn(taken));
      case OfferWithdrawn withdrawn -> handle(new GuestsInput.OfferWithdrawnIn(withdrawn));
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  /**
   * Answered once all that the guest needs is here and waits: it runs on at the source until then.
   */
  private void offered(NodeName source, Offer offer) {
    GuestsInput.OfferIn input = new GuestsInput.OfferIn(source, offer, bodies.unable(offer.spec()));
    if (input.unable() != null) {
      handle(input);
    } else if (warming.put(offer.id(), input) == null) {
      CompletableFuture<Optional<String>> directory = bodies.directoryObstacle(offer.spec());
      directory
          .thenCompose(
              obstacle ->
                  obstacle.isEmpty()
                      ? bodies.expect(source, offer)
                      : CompletableFuture.<Void>completedFuture(null))
          .orTimeout(parts.guests().offerMillis() * 3 / 4, TimeUnit.MILLISECONDS)
          .whenComplete(
              (done, failure) -> {
                String lacks =
                    directory
                        .getNow(
                            Optional.of("the node is still checking the job's working directory"))
                        .orElseGet(() -> bodies.lacks(offer.spec(), failure));
                context.getSelf().tell(new Warmed(offer.id(), lacks));
              });
    }
  }

  private boolean succeed(BooksId books) {
    boolean others =
        guests.obeyed().stream()
            .anyMatch(known -> known.home().equals(books.home()) && !books.isKnownAs(known));
    if (others) {
      handle(new GuestsInput.HomeForgotten(books.home()));
    }
    return others;
  }

  private void handle(GuestsInput input) {
    Now now = new Now(parts.clock().millis(), parts.bootClock().millis());
    for (GuestsEffect effect : guests.handle(input, now)) {
      carryOut(effect);
    }
    handing.look();
  }

  /** Another daemon has all: whatever is heard now is for that one. */
  private Behavior<Command> handedOver() {
    for (Guest due : late.due(Long.MAX_VALUE)) {
      keep(due);
    }
    parts.memory().flush();
    timers.cancelAll();
    return Behaviors.ignore();
  }

  private void carryOut(GuestsEffect effect) {
    parts.passing().accept(effect);
    switch (effect) {
      case GuestsEffect.Send send -> parts.post().send(send.to(), outgoing.asSent(send.message()));
      case GuestsEffect.ReportSoon soon -> reportSoon(soon.home());
      case GuestsEffect.StartBody start -> start(start);
      case GuestsEffect.PauseBody pause -> tell(pause.id(), pause.incarnation(), pauseOf(pause));
      case GuestsEffect.SaveBody(var id, var incarnation) ->
          tell(id, incarnation, new ProcessCommand.Checkpoint());
      case GuestsEffect.RestBody(var id, var incarnation, var rests) ->
          tell(id, incarnation, new ProcessCommand.Rest(rests));
      case GuestsEffect.ResumeBody resume ->
          tell(resume.id(), resume.incarnation(), new ProcessCommand.Resume());
      case GuestsEffect.StopBody stop ->
          tell(
              stop.id(),
              stop.incarnation(),
              new ProcessCommand.Stop(stop.graceMillis(), stop.why()));
      case GuestsEffect.KillBody kill ->
          tell(kill.id(), kill.incarnation(), new ProcessCommand.Kill(kill.why()));
      case GuestsEffect.SetLease lease ->
          tell(
              lease.id(),
              lease.incarnation(),
              new ProcessCommand.SetLease(lease.deadlineBootMillis()));
      case GuestsEffect.SignalBody signal ->
          tell(signal.id(), signal.incarnation(), new ProcessCommand.Signal(signal.signal()));
      case GuestsEffect.FetchImage fetch ->
          bodies.fetch(fetch).thenAccept(input -> context.getSelf().tell(new Told(input)));
      case GuestsEffect.SpoolPut put -> late.put(put.guest(), nowMillis());
      case GuestsEffect.SpoolDrop drop -> {
        late.drop(drop.id(), drop.incarnation());
        tell(drop.id(), drop.incarnation(), new ProcessCommand.Forget());
      }
      case GuestsEffect.RememberBooks books -> parts.memory().remember(books.books());
      case GuestsEffect.MoveOver over -> moveOver(over);
      case GuestsEffect.GuestsChanged ignored -> {
        if (!changesScheduled) {
          changesScheduled = true;
          timers.startSingleTimer(new TellChanges(), newsPause());
        }
      }
    }
  }

  private ProcessCommand.Pause pauseOf(GuestsEffect.PauseBody pause) {
    Guest guest = guests.guest(pause.id(), pause.incarnation());
    boolean isMoving = guest != null && guest.move() != null;
    return new ProcessCommand.Pause(isMoving, isMoving ? guest.move().node() : null);
  }

  private boolean isLeft(Key key) {
    Guest guest = guests.guest(key.id(), key.incarnation());
    return guest != null && guest.phase() == Guest.Phase.LEFT;
  }

  private void tell(ProcessId id, int incarnation, ProcessCommand command) {
    ActorRef<ProcessCommand> process = processes.get(new Key(id, incarnation));
    if (process != null) {
      process.tell(command);
    }
  }

  private void start(GuestsEffect.StartBody start) {
    Key key = new Key(start.id(), start.incarnation());
    ActorRef<ProcessCommand> process = adopt(key, GuestProcess.create(shared, start));
    bodies.prepare(start, process::tell);
  }

  private ActorRef<ProcessCommand> adopt(Key key, Behavior<ProcessCommand> behavior) {
    ActorRef<ProcessCommand> process = context.spawnAnonymous(behavior);
    context.watchWith(process, new Gone(key, process));
    processes.put(key, process);
    return process;
  }

  private void reportSoon(NodeName home) {
    if (reportsScheduled.contains(home)) {
      return;
    }
    long pause = newsPause().toMillis();
    long since = nowMillis() - reportedAtMillis.getOrDefault(home, -pause);
    reportsScheduled.add(home);
    if (since >= pause) {
      context.getSelf().tell(new ReportNow(home));
    } else {
      timers.startSingleTimer(home, new ReportNow(home), Duration.ofMillis(pause - since));
    }
  }

  /** While others wait for room no slot is empty, and news can wait for more to be told with it. */
  private Duration newsPause() {
    return guests.waitsAhead()
        ? parts.settings().reportPauseBusy()
        : parts.settings().reportPause();
  }

  private void report(NodeName home) {
    reportedAtMillis.put(home, nowMillis());
    handle(new GuestsInput.ReportDue(home));
  }

  /** For pauses between reports: never set back. */
  private static long nowMillis() {
    return System.nanoTime() / 1_000_000;
  }

  private void tick() {
    parts.keeper().heartbeat();
    if (ticks++ % TICKS_PER_USAGE == 0) {
      parts.keeper().requestUsage();
      bodies.share(guests.all().stream().filter(Guest::bodyThere).count());
    }
    bodies.lookAtDisk();
    handle(new GuestsInput.Tick());
    bodies.expectOnly(id -> warming.containsKey(id) || guests.expects(id));
    for (Guest due : late.due(nowMillis())) {
      keep(due);
    }
    endIfShutDown();
  }

  /** A home that is there has recorded it long before; so this is the exception. */
  private void keep(Guest guest) {
    ActorRef<ProcessCommand> process = processes.get(new Key(guest.id(), guest.incarnation()));
    if (process == null) {
      parts.memory().keep(guest, List.of());
    } else {
      process.tell(new ProcessCommand.Keep(output -> parts.memory().keep(guest, output)));
    }
  }

  private void moveOut(ProcessHost.MoveOut move) {
    moves.computeIfAbsent(move.id(), each -> new ArrayList<>()).add(move.replyTo());
    handle(
        new GuestsInput.MoveOut(
            move.id(), move.target(), move.reason(), move.predictedGainSeconds()));
  }

  private void moveOver(GuestsEffect.MoveOver over) {
    List<ActorRef<MoveOutcome>> waiting = moves.remove(over.id());
    if (waiting == null) {
      return;
    }
    MoveOutcome outcome =
        new MoveOutcome(
            over.id(),
            over.target(),
            over.failed(),
            over.isCheckpointFailure() ? StayReason.CANNOT_MOVE : null,
            over.pauseMillis(),
            over.imageBytes());
    waiting.forEach(each -> each.tell(outcome));
  }

  private void tellChanges() {
    changesScheduled = false;
    ProcessHost.Guests view = bodies.view(guests);
    watchers.forEach(each -> each.tell(view));
    endIfShutDown();
  }

  private Set<String> blobsInUse() {
    Set<String> names = Views.blobs(guests);
    names.addAll(parts.memory().blobs());
    return names;
  }

  private void shutDown(Capacity capacity, ActorRef<Integer> replyTo) {
    shuttingDown = replyTo;
    mode = GuestsInput.Mode.BLOCKED;
    handle(new GuestsInput.CapacityChanged(capacity, mode));
    handle(new GuestsInput.LeaveAll(InterruptionReasons.HOST_SHUTDOWN));
    endIfShutDown();
  }

  /** Told once nothing runs here any more and what the homes may not know yet is on the disk. */
  private void endIfShutDown() {
    if (shuttingDown == null) {
      return;
    }
    if (guests.all().stream().anyMatch(each -> each.bodyThere() || each.phase().takesRoom())) {
      return;
    }
    for (Guest due : late.due(Long.MAX_VALUE)) {
      keep(due);
    }
    bodies.close();
    parts.memory().flush();
    shuttingDown.tell(guests.all().size());
    shuttingDown = null;
  }
}
