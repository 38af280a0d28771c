package dev.mosey.node.load;

import dev.mosey.node.cluster.ExactScheduler;
import dev.mosey.node.cluster.RecordStore;
import dev.mosey.node.cluster.StatusQueries;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.LoadSettings;
import dev.mosey.node.home.Home;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.gossip.UsageTable;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.schedule.GuestLoads;
import dev.mosey.policy.schedule.LoadSnapshot;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Gossip;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.UserLoad;
import dev.mosey.protocol.wire.WireMessage;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The actor that samples this machine, gossips load reports, and maintains the load table and
 * tunes.
 *
 * <p>By default, the monitor takes a sample and publishes the table to the scheduler every second,
 * and sends the freshest reports to one peer every half second. Received reports replace older
 * ones. Changed tunes are merged into the cluster record, passed to the scheduler and gossiped.
 */
public final class LoadMonitor {

  /** A message to the load monitor. */
  public sealed interface Command {}

  /** A gossip message. */
  public record Received(Envelope envelope) implements Command {}

  /** Reports a change in the local workloads without waiting for the next sample. */
  public record GuestsChanged(Guests guests) implements Command {}

  /**
   * Reports the state of the local home's queue.
   *
   * @param pendingTasks the number of pending tasks
   * @param headPriority the priority of the first job, or 0 if the queue is empty
   * @param headSinceMillis when the first job was queued, in epoch milliseconds
   */
  public record QueueChanged(long pendingTasks, int headPriority, long headSinceMillis)
      implements Command {
    /** Summarizes the home's queue. */
    public static QueueChanged of(Home.Queue queue) {
      return queue.heads().isEmpty()
          ? new QueueChanged(queue.waiting(), 0, 0)
          : new QueueChanged(
              queue.waiting(),
              queue.heads().getFirst().priority(),
              queue.heads().getFirst().sinceMillis());
    }
  }

  /** Reports each user's fair-share usage and running and pending work at the local home. */
  public record UsageChanged(Map<String, Double> usageByUser, Map<String, UserLoad> loads)
      implements Command {}

  /** Reports the states of this node's copies of snapshots. */
  public record CopiesChanged(List<CopyStatus> copies) implements Command {}

  /** Reports the job that the local home would start next, or null. */
  public record NextJobChanged(NextJob nextJob) implements Command {}

  /** Sets the mode that this node gossips. */
  public record ModeChanged(Mode mode, String reason) implements Command {
    /** Gives no reason. */
    public ModeChanged(Mode mode) {
      this(mode, "");
    }
  }

  /** Reports the current members and which of them are unreachable. */
  public record MembersChanged(Set<NodeName> members, Set<NodeName> unreachable)
      implements Command {}

  /**
   * Changes tunes for the whole cluster atomically.
   *
   * @param values the new values by name; an empty value restores the default
   * @param user the requesting user, for the move ledger
   * @param replyTo receives the effective tunes and any validation errors
   */
  public record SetTunes(Map<String, String> values, String user, ActorRef<SetTunesResult> replyTo)
      implements Command {}

  /**
   * Sets and persists this node's CPU speed. The reply is sent once the speed is in effect, and
   * completes once it is durable.
   */
  public record SetSpeed(double speed, ActorRef<CompletableFuture<Void>> replyTo)
      implements Command {}

  /** Queries the monitor's state. The function must be fast and must not retain the view. */
  public record Read<T>(Function<LoadView, T> query, ActorRef<T> replyTo) implements Command {}

  /**
   * The result of a request to change tunes.
   *
   * @param tunes the tunes now in effect
   * @param errors a one-line error per invalid tune; if not empty, nothing was changed
   * @param saved completes once the tunes are durable on this node
   */
  public record SetTunesResult(
      TuneSet tunes, Map<String, String> errors, CompletableFuture<Void> saved) {}

  private record TunesChanged() implements Command {}

  private record Sample() implements Command {}

  private record GossipTick() implements Command {}

  private record Refresh() implements Command {}

  private record Calibrate() implements Command {}

  private record Calibrated(double speed) implements Command {}

  /**
   * The dependencies of the load monitor.
   *
   * @param machine the probe to sample; closed when the actor stops
   * @param stateFiles the state that persists across restarts
   * @param records holds the tunes
   * @param configuredSpeed the configured CPU speed; if empty, the speed is measured once
   * @param calibration measures the speed; called at most once, on a dedicated thread
   * @param clock the monotonic clock, for report ages
   * @param wallClock the wall clock, for times shown to users
   * @param random selects gossip recipients
   * @param loadListener receives the load table after each significant change
   * @param tunesListener receives the effective tunes at startup and on every change
   * @param usageListener receives the users' usage at all other homes when it changes
   * @param activityListener receives the users with unfinished jobs at each home
   */
  public record Dependencies(
      LoadSettings settings,
      Transport transport,
      MachineProbe machine,
      LoadStateFiles stateFiles,
      RecordStore records,
      OptionalDouble configuredSpeed,
      DoubleSupplier calibration,
      BootClock clock,
      InstantSource wallClock,
      RandomGenerator random,
      Consumer<LoadSnapshot> loadListener,
      Consumer<TuneSet> tunesListener,
      BiConsumer<Map<String, Double>, Map<String, UserLoad>> usageListener,
      Consumer<Map<NodeName, Set<String>>> activityListener) {}

  /** The speed that is assumed until calibration completes. */
  private static final double STANDARD_SPEED = 1;

  /** Other nodes on the same machine are not counted if their reports are older than this. */
  private static final long SIBLING_AGE_MAX_MILLIS = 15_000;

  /**
   * The number of peers that receive an urgent update immediately, in addition to regular gossip.
   */
  private static final int URGENT_FANOUT = 3;

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final Dependencies dependencies;
  private final NodeName self;
  private final GossipPolicy gossipPolicy;
  private final LoadTable table;
  private final LocalLoad localLoad;
  private final UsageTable usageTable;
  private Tunes tunes;
  private Set<NodeName> members;
  private Set<NodeName> unreachable = Set.of();
  private List<GuestView> guests = List.of();
  private boolean isQueueKnown;
  private NodeName lastRecipient;
  private long lastGossipMillis;
  private long lastRefreshMillis;
  private long lastIdleGossipMillis;
  private long gossipSent;
  private long gossipReceived;
  private long reportsMerged;
  private long sampleCount;

  /** Creates the actor, which starts sampling and gossiping immediately. */
  public static Behavior<Command> create(Dependencies dependencies) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers -> new LoadMonitor(context, timers, dependencies).running()));
  }

  private boolean isSpeedOverridden;

  private LoadMonitor(
      ActorContext<Command> context, TimerScheduler<Command> timers, Dependencies dependencies) {
    this.context = context;
    this.timers = timers;
    this.dependencies = dependencies;
    context.setLoggerName(LoadMonitor.class);
    LoadSettings settings = dependencies.settings();
    this.self = dependencies.transport().self().node();
    this.members = Set.of(self);
    this.gossipPolicy =
        new GossipPolicy(settings.averageAgeSteps(), settings.windowMin(), settings.windowMax());
    this.table = new LoadTable(settings.tableCapacity(), settings.urgentRepeats());
    this.usageTable = new UsageTable(dependencies.transport().self());
    ActorRef<Command> selfRef = context.getSelf();
    dependencies
        .records()
        .subscribe((before, after) -> {
          if (!before.tunes().equals(after.tunes())) {
            selfRef.tell(new TunesChanged());
          }
        });
    this.tunes = new Tunes(dependencies.records().get().tunes());
    OptionalDouble speed =
        dependencies.configuredSpeed().isPresent()
            ? dependencies.configuredSpeed()
            : dependencies.stateFiles().loadSpeed();
    this.localLoad =
        new LocalLoad(
            dependencies.transport().self(),
            settings.cores(),
            speed.orElse(STANDARD_SPEED),
            dependencies.machine().sample());
    // An aligned sample would count the threads that the node's other timers have just woken.
    timers.startTimerWithFixedDelay(
        new Sample(), ExactScheduler.unaligned(settings.sampleInterval()));
    timers.startTimerWithFixedDelay(new GossipTick(), settings.gossipInterval());
    if (speed.isEmpty()) {
      timers.startSingleTimer(new Calibrate(), settings.calibrationDelay());
    }
    dependencies.tunesListener().accept(tunes.tuneSet());
    refresh();
  }

  private Behavior<Command> running() {
    return Behaviors.receive(Command.class)
        .onAnyMessage(this::handle)
        .onSignal(PostStop.class, signal -> release())
        .build();
  }

  private Behavior<Command> release() {
    dependencies.machine().close();
    dependencies.stateFiles().awaitWrites();
    return Behaviors.same();
  }

  private Behavior<Command> handle(Command command) {
    switch (command) {
      case Sample message -> sample();
      case GossipTick message -> gossipStep();
      case Received message -> onReceived(message.envelope());
      case Refresh message -> refresh();
      case TunesChanged message -> adoptTunes();
      case GuestsChanged message -> onGuestsChanged(message.guests());
      case QueueChanged message ->
          localLoad.setQueue(
              message.pendingTasks(), message.headPriority(), message.headSinceMillis());
      case CopiesChanged message -> {
        localLoad.setCopies(CopyStatus.toResources(message.copies()));
        if (!message.copies().isEmpty()
            && message.copies().stream()
                .noneMatch(copy -> copy.state() == CopyStatus.State.COPYING)) {
          refresh();
          gossipUrgently();
        }
      }
      case UsageChanged message -> {
        isQueueKnown = true;
        if (usageTable.updateLocalUsage(message.usageByUser(), message.loads())) {
          reportActivity();
          maybeGossipEarly(); // If this node fails now, peers must not take it for idle.
        }
      }
      case NextJobChanged message -> usageTable.updateLocalNextJob(message.nextJob());
      case ModeChanged message -> {
        localLoad.setMode(message.mode(), message.reason());
        reportActivity(); // The node may be about to stop.
        refresh();
        gossipUrgently(); // Otherwise peers would keep using a closed node or avoiding an open one.
      }
      case MembersChanged message -> onMembersChanged(message);
      case SetTunes message -> onSetTunes(message);
      case Calibrate message -> calibrate();
      case Calibrated message -> {
        context.getLog().info("event=calibrated measured={}", message.speed());
        if (!isSpeedOverridden) {
          dependencies.stateFiles().saveSpeed(message.speed());
          localLoad.setSpeed(message.speed());
          refresh();
        }
      }
      case SetSpeed message -> {
        isSpeedOverridden = true;
        localLoad.setSpeed(message.speed());
        refresh();
        maybeGossipEarly();
        message.replyTo().tell(dependencies.stateFiles().saveSpeed(message.speed()));
      }
      case Read<?> message -> onRead(message);
    }
    return Behaviors.same();
  }

  private <T> void onRead(Read<T> read) {
    LoadView view =
        new LoadView(
            self,
            table,
            localLoad,
            tunes,
            gossipPolicy,
            members.size(),
            dependencies.settings().gossipInterval(),
            dependencies.clock().millis(),
            dependencies.wallClock().millis(),
            Map.of(
                "mosey_load_samples_total", (double) sampleCount,
                "mosey_gossip_sent_total", (double) gossipSent,
                "mosey_gossip_received_total", (double) gossipReceived,
                "mosey_gossip_reports_merged_total", (double) reportsMerged),
            usageTable);
    StatusQueries.answer(read.replyTo(), () -> read.query().apply(view));
  }

  private void sample() {
    sampleCount++;
    long now = dependencies.clock().millis();
    MachineProbe.Sample sample = dependencies.machine().sample();
    int siblingCount = 0;
    double siblingDemand = 0;
    for (LoadReport report : table.reports(now)) {
      boolean isSameMachine =
          sample.machineId() != null && sample.machineId().equals(report.machine());
      if (isSameMachine
          && isReachablePeer(report.host().node())
          && report.ageMillis() <= SIBLING_AGE_MAX_MILLIS) {
        siblingCount++;
        siblingDemand +=
            Math.max(
                report.running(),
                (report.load() - report.foreign()) * report.cores() * report.speed());
      }
    }
    localLoad.setSiblings(siblingCount, siblingDemand);
    localLoad.onSample(sample);
    refresh();
    reportActivity();
    usageTable.updateLocalGuests(GuestLoads.of(self, guests));
    if (usageTable.takeChanged()) {
      dependencies.usageListener().accept(usageTable.remoteUsage(), usageTable.remoteLoads());
    }
  }

  private void reportActivity() {
    Map<NodeName, Set<String>> users = usageTable.activeUsersByHome();
    if (!isQueueKnown) {
      users.remove(self);
    }
    dependencies.activityListener().accept(users);
  }

  private boolean isReachablePeer(NodeName name) {
    return !name.equals(self) && members.contains(name) && !unreachable.contains(name);
  }

  private void onGuestsChanged(Guests snapshot) {
    guests = snapshot.guests();
    boolean becameIdle = localLoad.updateGuests(snapshot);
    long now = dependencies.clock().millis();
    table.merge(localLoad.nextReport(dependencies.wallClock().millis()), now);
    refreshSoon();
    // Rate-limited, because a node that runs only short tasks becomes idle constantly.
    if (becameIdle
        && now - lastIdleGossipMillis >= dependencies.settings().gossipInterval().toMillis()) {
      lastIdleGossipMillis = now;
      gossipUrgently();
    } else {
      maybeGossipEarly();
    }
  }

  /** Publishes the load table to the scheduler as soon as the rate limit allows. */
  private void refreshSoon() {
    long delayMillis =
        lastRefreshMillis
            + dependencies.settings().updateIntervalMin().toMillis()
            - dependencies.clock().millis();
    if (delayMillis <= 0) {
      refresh();
    } else if (!timers.isTimerActive(Refresh.class)) {
      timers.startSingleTimer(Refresh.class, new Refresh(), Duration.ofMillis(delayMillis));
    }
  }

  /** Creates a new local report, stores it and publishes the load table to the scheduler. */
  private void refresh() {
    long now = dependencies.clock().millis();
    long wallMillis = dependencies.wallClock().millis();
    LoadReport report = localLoad.nextReport(wallMillis);
    table.merge(report, now);
    lastRefreshMillis = now;
    timers.cancel(Refresh.class);
    List<LoadSnapshot.Peer> peers = new ArrayList<>();
    for (LoadReport peerReport : table.reports(now)) {
      NodeName name = peerReport.host().node();
      if (isReachablePeer(name)) {
        peers.add(new LoadSnapshot.Peer(peerReport, table.knownMillis(name, now)));
      }
    }
    dependencies
        .loadListener()
        .accept(
            new LoadSnapshot(
                report, localLoad.internalReport(wallMillis), peers, usageTable.snapshot(), now));
  }

  private void gossipStep() {
    List<NodeName> livePeers = new ArrayList<>();
    List<NodeName> suspects = new ArrayList<>();
    for (NodeName name : members) {
      if (!name.equals(self)) {
        (unreachable.contains(name) ? suspects : livePeers).add(name);
      }
    }
    NodeName target =
        gossipPolicy.nextRecipient(lastRecipient, livePeers, suspects, dependencies.random());
    if (target != null) {
      lastRecipient = target;
      sendGossip(target);
    }
  }

  private void sendGossip(NodeName target) {
    long now = dependencies.clock().millis();
    lastGossipMillis = now;
    gossipSent++;
    dependencies
        .transport()
        .send(
            target,
            new Gossip(
                gossipPolicy.window(table, self, members.size(), now),
                tunes.tuneSet(),
                usageTable.window(dependencies.random())));
  }

  /** Gossips a change before the next regular step, unless the rate limit forbids it. */
  private void maybeGossipEarly() {
    if (dependencies.clock().millis() - lastGossipMillis
        >= dependencies.settings().updateIntervalMin().toMillis()) {
      gossipStep();
    }
  }

  private void onReceived(Envelope envelope) {
    switch (envelope.message()) {
      case Gossip message -> onGossip(message);
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  private void onGossip(Gossip message) {
    gossipReceived++;
    long now = dependencies.clock().millis();
    boolean hasNewCapacity = false;
    for (LoadReport report : message.window()) {
      NodeName name = report.host().node();
      if (!name.equals(self) && members.contains(name)) {
        LoadReport previous = table.get(name, now);
        if (table.merge(report, now)) {
          reportsMerged++;
          hasNewCapacity |= previous == null || mayFreeCapacity(previous, report);
        }
      }
    }
    message.use().stream()
        .filter(usage -> members.contains(usage.home().node()))
        .forEach(usageTable::merge);
    if (hasNewCapacity && localLoad.hasRunningTasks()) {
      refreshSoon(); // Local tasks may benefit from the freed capacity, so do not wait.
    }
    dependencies.records().mergeTunes(message.tunes());
    adoptTunes();
  }

  /** True if one of the node's cores has become idle or the node's mode has changed. */
  private static boolean mayFreeCapacity(LoadReport previous, LoadReport current) {
    return current.running() < Math.min(previous.running(), current.cores())
        || !current.mode().equals(previous.mode());
  }

  private void onMembersChanged(MembersChanged change) {
    members = new TreeSet<>(change.members());
    members.add(self);
    unreachable = Set.copyOf(change.unreachable());
    table.retain(members::contains);
    usageTable.retain(members::contains);
    refresh();
    gossipStep();
  }

  private void onSetTunes(SetTunes request) {
    adoptTunes();
    Map<String, String> errors = tunes.validate(request.values());
    CompletableFuture<Void> saved = CompletableFuture.completedFuture(null);
    if (errors.isEmpty()) {
      Tunes changed =
          tunes.with(request.values(), self, request.user(), dependencies.wallClock().millis());
      saved = dependencies.records().mergeTunes(changed.tuneSet());
      adoptTunes();
      gossipUrgently();
    }
    request.replyTo().tell(new SetTunesResult(tunes.tuneSet(), errors, saved));
  }

  private void gossipUrgently() {
    List<NodeName> livePeers =
        new ArrayList<>(members.stream().filter(this::isReachablePeer).toList());
    Collections.shuffle(livePeers, dependencies.random());
    livePeers.stream().limit(URGENT_FANOUT).forEach(this::sendGossip);
  }

  private void adoptTunes() {
    Tunes newTunes = new Tunes(dependencies.records().get().tunes());
    if (newTunes.equals(tunes)) {
      return;
    }
    tunes = newTunes;
    dependencies.tunesListener().accept(newTunes.tuneSet());
    context
        .getLog()
        .info(
            "event=tunes version={} by={} values={}",
            newTunes.tuneSet().version(),
            newTunes.tuneSet().by(),
            newTunes.tuneSet().values());
  }

  /** Calibrates on a dedicated thread, because a second of CPU work would block the dispatcher. */
  private void calibrate() {
    ActorRef<Command> selfRef = context.getSelf();
    Thread thread =
        new Thread(
            () ->
                selfRef.tell(
                    new Calibrated(
                        dependencies.stateFiles().loadOrMeasureSpeed(dependencies.calibration()))),
            "calibration");
    thread.setPriority(Thread.MIN_PRIORITY);
    thread.setDaemon(true);
    thread.start();
  }
}
