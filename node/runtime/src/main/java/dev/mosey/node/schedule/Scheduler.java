package dev.mosey.node.schedule;

import dev.mosey.node.cluster.StatusQueries;
import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.owner.PowerEvent;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.schedule.LoadSnapshot;
import dev.mosey.policy.schedule.PlacementLoop;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.WireMessage;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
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
 * <p>{@link PlacementLoop} does the first two. In each balancing round, the policy's decisions go
 * to the host, up to the concurrency limit. Drain, expel and manual migration use the same path.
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
   * @param pendingTasks the total number of pending tasks
   * @param unresponsiveHosts the unresponsive hosts, whose offers are no longer valid
   */
  public record QueueChanged(
      List<QueueHead> heads, long pendingTasks, Set<NodeName> unresponsiveHosts)
      implements Command {}

  /** Reports the tasks on this node. */
  public record GuestsChanged(Guests guests) implements Command {}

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
  public record Move(ProcessId id, NodeName target, String reason, ActorRef<MoveOutcome> replyTo)
      implements Command {}

  /** Reports a new measurement of the link to another node. */
  public record LinkMeasured(NodeName target, LinkMeasurement link) implements Command {}

  /**
   * Changes and persists this node's switches. Null leaves a value unchanged.
   *
   * @param mode determines which tasks the node accepts
   * @param reason the administrator's reason, which lasts until the node is reopened
   * @param migrationDisabled true to stop the balancer from migrating any task away
   * @param localMigrationDisabled true to stop the balancer from migrating the local home's tasks
   *     away
   * @param replyTo notified once the change is in effect
   */
  public record SetMode(
      Mode mode,
      String reason,
      Boolean migrationDisabled,
      Boolean localMigrationDisabled,
      ActorRef<ModeSet> replyTo)
      implements Command {}

  /**
   * The reply to {@link SetMode}.
   *
   * @param description the new state in one line
   * @param isHealthy false while the health command keeps the node closed
   * @param saved completes once the new state is durable
   */
  public record ModeSet(String description, boolean isHealthy, CompletableFuture<Void> saved) {}

  /**
   * Migrates all selected tasks that can migrate to other nodes, for {@code expel} and {@code
   * drain}.
   *
   * @param reason the reason for the move ledger
   * @param taskFilter selects the tasks to migrate
   * @param timeout how long to wait for capacity on other nodes; null for the default
   * @param replyTimeout when to reply although migrations continue; null to wait for them
   * @param replyTo notified when no more tasks can be migrated
   */
  public record Evacuate(
      String reason,
      Predicate<ProcessId> taskFilter,
      Duration timeout,
      Duration replyTimeout,
      ActorRef<EvacuationResult> replyTo)
      implements Command {
    /** Uses the default timeout. */
    public Evacuate(
        String reason, Predicate<ProcessId> taskFilter, ActorRef<EvacuationResult> replyTo) {
      this(reason, taskFilter, /* timeout= */ null, /* replyTimeout= */ null, replyTo);
    }
  }

  /** Queries the scheduler's state. The function must be fast and must not retain the view. */
  public record Read<T>(Function<SchedulerView, T> query, ActorRef<T> replyTo) implements Command {}

  /**
   * The result of an evacuation.
   *
   * @param outcomes the outcome of each attempted migration
   * @param remainingTasks the tasks that remain on this node, with the reasons
   */
  public record EvacuationResult(
      List<MoveOutcome> outcomes, SortedMap<ProcessId, Stay> remainingTasks) {
    /** Returns a copy without the node's own tasks, except those that are still leaving. */
    public EvacuationResult guestsOnly(NodeName node) {
      SortedMap<ProcessId, Stay> guests = new TreeMap<>(remainingTasks);
      guests
          .keySet()
          .removeIf(id ->
              id.home().equals(node) && remainingTasks.get(id).reason() != StayReason.NOT_SETTLED);
      return new EvacuationResult(outcomes, guests);
    }
  }

  /** Reports the time since the last user activity, or {@link Long#MAX_VALUE} if none was found. */
  public record IdleTimeSampled(long idleMillis) implements Command {}

  /**
   * Closes the node until {@link PowerResumed}, and saves its tasks.
   *
   * @param done completed when no more tasks can be saved, or after the timeout
   */
  public record PreparePowerDown(PowerEvent event, Duration timeout, CompletableFuture<Void> done)
      implements Command {}

  /** Reports that the machine has woken up, or that its sleep or shutdown was cancelled. */
  public record PowerResumed() implements Command {}

  /** Reports whether the node can delay sleep and shutdown. */
  public record InhibitorChanged(InhibitorStatus status) implements Command {}

  /** Reports a new result of the health command. The problem is empty if the command succeeded. */
  public record HealthChanged(String problem) implements Command {}

  private record PowerTick() implements Command {}

  private record PlacementTimer(PlacementLoop.Timer timer) implements Command {}

  private record ResendOffers() implements Command {}

  private record BalanceTick() implements Command {}

  private record MigrationFinished(MoveOutcome outcome) implements Command {}

  private record TaskOutcomeReceived(ProcessId id, Optional<TaskOutcome> outcome)
      implements Command {}

  private static final Duration POWER_TICK = Duration.ofMillis(100);

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final SchedulerDependencies dependencies;
  private final NodeName self;
  private final ClusterView cluster;
  private final PlacementLoop placement;
  private final OutgoingMigrations migrations;
  private final OverloadFreezer freezer;
  private final Preemptor preemptor;
  private final OwnerActivityGate ownerGate;
  private final List<EvacuationProgress> evacuations = new ArrayList<>();
  private final ActorRef<MoveOutcome> outcomeAdapter;
  private Tunes tunes = Tunes.DEFAULTS;
  private BalancePolicy policy = BalancePolicy.of(tunes);
  private Switches switches;
  private InhibitorStatus inhibitorStatus = InhibitorStatus.NO_LOGIND;
  private boolean isPoweringDown;

  /** Empty while the node is healthy. */
  private String healthProblem;

  /** The current or latest preparation for sleep or shutdown; null before the first. */
  private PowerEvacuation powerEvacuation;

  /** Creates the actor, which starts its rounds immediately. */
  public static Behavior<Command> create(SchedulerDependencies dependencies) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers -> new Scheduler(context, timers, dependencies).running()));
  }

  private Scheduler(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      SchedulerDependencies dependencies) {
    this.context = context;
    this.timers = timers;
    this.dependencies = dependencies;
    context.setLoggerName(Scheduler.class);
    ScheduleSettings settings = dependencies.settings();
    this.self = dependencies.transport().self().node();
    this.placement =
        new PlacementLoop(
            dependencies.transport().self(),
            settings.placement(),
            dependencies.resourceLookup(),
            dependencies.random(),
            new PlacementEnvironment());
    this.cluster = placement.cluster();
    this.freezer = new OverloadFreezer(self, settings.freeze());
    this.preemptor = new Preemptor(self, settings.preemption());
    this.ownerGate = new OwnerActivityGate(self, settings.admission());
    this.migrations =
        new OutgoingMigrations(
            self,
            settings,
            dependencies.ledger(),
            dependencies.costs(),
            dependencies.wallClock().instant());
    this.outcomeAdapter = context.messageAdapter(MoveOutcome.class, MigrationFinished::new);
    this.switches = dependencies.modeFile().read();
    this.healthProblem = settings.health().isEnabled() ? HealthMonitor.NOT_YET_CHECKED : "";
    timers.startTimerWithFixedDelay(new ResendOffers(), settings.placement().invitationInterval());
    startRounds();
    publishMode();
  }

  private void startRounds() {
    timers.startTimerWithFixedDelay(new BalanceTick(), Duration.ofMillis(tunes.millis(Tune.ROUND)));
  }

  private Mode effectiveMode() {
    if (isPoweringDown) {
      return Mode.DRAINING;
    }
    return switches.offersCapacity() && !healthProblem.isEmpty()
        ? Mode.UNHEALTHY
        : ownerGate.effectiveMode(switches.mode());
  }

  private void announce(Mode mode) {
    String separator = switches.reason().isEmpty() || healthProblem.isEmpty() ? "" : "; ";
    dependencies.modeListener().accept(mode, switches.reason() + separator + healthProblem);
  }

  private void publishMode() {
    Mode mode = effectiveMode();
    cluster.setIsolation(switches.isIsolated(), mode != Mode.OPEN && mode.admitsLocalTasks());
    dependencies.host().accept(new ProcessHost.OwnerActivityChanged(!ownerGate.isOpen()));
    dependencies.host().accept(new ProcessHost.ModeChanged(mode));
    announce(mode);
  }

  private Behavior<Command> running() {
    return Behaviors.receive(Command.class)
        .onAnyMessage(this::handle)
        .onSignal(PostStop.class, signal -> release())
        .build();
  }

  private Behavior<Command> release() {
    dependencies.ledger().close();
    dependencies.costs().write();
    dependencies.modeFile().awaitWrite();
    return Behaviors.same();
  }

  private Behavior<Command> handle(Command command) {
    switch (command) {
      case Received message -> onReceived(message.envelope());
      case QueueChanged message ->
          placement.onQueueChanged(
              message.heads(), message.pendingTasks(), message.unresponsiveHosts());
      case GuestsChanged message -> {
        migrations.setGuests(message.guests());
        placement.onGuestsChanged(message.guests());
        preemptor.setGuests(message.guests());
        advanceEvacuations();
      }
      case LoadsChanged message -> cluster.setLoads(message::loads);
      case TunesChanged message -> onTunesChanged(message.tunes());
      case MembersChanged message ->
          placement.onMembersChanged(message.members(), message.unreachable());
      case IdleTimeSampled message -> onIdleTimeSampled(message.idleMillis());
      case PreparePowerDown message -> onPreparePowerDown(message);
      case PowerTick message -> advancePowerEvacuation();
      case PowerResumed message -> {
        timers.cancel(new PowerTick());
        setPoweringDown(false);
      }
      case HealthChanged message -> {
        healthProblem = message.problem();
        publishMode();
        resendOffers();
      }
      case InhibitorChanged message -> inhibitorStatus = message.status();
      case PlacementTimer message -> placement.onTimer(message.timer());
      case ResendOffers message -> resendOffers();
      case BalanceTick message -> runBalanceRound();
      case MigrationFinished message -> onMigrationFinished(message.outcome());
      case TaskOutcomeReceived message ->
          message
              .outcome()
              .ifPresent(
                  outcome -> migrations.auditor().onTaskOutcome(message.id(), outcome, now()));
      case Move message -> onMove(message);
      case LinkMeasured message ->
          migrations.onLinkMeasured(message.target(), message.link(), now());
      case SetMode message -> onSetMode(message);
      case Evacuate message -> {
        Duration timeout =
            message.timeout() == null
                ? dependencies.settings().evacuationTimeout()
                : message.timeout();
        evacuations.add(new EvacuationProgress(message, timeout, now().bootMillis()));
        announce(Mode.DRAINING); // Stop peers from sending tasks here.
        placement.scheduleOffers();
        advanceEvacuations();
      }
      case Read<?> message -> onRead(message);
    }
    return Behaviors.same();
  }

  private void onPreparePowerDown(PreparePowerDown request) {
    powerEvacuation = new PowerEvacuation(self, request, dependencies.clock().millis());
    setPoweringDown(true);
    // By the first tick, the host has reported the tasks that it accepted just before it closed.
    timers.startTimerWithFixedDelay(new PowerTick(), POWER_TICK);
  }

  private void setPoweringDown(boolean poweringDown) {
    isPoweringDown = poweringDown;
    publishMode();
    resendOffers();
  }

  private void advancePowerEvacuation() {
    if (powerEvacuation.advance(
        migrations, cluster, dependencies.host(), this::tryEvict, dependencies.clock().millis())) {
      timers.cancel(new PowerTick());
    }
  }

  private boolean tryEvict(ProcessId id, String reason) {
    List<Departure> departures = planEvacuation(List.of(id), reason).departures();
    departures.forEach(this::startEviction);
    return !departures.isEmpty();
  }

  private ClockReading now() {
    return new ClockReading(dependencies.wallClock().millis(), dependencies.clock().millis());
  }

  private <T> void onRead(Read<T> read) {
    SchedulerView view =
        new SchedulerView(
            switches,
            dependencies.ledger(),
            migrations,
            placement,
            cluster,
            policy,
            self,
            now(),
            inhibitorStatus,
            powerEvacuation == null ? Map.of() : powerEvacuation.unsavedTasks());
    StatusQueries.answer(read.replyTo(), () -> read.query().apply(view));
  }

  private void onReceived(Envelope envelope) {
    if (!placement.onMessage(envelope.from().node(), envelope.message())) {
      context
          .getLog()
          .warn("event=unknown-message message={}", WireMessage.nameOf(envelope.message()));
    }
  }

  private void resendOffers() {
    placement
        .refresh()
        .ifPresent(job -> {
          long seconds = placement.stalledMillis(job) / 1_000;
          context.getLog().warn("event=stands-still id={} seconds={}", job, seconds);
        });
  }

  private void onIdleTimeSampled(long idleMillis) {
    long now = dependencies.clock().millis();
    LoadReport localReport = cluster.localReport(now);
    LocalDateTime localTime =
        LocalDateTime.ofInstant(dependencies.wallClock().instant(), ZoneId.systemDefault());
    double ownerLoad = localReport == null ? 0 : localReport.foreign();
    if (ownerGate.update(new GuestAdmission.Sample(localTime, idleMillis, ownerLoad), now)) {
      publishMode();
      resendOffers();
    }
  }

  private void onTunesChanged(TuneSet tuneSet) {
    tunes = new Tunes(tuneSet);
    migrations.onTunesChanged(tunes, now());
    policy = BalancePolicy.of(tunes);
    cluster.setPartners(tunes.partners());
    startRounds();
    placement.scheduleOffers();
    placement.schedulePlacement();
  }

  private void runBalanceRound() {
    ClockReading now = now();
    policy = policy.observe(cluster.placementStates(now.bootMillis()).values(), now.bootMillis());
    migrations.findTimedOut(now.bootMillis()).forEach(this::onMigrationFinished);
    if (cluster.hasLoads() && evacuations.isEmpty() && !isPoweringDown) {
      migrations
          .balance(cluster, policy, tunes, switches, dependencies.random(), now)
          .forEach(
              departure -> startMigration(departure, /* automatic= */ true, /* requester= */ null));
      boolean limitChanged =
          freezer.runRound(
              cluster, migrations.guestViews(), tunes, now.bootMillis(), dependencies.host());
      if (preemptor.runRound(
              cluster,
              migrations,
              this::planEvacuation,
              this::startEviction,
              dependencies.host(),
              now.bootMillis())
          || limitChanged) {
        placement.scheduleOffers(); // Do not make pending tasks wait for the periodic resend.
      }
    }
    endSlots();
    for (ProcessId id : migrations.auditor().takeTasksToPoll(now.bootMillis())) {
      context.pipeToSelf(
          dependencies.outcomeLookup().apply(id),
          (outcome, failure) ->
              new TaskOutcomeReceived(id, failure == null ? outcome : Optional.empty()));
    }
    ownerGate.evictSuspendedGuests(
        migrations,
        this::planEvacuation,
        dependencies.settings().concurrentMigrationsMax() - migrations.migratingTasks().size(),
        this::startEviction,
        now.bootMillis());
    advanceEvacuations();
  }

  private void endSlots() {
    boolean isOpen = effectiveMode() == Mode.OPEN && evacuations.isEmpty();
    for (ProcessId id : SlotEviction.select(migrations.guestViews(), cluster, isOpen, now())) {
      dependencies.host().accept(new ProcessHost.Freeze(id, FrozenBy.OWNER));
    }
  }

  private BalanceDecision planEvacuation(List<ProcessId> ids, String reason) {
    return migrations.planEvacuation(ids, cluster, policy, tunes, reason, now());
  }

  private void startEviction(Departure departure) {
    startMigration(departure, /* automatic= */ false, /* requester= */ null);
  }

  private void startMigration(
      Departure departure, boolean automatic, ActorRef<MoveOutcome> requester) {
    migrations.onStarted(departure, automatic, requester, cluster, now());
    dependencies
        .host()
        .accept(
            new ProcessHost.MoveOut(
                departure.id(),
                departure.target(),
                departure.reason(),
                departure.gainSeconds(),
                outcomeAdapter));
  }

  private void onMigrationFinished(MoveOutcome outcome) {
    migrations.onFinished(outcome, cluster, tunes, now());
    evacuations.forEach(evacuation -> evacuation.onMigrationFinished(outcome));
    advanceEvacuations();
  }

  private void onMove(Move request) {
    MoveOutcome refusal = migrations.validateRequest(request, cluster);
    if (refusal != null) {
      request.replyTo().tell(refusal);
      return;
    }
    if (request.target() != null) {
      Resources resources = migrations.guest(request.id()).spec().resources();
      startMigration(
          new Departure(
              request.id(), request.target(), resources, request.reason(), 0, 0, Map.of()),
          /* automatic= */ false,
          request.replyTo());
      return;
    }
    BalanceDecision plan = planEvacuation(List.of(request.id()), request.reason());
    if (plan.departures().isEmpty()) {
      request.replyTo().tell(MoveOutcome.refused(request.id(), plan.stays().get(request.id())));
    } else {
      startMigration(plan.departures().getFirst(), /* automatic= */ false, request.replyTo());
    }
  }

  private void onSetMode(SetMode request) {
    switches = switches.with(request);
    CompletableFuture<Void> saved = dependencies.modeFile().write(switches);
    publishMode();
    resendOffers();
    request.replyTo().tell(new ModeSet(self + " is " + switches, healthProblem.isEmpty(), saved));
  }

  /** Advances all evacuations and replies to those that have finished. */
  private void advanceEvacuations() {
    if (evacuations.removeIf(this::advanceEvacuation) && evacuations.isEmpty()) {
      announce(effectiveMode());
      placement.scheduleOffers();
    }
  }

  private boolean advanceEvacuation(EvacuationProgress evacuation) {
    return evacuation.advance(
        migrations,
        ids -> planEvacuation(ids, evacuation.reason),
        dependencies.settings().concurrentMigrationsMax() - migrations.migratingTasks().size(),
        now().bootMillis(),
        this::startEviction);
  }

  private final class PlacementEnvironment implements PlacementLoop.Environment {
    @Override
    public ClockReading now() {
      return Scheduler.this.now();
    }

    @Override
    public BalancePolicy policy() {
      return policy;
    }

    @Override
    public int admissionLimit() {
      return effectiveMode().admitsLocalTasks() && evacuations.isEmpty()
          ? freezer.admissionLimit()
          : 0;
    }

    @Override
    public boolean admits(NodeName home) {
      return ownerGate.admits(home) && preemptor.admits(cluster, home);
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      dependencies.transport().send(recipient, message);
    }

    @Override
    public void tellHome(BooksCommand command) {
      dependencies.home().accept(command);
    }

    @Override
    public void reserve(RoomWish reservation) {
      dependencies.host().accept(new ProcessHost.ReserveCapacity(reservation));
    }

    @Override
    public void publishNextJob(NextJob nextJob) {
      dependencies.nextJobListener().accept(nextJob);
    }

    @Override
    public void schedule(PlacementLoop.Timer timer, long delayMillis) {
      if (delayMillis > 0) {
        timers.startSingleTimer(new PlacementTimer(timer), Duration.ofMillis(delayMillis));
      } else {
        context.getSelf().tell(new PlacementTimer(timer));
      }
    }
  }
}
