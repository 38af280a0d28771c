package dev.mosey.node.host;

import dev.mosey.node.cluster.StatusQueries;
import dev.mosey.node.host.guest.GuestProcess;
import dev.mosey.node.host.guest.OomKillDetector;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.lane.Lanes;
import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.output.OutputBufferPool;
import dev.mosey.node.host.state.DeferredSpool;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;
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
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The actor that runs the tasks placed on this node. It turns messages into inputs of {@link
 * HostMachine}, and executes each resulting effect or forwards it to the guest's {@link
 * GuestProcess}.
 */
public final class ProcessHost {

  /** A message to the process host. */
  public sealed interface Command {}

  /** A message that the actor sends to itself. */
  non-sealed interface Internal extends Command {}

  /** A message from a home or another host: orders, output acknowledgements, offers and images. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * Migrates a task to another node. Every migration starts with this message.
   *
   * @param id a task running on this node
   * @param target the destination node
   * @param reason the one-word reason for the move ledger
   * @param predictedGainSeconds the gain that the balancer expects; 0 for a manual migration
   * @param replyTo notified once, when the migration succeeds or fails
   */
  public record MoveOut(
      ProcessId id,
      NodeName target,
      String reason,
      double predictedGainSeconds,
      ActorRef<MoveOutcome> replyTo)
      implements Command {}

  /** Subscribes {@code watcher} to snapshots of the guests. Rapid changes are coalesced. */
  public record Watch(ActorRef<Guests> watcher) implements Command {}

  /** Requests the hashes of the blobs that this host needs, which a sweep must not delete. */
  public record BlobsInUse(ActorRef<BlobReferences> replyTo) implements Command {}

  /** Requests all guests of these homes, including finished ones that the home has not recorded. */
  public record ListGuests(Set<NodeName> homes, ActorRef<List<GuestStatus>> replyTo)
      implements Command {}

  /** A guest, whose spec is null if it was refused or was spooled by an older version. */
  public record GuestStatus(
      Guest guest, boolean isSuspendedForOwner, boolean isSuspendedForHome, boolean isBlocked) {}

  /**
   * Reads the output that this host retains of a task's latest attempt.
   *
   * @param stream 1 for stdout, 2 for stderr
   * @param replyTo receives an empty value if the task is not on this host
   */
  public record ReadOutput(
      ProcessId id,
      int stream,
      long offset,
      int maxBytes,
      ActorRef<Optional<BufferedOutput>> replyTo)
      implements Command {}

  /**
   * A part of an output stream.
   *
   * @param offset where the bytes start; later than requested if only the home has the earlier ones
   * @param size the length of the whole stream
   */
  public record BufferedOutput(long offset, long size, byte[] bytes) {}

  /**
   * Cancels tasks on this host while their home is unreachable.
   *
   * @param first the first array index, or {@link ProcessId#SINGLE} for the whole job
   * @param last the last array index, inclusive
   * @param user the user who cancels
   * @param replyTo notified once the cancellation is in effect
   */
  public record CancelGuests(
      JobId job, int first, int last, String user, ActorRef<Cancelled> replyTo) implements Command {
    boolean selects(ProcessId id) {
      return id.jobId().equals(job)
          && (first == ProcessId.SINGLE || (first <= id.task() && id.task() <= last));
    }
  }

  /** Checkpoints a task and returns it to the queue. Ignored if it cannot be checkpointed now. */
  public record Freeze(ProcessId id, FrozenBy frozenBy) implements Command {}

  /**
   * Reserves capacity, which the balancers of other nodes then cannot use.
   *
   * @param reservation the reservation, or null to clear it
   */
  public record ReserveCapacity(RoomWish reservation) implements Command {}

  /**
   * Forgets a permanently removed home, so that new job records are accepted under its name.
   *
   * @param replyTo receives a future that completes once the change is durable
   */
  public record ForgetHome(NodeName home, ActorRef<CompletableFuture<Void>> replyTo)
      implements Command {}

  /**
   * The reply to {@link CancelGuests}.
   *
   * @param saved completes once the cancellations are durable
   */
  public record Cancelled(NodeName host, List<ProcessId> tasks, CompletableFuture<Void> saved) {}

  /**
   * Announces a home's current job records, so that this host forgets any others of that home.
   *
   * @param replyTo receives the write of the change, or nothing if there were no others
   */
  public record SupersedeBooks(BooksId books, ActorRef<Optional<CompletableFuture<Void>>> replyTo)
      implements Command {}

  /** Sets whether the host accepts new guests. */
  public record ModeChanged(Mode mode) implements Command {}

  /** Sets whether the machine's owner is active, during which other homes' tasks are suspended. */
  public record OwnerActivityChanged(boolean isActive) implements Command {}

  /**
   * Reports a change in a node's reachability, on which the host sends a report or aborts
   * migrations.
   */
  public record MemberChanged(NodeName node, boolean reachable) implements Command {}

  /**
   * Shuts down gracefully: checkpoints the tasks that support it and terminates the rest. {@code
   * replyTo} is notified when nothing is running.
   */
  public record ShutDown(ActorRef<Integer> replyTo) implements Command {}

  /**
   * Hands the guests over to the daemon that replaces this one, and evicts those that cannot be
   * handed over. After a refusal, the only useful message is {@link ShutDown}.
   *
   * @param readyTimeout how long to wait for operations in progress
   * @param takeoverTimeout how long the keeper waits for the next daemon
   */
  public record HandOver(
      Duration readyTimeout, Duration takeoverTimeout, ActorRef<HandoverResult> replyTo)
      implements Command {}

  /**
   * The reply to {@link HandOver}.
   *
   * @param state the state for the next daemon, or null on failure
   * @param failure why the handover failed, or null
   */
  public record HandoverResult(HostHandoverState state, String failure) {}

  /** Gives four lease checks within the shortest lease of one second. */
  private static final Duration TICK_INTERVAL = Duration.ofMillis(250);

  private static final int TICKS_PER_USAGE = 4;
  private static final int TICKS_PER_SWEEP = 40;

  private record MachineInput(HostInput input) implements Internal {}

  private record Continuation(Runnable action) implements Internal {}

  private record TimerTick() implements Internal {}

  private record ReportNow(NodeName home) implements Internal {}

  private record NotifyWatchers() implements Internal {}

  private record GuestAdopted() implements Internal {}

  private record GuestActorStopped(Key key, ActorRef<ProcessCommand> actor) implements Internal {}

  private record Key(ProcessId id, int incarnation) {}

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final HostDependencies dependencies;
  private final HostMachine machine;
  private final Set<NodeName> reachableNodes = new HashSet<>();
  private final WorkloadFactory workloadFactory;
  private final HostResources resources;
  private final MigrationReceiver receiver;
  private final StagedRestores stagedRestores;
  private final GuestProcess.Dependencies guestDependencies;
  private final Map<Key, ActorRef<ProcessCommand>> guestActors = new HashMap<>();
  private final Map<NodeName, Long> reportedAtMillis = new HashMap<>();
  private final CoalescingTimers<Command> batchTimers;

  /** The latest write of each home's job record ID. New guests of that home wait for it. */
  private final Map<NodeName, CompletableFuture<Void>> booksWrites = new HashMap<>();

  private final List<ActorRef<Guests>> watchers = new ArrayList<>();
  private final Outboxes outboxes = new Outboxes();
  private final DeferredSpool deferredSpool;
  private final OutgoingMessages outgoing;
  private final HostHandover handover;
  private final Lanes lanes;
  private final MigrationRequests migrations;
  private final IncomingOffers offers;
  private ActorRef<Integer> shutdownReplyTo;
  private HostInput.Mode mode = HostInput.Mode.OPEN;
  private int ticks;
  private int pendingAdoptions;

  private ProcessHost(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      HostDependencies dependencies) {
    this.context = context;
    this.timers = timers;
    this.batchTimers = new CoalescingTimers<>(context.getSelf(), timers);
    this.dependencies = dependencies;
    this.workloadFactory = new WorkloadFactory(dependencies);
    this.resources =
        new HostResources(
            dependencies,
            workloadFactory.code(),
            () -> context.getSelf().tell(new NotifyWatchers()));
    this.receiver =
        new MigrationReceiver(
            dependencies,
            workloadFactory,
            resources,
            input -> context.getSelf().tell(new MachineInput(input)));
    this.stagedRestores = new StagedRestores(workloadFactory, dependencies.memoryTransfers());
    this.machine =
        new HostMachine(
            dependencies.transport().self(),
            dependencies.guestSettings(),
            dependencies.rules(),
            dependencies.stateStore().spooledGuests(),
            dependencies.stateStore().books(),
            dependencies.handoverState() == null
                ? new HostMachine.HandoverState(
                    dependencies.transport().self().session(), List.of())
                : dependencies.handoverState().guests());
    this.guestDependencies =
        new GuestProcess.Dependencies(
            dependencies.transport(),
            input -> context.getSelf().tell(new MachineInput(input)),
            dependencies.clock(),
            dependencies.bootClock(),
            dependencies.settings(),
            new OomKillDetector(Path.of("/proc/vmstat")),
            OutputBufferPool.ofHeap(),
            outboxes);
    this.lanes =
        new Lanes(new LaneHost(), workloadFactory.services(), dependencies.transport(), outboxes);
    this.migrations = new MigrationRequests(machine, dependencies, workloadFactory);
    ActorRef<Command> self = context.getSelf();
    this.offers =
        new IncomingOffers(receiver, action -> self.tell(new Continuation(action)), this::handle);
    this.deferredSpool = new DeferredSpool(dependencies.stateStore());
    this.outgoing =
        new OutgoingMessages(
            dependencies, (id, incarnation) -> guestActors.containsKey(new Key(id, incarnation)));
    this.handover =
        new HostHandover(
            context, machine, dependencies.keeper(), dependencies.attachments(), this::sendToGuest);
  }

  /** Creates the actor. Leftover processes of earlier sessions must already be gone. */
  public static Behavior<Command> create(HostDependencies dependencies) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers -> {
          context.setLoggerName(ProcessHost.class);
          return new ProcessHost(context, timers, dependencies).initialize();
        }));
  }

  private Behavior<Command> initialize() {
    timers.startTimerAtFixedRate(new TimerTick(), TICK_INTERVAL);
    if (dependencies.handoverState() != null) {
      dependencies.handoverState().carried().forEach(this::adoptGuest);
    }
    dependencies.stateStore().spooledGuests().forEach(this::resumeDraining);
    resumeKeeperIfAllAdopted();
    handle(new HostInput.CapacityChanged(dependencies.capacity(), mode));
    if (dependencies.gpuSamples().subscribe(guestDependencies.hostInputs())) {
      handle(new HostInput.GpuSampleAwaited());
    }
    dependencies.keeper().heartbeat();
    return running(dependencies.capacity());
  }

  /** Sends the output that an earlier session has spooled, unless the guest was adopted. */
  private void resumeDraining(Guest guest) {
    Key key = new Key(guest.id(), guest.incarnation());
    if (guestActors.containsKey(key)) {
      return;
    }
    List<Output> output = dependencies.stateStore().output(guest.id(), guest.incarnation());
    if (!output.isEmpty()) {
      spawnGuestActor(key, GuestProcess.createDraining(guestDependencies, guest, output));
    } else if (guest.phase() == Guest.Phase.DRAINING) {
      handle(new HostInput.OutputAcknowledged(guest.id(), guest.incarnation()));
    }
  }

  private void adoptGuest(HostHandoverState.GuestState state) {
    Guest guest = state.guest();
    HostEffect.StartWorkload start = HostEffect.StartWorkload.of(guest);
    ProcessCommand.Ready ready = workloadFactory.createAdopted(start, state);
    if (ready.failure() == null) {
      pendingAdoptions++;
      Runnable onAdopted = () -> context.getSelf().tell(new GuestAdopted());
      spawnGuestActor(
          new Key(guest.id(), guest.incarnation()),
          GuestProcess.createAdopted(guestDependencies, start, state, ready, onAdopted));
    } else {
      handle(
          new HostInput.WorkloadLost(
              guest.id(),
              guest.incarnation(),
              InterruptionReasons.processLost(ready.failure().reason()),
              state.taken()));
    }
  }

  /**
   * Once resumed, the keeper delivers events again and kills the workloads that were not adopted.
   */
  private void resumeKeeperIfAllAdopted() {
    if (pendingAdoptions == 0) {
      dependencies.keeper().resumeAfterAdoption();
    }
  }

  private Behavior<Command> running(Capacity capacity) {
    return Behaviors.receiveMessage(message -> {
      switch (message) {
        case Received received -> onEnvelope(received.envelope());
        case MachineInput wrapper -> handle(wrapper.input());
        case TimerTick ignored -> tick();
        case Continuation(var action) -> action.run();
        case GuestAdopted ignored -> {
          pendingAdoptions--;
          resumeKeeperIfAllAdopted();
        }
        case ReportNow report -> {
          batchTimers.onReceived(report);
          report(report.home());
        }
        case NotifyWatchers ignored -> notifyWatchers();
        case GuestActorStopped stopped -> onGuestActorStopped(stopped);
        case MoveOut move -> handle(migrations.begin(move));
        case ModeChanged changed -> {
          mode = changed.mode();
          handle(new HostInput.CapacityChanged(capacity, mode));
          notifyWatchers(); // A drain must see the tasks that have just started.
        }
        case OwnerActivityChanged(var ownerActive) ->
            handle(new HostInput.OwnerActivityChanged(ownerActive));
        case MemberChanged changed -> onMemberChanged(changed);
        case Watch watch -> {
          watchers.add(watch.watcher());
          watch.watcher().tell(resources.view(machine));
        }
        case BlobsInUse query -> query.replyTo().tell(blobsInUse());
        case ListGuests(var homes, var replyTo) ->
            StatusQueries.answer(
                replyTo, () -> GuestViews.list(machine, homes, dependencies.bootClock().millis()));
        case ReadOutput query ->
            StatusQueries.answer(
                query.replyTo(), () -> GuestViews.readOutput(machine, outboxes, query));
        case CancelGuests request -> cancel(request);
        case Freeze(var id, var frozenBy) -> handle(new HostInput.Freeze(id, frozenBy));
        case ReserveCapacity(var request) -> handle(new HostInput.ReservationChanged(request));
        case ForgetHome(var home, var replyTo) -> {
          handle(new HostInput.HomeForgotten(home));
          dependencies.attachments().setReachable(home, true);
          replyTo.tell(dependencies.stateStore().flush());
        }
        case SupersedeBooks(var books, var replyTo) -> replyTo.tell(forgetSupersededBooks(books));
        case ShutDown shutDown -> shutDown(capacity, shutDown.replyTo());
        case HandOver request -> {
          handle(
              new HostInput.HandOver(
                  InterruptionReasons.DAEMON_RESTART, request.takeoverTimeout().toMillis()));
          handover.begin(request, this::stopIdleHelpers);
        }
        case HostHandover.Step step -> {
          if (handover.onStep(step)) {
            return onHandedOver();
          }
        }
        case Internal other -> context.getLog().warn("event=unknown-message {}", other);
      }
      return Behaviors.same();
    });
  }

  private void onMemberChanged(MemberChanged changed) {
    dependencies.attachments().setReachable(changed.node(), changed.reachable());
    if (!changed.reachable()) {
      reachableNodes.remove(changed.node());
      handle(new HostInput.NodeUnreachable(changed.node()));
    } else if (reachableNodes.add(changed.node())
        || machine.knownBooksIds().stream().anyMatch(id -> id.home().equals(changed.node()))) {
      // Reporting to all nodes after each join would take N³ messages to form a cluster.
      handle(new HostInput.ReportDue(changed.node()));
    }
  }

  private void onGuestActorStopped(GuestActorStopped stopped) {
    guestActors.remove(stopped.key(), stopped.actor());
    if (hasLeft(stopped.key())) {
      reportSoon(stopped.key().id().home(), /* slackMillis= */ 0);
    }
  }

  private void onEnvelope(Envelope envelope) {
    NodeName source = envelope.from().node();
    switch (envelope.message()) {
      case OutputTaken ack ->
          sendToGuest(ack.id(), ack.incarnation(), new ProcessCommand.OutputAcked(ack));
      case Orders orders -> {
        workloadFactory.homeAllowances().update(orders.books().home(), orders.checkpoints());
        handle(new HostInput.OrdersReceived(orders));
      }
      case WitnessRequest request -> handle(new HostInput.WitnessRequestReceived(request));
      case WitnessReply reply -> handle(new HostInput.WitnessReplyReceived(reply));
      case Offer offer -> offers.onOffer(source, offer);
      case OfferAnswer answer -> handle(new HostInput.OfferAnswerReceived(answer));
      case TakeImage request -> handle(new HostInput.TakeImageReceived(source, request));
      case ImageTaken ack -> handle(new HostInput.ImageTakenReceived(ack));
      case OfferWithdrawn withdrawn -> offers.onWithdrawn(withdrawn);
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  private Optional<CompletableFuture<Void>> forgetSupersededBooks(BooksId books) {
    boolean hasSuperseded =
        machine.knownBooksIds().stream()
            .anyMatch(knownId -> knownId.home().equals(books.home()) && !books.isKnownAs(knownId));
    if (hasSuperseded) {
      handle(new HostInput.HomeForgotten(books.home()));
    }
    return hasSuperseded ? Optional.of(dependencies.stateStore().flush()) : Optional.empty();
  }

  private void handle(HostInput input) {
    ClockReading now =
        new ClockReading(dependencies.clock().millis(), dependencies.bootClock().millis());
    for (HostEffect effect : machine.handle(input, now)) {
      execute(effect);
    }
    if (input instanceof HostInput.WorkloadCheckpointed checkpointed) {
      dependencies.blobs().checkpointSpace().onReferenced(checkpointed.image().blob());
    }
    handover.advance();
  }

  /** Flushes the spool and ignores all further messages, which are meant for the next daemon. */
  private Behavior<Command> onHandedOver() {
    spoolAll();
    handover.replyAfter(dependencies.stateStore().flush());
    timers.cancelAll();
    return Behaviors.ignore();
  }

  private void execute(HostEffect effect) {
    dependencies.effectObserver().accept(effect);
    switch (effect) {
      case HostEffect.Send send -> outgoing.send(send.to(), send.message());
      case HostEffect.ReportSoon report -> reportSoon(report.home(), report.slackMillis());
      case HostEffect.StartWorkload start -> startGuest(start);
      case HostEffect.StartBatch batch -> lanes.start(batch);
      case HostEffect.StageWorkload(var migration) ->
          stagedRestores.stage(migration).thenAccept(guestDependencies.hostInputs());
      case HostEffect.ReceiveMemory(var migration) ->
          stagedRestores.receive(migration).thenAccept(guestDependencies.hostInputs());
      case HostEffect.MemoryEffect step ->
          sendToGuest(step.id(), step.incarnation(), new ProcessCommand.Memory(step));
      case HostEffect.PauseWorkload pause ->
          sendToGuest(pause.id(), pause.incarnation(), toPauseCommand(pause));
      case HostEffect.CheckpointWorkload(var id, var incarnation) ->
          sendToGuest(id, incarnation, new ProcessCommand.Checkpoint());
      case HostEffect.SuspendWorkload(var id, var incarnation, var suspended) ->
          sendToGuest(id, incarnation, new ProcessCommand.SetSuspended(suspended));
      case HostEffect.SetTimeLimit(var id, var incarnation, var limitMillis) ->
          sendToGuest(id, incarnation, new ProcessCommand.SetTimeLimit(limitMillis));
      case HostEffect.ResumeWorkload resume ->
          sendToGuest(resume.id(), resume.incarnation(), new ProcessCommand.Resume());
      case HostEffect.StopWorkload stop ->
          sendToGuest(
              stop.id(),
              stop.incarnation(),
              new ProcessCommand.Stop(stop.graceMillis(), stop.reason()));
      case HostEffect.KillWorkload kill ->
          sendToGuest(kill.id(), kill.incarnation(), new ProcessCommand.Kill(kill.reason()));
      case HostEffect.SetLease lease ->
          sendToGuest(
              lease.id(),
              lease.incarnation(),
              new ProcessCommand.SetLease(lease.deadlineBootMillis()));
      case HostEffect.ConfirmLease(var id, var incarnation, var leaseId) ->
          sendToGuest(id, incarnation, new ProcessCommand.ConfirmLease(leaseId));
      case HostEffect.SignalWorkload signal ->
          sendToGuest(
              signal.id(),
              signal.incarnation(),
              new ProcessCommand.Signal(signal.signal(), signal.target(), signal.step()));
      case HostEffect.FetchImage fetch ->
          receiver.fetch(fetch).thenAccept(guestDependencies.hostInputs());
      case HostEffect.SpoolPut put -> deferredSpool.put(put.guest(), monotonicMillis());
      case HostEffect.SpoolDrop drop -> {
        deferredSpool.drop(drop.id(), drop.incarnation());
        sendToGuest(drop.id(), drop.incarnation(), new ProcessCommand.Forget());
      }
      case HostEffect.RememberBooks(var books) ->
          booksWrites.put(books.home(), dependencies.stateStore().saveBooks(books));
      case HostEffect.MigrationFinished result -> migrations.onFinished(result);
      case HostEffect.GuestsChanged ignored -> notifyWatchersSoon();
    }
  }

  private ProcessCommand.Pause toPauseCommand(HostEffect.PauseWorkload pause) {
    Guest guest = machine.guest(pause.id(), pause.incarnation());
    boolean isMoving = guest != null && guest.move() != null;
    return isMoving
        ? new ProcessCommand.Pause(/* forMigration= */ true, guest.move().node())
        : new ProcessCommand.Pause(
            /* forMigration= */ false,
            /* target= */ null,
            guest != null && guest.isPausingForHome());
  }

  private boolean hasLeft(Key key) {
    Guest guest = machine.guest(key.id(), key.incarnation());
    return guest != null && guest.phase() == Guest.Phase.LEFT;
  }

  private void sendToGuest(ProcessId id, int incarnation, ProcessCommand command) {
    ActorRef<ProcessCommand> actor = guestActors.get(new Key(id, incarnation));
    if (actor != null) {
      actor.tell(command);
    } else {
      lanes.onCommand(id, incarnation, command);
    }
  }

  private void startGuest(HostEffect.StartWorkload start) {
    Key key = new Key(start.id(), start.incarnation());
    ActorRef<ProcessCommand> actor =
        spawnGuestActor(key, GuestProcess.create(guestDependencies, start));
    Runnable preparation =
        stagedRestores.preparationOf(
            machine.guest(start.id(), start.incarnation()), start, actor::tell);
    afterBooksWrite(start, preparation);
  }

  private void afterBooksWrite(HostEffect.StartWorkload start, Runnable action) {
    booksWrites
        .getOrDefault(start.id().home(), CompletableFuture.completedFuture(null))
        .whenComplete((_, _) -> action.run());
  }

  private void stopIdleHelpers() {
    lanes.closeIdle();
    workloadFactory.close();
  }

  private final class LaneHost implements Lanes.Host {
    private final ActorRef<Command> self = context.getSelf();

    @Override
    public void execute(Runnable action) {
      self.tell(new Continuation(action));
    }

    @Override
    public void prepare(HostEffect.StartWorkload task, Consumer<ProcessCommand.Ready> onReady) {
      afterBooksWrite(task, () -> workloadFactory.prepare(task, onReady));
    }

    @Override
    public void handle(HostInput input) {
      ProcessHost.this.handle(input);
    }

    @Override
    public void adopt(
        HostHandoverState.GuestState state,
        ProcessCommand.Ready ready,
        List<ProcessCommand> commands) {
      HostEffect.StartWorkload start = HostEffect.StartWorkload.of(state.guest());
      commands.forEach(
          spawnGuestActor(
                  new Key(start.id(), start.incarnation()),
                  GuestProcess.createAdopted(guestDependencies, start, state, ready, () -> {}))
              ::tell);
    }
  }

  private ActorRef<ProcessCommand> spawnGuestActor(Key key, Behavior<ProcessCommand> behavior) {
    ActorRef<ProcessCommand> actor =
        context.spawnAnonymous(behavior, DispatcherSelector.sameAsParent());
    context.watchWith(actor, new GuestActorStopped(key, actor));
    guestActors.put(key, actor);
    return actor;
  }

  private void reportSoon(NodeName home, long slackMillis) {
    long nowMillis = monotonicMillis();
    long pauseEndMillis =
        reportedAtMillis.getOrDefault(home, 0L) + dependencies.settings().reportPause().toMillis();
    long delayMillis = Math.max(pauseEndMillis - nowMillis, batchingDelayMillis(slackMillis));
    batchTimers.request(new ReportNow(home), delayMillis, nowMillis);
  }

  private void notifyWatchersSoon() {
    long delayMillis =
        Math.max(
            dependencies.settings().reportPause().toMillis(),
            batchingDelayMillis(machine.capacitySlackMillis()));
    batchTimers.request(new NotifyWatchers(), delayMillis, monotonicMillis());
  }

  private long batchingDelayMillis(long slackMillis) {
    // With lanes, the rounds of messages cost more than the starts.
    long factor = lanes.isBusy() ? 2 : 1;
    return Math.min(slackMillis, factor * dependencies.settings().reportPauseBusy().toMillis());
  }

  private void report(NodeName home) {
    reportedAtMillis.put(home, monotonicMillis());
    handle(new HostInput.ReportDue(home));
  }

  private static long monotonicMillis() {
    return System.nanoTime() / 1_000_000;
  }

  private void tick() {
    dependencies.keeper().heartbeat();
    if (ticks++ % TICKS_PER_USAGE == 0) {
      dependencies.keeper().requestUsage();
      resources.updateSharedCpuWeight(
          machine.allGuests().stream().filter(Guest::bodyThere).count());
    }
    if (ticks % TICKS_PER_SWEEP == 0) {
      workloadFactory.releaseExposedBlobs();
    }
    resources.checkDiskSpace();
    handle(new HostInput.Tick());
    lanes.tick();
    outboxes.retain((id, incarnation) -> machine.guest(id, incarnation) != null);
    stagedRestores.retainExpected(machine);
    receiver.retainExpected(id -> offers.isPending(id) || machine.hasIncomingMigration(id));
    for (Guest guest : deferredSpool.takeDue(monotonicMillis())) {
      spool(guest);
    }
    completeShutdownIfIdle();
  }

  /** Spools a finished guest. This is rare, since a reachable home records the exit first. */
  private CompletableFuture<Void> spool(Guest guest) {
    List<Output> output =
        outboxes.find(guest.id(), guest.incarnation()).map(Outbox::unackedOutput).orElse(List.of());
    return dependencies.stateStore().spool(guest, output);
  }

  private CompletableFuture<Void> spoolAll() {
    return CompletableFuture.allOf(
        deferredSpool.takeDue(Long.MAX_VALUE).stream()
            .map(this::spool)
            .toArray(CompletableFuture[]::new));
  }

  private void cancel(CancelGuests request) {
    List<ProcessId> ids =
        machine.allGuests().stream()
            .map(Guest::id)
            .distinct()
            .filter(request::selects)
            .filter(machine::canCancel)
            .toList();
    ids.forEach(id -> handle(new HostInput.Cancel(id, request.user())));
    request.replyTo().tell(new Cancelled(dependencies.transport().self().node(), ids, spoolAll()));
  }

  private void notifyWatchers() {
    batchTimers.onReceived(new NotifyWatchers());
    Guests view = resources.view(machine);
    watchers.forEach(watcher -> watcher.tell(view));
    completeShutdownIfIdle();
  }

  private BlobReferences blobsInUse() {
    return GuestViews.blobsInUse(machine, dependencies.stateStore().blobs());
  }

  private void shutDown(Capacity capacity, ActorRef<Integer> replyTo) {
    shutdownReplyTo = replyTo;
    mode = HostInput.Mode.BLOCKED;
    handle(new HostInput.CapacityChanged(capacity, mode));
    handle(new HostInput.EvictAll(InterruptionReasons.HOST_SHUTDOWN));
    completeShutdownIfIdle();
  }

  /** Confirms a shutdown once nothing is running and all unacknowledged state is on disk. */
  private void completeShutdownIfIdle() {
    if (shutdownReplyTo == null) {
      return;
    }
    if (machine.allGuests().stream()
        .anyMatch(guest -> guest.bodyThere() || guest.phase().usesCapacity())) {
      return;
    }
    spoolAll();
    ActorRef<Integer> replyTo = shutdownReplyTo;
    int guestCount = machine.allGuests().size();
    stopIdleHelpers();
    dependencies.stateStore().flush().whenComplete((_, _) -> replyTo.tell(guestCount));
    shutdownReplyTo = null;
  }
}
