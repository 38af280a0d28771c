package dev.mosey.node.host;

import dev.mosey.node.host.ProcessHost.Command;
import dev.mosey.node.host.ProcessHost.Internal;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.ClockReading;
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
 * The actor around {@link HostMachine}. It turns messages into inputs, and executes each resulting
 * effect or forwards it to the guest's {@link GuestProcess}.
 */
final class HostActor {
  /** Gives four lease checks within the shortest lease of one second. */
  private static final Duration TICK = Duration.ofMillis(250);

  private static final int TICKS_PER_USAGE = 4;

  private record Told(HostInput input) implements Internal {}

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
  private final WorkloadFactory bodies;
  private final GuestProcess.Shared shared;
  private final Map<Key, ActorRef<ProcessCommand>> processes = new HashMap<>();
  private final Map<ProcessId, List<ActorRef<MoveOutcome>>> moves = new HashMap<>();
  private final Map<NodeName, Long> reportedAtMillis = new HashMap<>();
  private final Set<NodeName> reportsScheduled = new HashSet<>();

  /** The latest migration offer per task whose reply waits for this node's preparations. */
  private final Map<ProcessId, HostInput.OfferIn> warming = new HashMap<>();

  private final List<ActorRef<ProcessHost.Guests>> watchers = new ArrayList<>();
  private final DeferredSpool late;
  private final OutgoingMessages outgoing;
  private final HostHandover handing;
  private ActorRef<Integer> shuttingDown;
  private HostInput.Mode mode = HostInput.Mode.OPEN;
  private boolean changesScheduled;
  private int ticks;
  private int toBeAdopted;

  private HostActor(
      ActorContext<Command> context, TimerScheduler<Command> timers, ProcessHost.Parts parts) {
    this.context = context;
    this.timers = timers;
    this.parts = parts;
    this.bodies = new WorkloadFactory(parts, () -> context.getSelf().tell(new TellChanges()));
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
            new OomKillDetector(Path.of("/proc/vmstat")),
            OutputBufferPool.ofHeap());
    this.late = new DeferredSpool(parts.memory());
    this.outgoing =
        new OutgoingMessages(
            parts, (id, incarnation) -> processes.containsKey(new Key(id, incarnation)));
    this.handing =
        new HostHandover(context, guests, parts.keeper(), parts.attachments(), this::tell);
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
    handle(new HostInput.CapacityChanged(parts.capacity(), mode));
    parts.keeper().heartbeat();
    return running(parts.capacity());
  }

  private void adoptCarried(HostHandoverState.Carried carried) {
    Guest guest = carried.guest();
    HostEffect.StartBody start = HostEffect.StartBody.of(guest);
    ProcessCommand.Ready ready = bodies.again(start, carried.body());
    if (ready.failed() == null) {
      toBeAdopted++;
      Runnable adopted = () -> context.getSelf().tell(new Adopted());
      adopt(
          new Key(guest.id(), guest.incarnation()),
          GuestProcess.adopted(shared, start, carried, ready, adopted));
    } else {
      handle(
          new HostInput.BodyLost(
              guest.id(),
              guest.incarnation(),
              InterruptionReasons.processLost(ready.failed().why()),
              carried.taken()));
    }
  }

  /**
   * Once resumed, the keeper delivers events again and kills the workloads that were not adopted.
   */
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
              HostInput.OfferIn offer = warming.remove(warmed.id());
              if (offer != null) {
                handle(new HostInput.OfferIn(offer.source(), offer.offer(), warmed.lacks()));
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
              handle(new HostInput.CapacityChanged(capacity, mode));
            }
            case ProcessHost.OwnerNeeds(var all) -> handle(new HostInput.OwnerNeeds(all));
            case ProcessHost.MemberChanged changed ->
                handle(
                    changed.reachable()
                        ? new HostInput.ReportDue(changed.node())
                        : new HostInput.NodeAway(changed.node()));
            case ProcessHost.Watch watch -> {
              watchers.add(watch.watcher());
              watch.watcher().tell(bodies.view(guests));
            }
            case ProcessHost.BlobsInUse ask -> ask.replyTo().tell(blobsInUse());
            case ProcessHost.Freeze(var id, var by) -> handle(new HostInput.Freeze(id, by));
            case ProcessHost.KeepRoom(var wish) -> handle(new HostInput.RoomKept(wish));
            case ProcessHost.Forget(var home, var replyTo) -> {
              handle(new HostInput.HomeForgotten(home));
              replyTo.tell(Done.getInstance());
            }
            case ProcessHost.Succeed(var books, var replyTo) -> replyTo.tell(succeed(books));
            case ProcessHost.ShutDown shutDown -> shutDown(capacity, shutDown.replyTo());
            case ProcessHost.HandOver wish -> {
              handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
              handing.begin(wish, bodies::close);
            }
            case HostHandover.Step step -> {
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
      case Orders orders -> handle(new HostInput.OrdersIn(orders));
      case Offer offer -> offered(source, offer);
      case OfferAnswer answer -> handle(new HostInput.OfferAnswerIn(answer));
      case TakeImage take -> handle(new HostInput.TakeImageIn(source, take));
      case ImageTaken taken -> handle(new HostInput.ImageTakenIn(taken));
      case OfferWithdrawn withdrawn -> handle(new HostInput.OfferWithdrawnIn(withdrawn));
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  /**
   * Replies to an offer once this node has prepared everything that the guest needs. The guest
   * keeps running at the source until then.
   */
  private void offered(NodeName source, Offer offer) {
    HostInput.OfferIn input = new HostInput.OfferIn(source, offer, bodies.unable(offer.spec()));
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
      handle(new HostInput.HomeForgotten(books.home()));
    }
    return others;
  }

  private void handle(HostInput input) {
    ClockReading now = new ClockReading(parts.clock().millis(), parts.bootClock().millis());
    for (HostEffect effect : guests.handle(input, now)) {
      carryOut(effect);
    }
    handing.look();
  }

  /** Flushes the spool and ignores all further messages, which are meant for the next daemon. */
  private Behavior<Command> handedOver() {
    for (Guest due : late.due(Long.MAX_VALUE)) {
      keep(due);
    }
    parts.memory().flush();
    timers.cancelAll();
    return Behaviors.ignore();
  }

  private void carryOut(HostEffect effect) {
    parts.passing().accept(effect);
    switch (effect) {
      case HostEffect.Send send -> parts.post().send(send.to(), outgoing.asSent(send.message()));
      case HostEffect.ReportSoon soon -> reportSoon(soon.home());
      case HostEffect.StartBody start -> start(start);
      case HostEffect.PauseBody pause -> tell(pause.id(), pause.incarnation(), pauseOf(pause));
      case HostEffect.SaveBody(var id, var incarnation) ->
          tell(id, incarnation, new ProcessCommand.Checkpoint());
      case HostEffect.RestBody(var id, var incarnation, var rests) ->
          tell(id, incarnation, new ProcessCommand.Rest(rests));
      case HostEffect.ResumeBody resume ->
          tell(resume.id(), resume.incarnation(), new ProcessCommand.Resume());
      case HostEffect.StopBody stop ->
          tell(
              stop.id(),
              stop.incarnation(),
              new ProcessCommand.Stop(stop.graceMillis(), stop.why()));
      case HostEffect.KillBody kill ->
          tell(kill.id(), kill.incarnation(), new ProcessCommand.Kill(kill.why()));
      case HostEffect.SetLease lease ->
          tell(
              lease.id(),
              lease.incarnation(),
              new ProcessCommand.SetLease(lease.deadlineBootMillis()));
      case HostEffect.SignalBody signal ->
          tell(signal.id(), signal.incarnation(), new ProcessCommand.Signal(signal.signal()));
      case HostEffect.FetchImage fetch ->
          bodies.fetch(fetch).thenAccept(input -> context.getSelf().tell(new Told(input)));
      case HostEffect.SpoolPut put -> late.put(put.guest(), nowMillis());
      case HostEffect.SpoolDrop drop -> {
        late.drop(drop.id(), drop.incarnation());
        tell(drop.id(), drop.incarnation(), new ProcessCommand.Forget());
      }
      case HostEffect.RememberBooks books -> parts.memory().remember(books.books());
      case HostEffect.MoveOver over -> moveOver(over);
      case HostEffect.GuestsChanged ignored -> {
        if (!changesScheduled) {
          changesScheduled = true;
          timers.startSingleTimer(new TellChanges(), newsPause());
        }
      }
    }
  }

  private ProcessCommand.Pause pauseOf(HostEffect.PauseBody pause) {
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

  private void start(HostEffect.StartBody start) {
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

  /** While prefetched tasks are queued, no slot is idle, so updates can be batched for longer. */
  private Duration newsPause() {
    return guests.waitsAhead()
        ? parts.settings().reportPauseBusy()
        : parts.settings().reportPause();
  }

  private void report(NodeName home) {
    reportedAtMillis.put(home, nowMillis());
    handle(new HostInput.ReportDue(home));
  }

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
    handle(new HostInput.Tick());
    bodies.expectOnly(id -> warming.containsKey(id) || guests.expects(id));
    for (Guest due : late.due(nowMillis())) {
      keep(due);
    }
    endIfShutDown();
  }

  /** Spools a finished guest. This is rare, since a reachable home records the exit first. */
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
        new HostInput.MoveOut(
            move.id(), move.target(), move.reason(), move.predictedGainSeconds()));
  }

  private void moveOver(HostEffect.MoveOver over) {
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
    Set<String> names = GuestViews.blobs(guests);
    names.addAll(parts.memory().blobs());
    return names;
  }

  private void shutDown(Capacity capacity, ActorRef<Integer> replyTo) {
    shuttingDown = replyTo;
    mode = HostInput.Mode.BLOCKED;
    handle(new HostInput.CapacityChanged(capacity, mode));
    handle(new HostInput.LeaveAll(InterruptionReasons.HOST_SHUTDOWN));
    endIfShutDown();
  }

  /** Confirms a shutdown once nothing is running and all unacknowledged state is on disk. */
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
