package dev.mosey.node.load;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.home.Home;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.gossip.UsageTable;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.LoadTable;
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
 * ones. Changed tunes are persisted, passed to the scheduler and propagated by gossip.
 */
public final class LoadMonitor {

  /** A message to the load monitor. */
  public sealed interface Command {}

  /** A gossip message. */
  public record Received(Envelope envelope) implements Command {}

  /** Reports a change in the local workloads without waiting for the next sample. */
  public record GuestsChanged(ProcessHost.Guests guests) implements Command {}

  /**
   * Reports the state of the local home's queue.
   *
   * @param waiting the number of pending tasks
   * @param headPriority the priority of the first job, or 0 if the queue is empty
   * @param headSinceMillis when the first job was queued, in epoch milliseconds
   */
  public record QueueChanged(long waiting, int headPriority, long headSinceMillis)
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
  public record UseChanged(Map<String, Double> users, Map<String, UserLoad> loads)
      implements Command {}

  /** Reports the job that the local home would start next, or null. */
  public record NextChanged(NextJob next) implements Command {}

  /** Sets the mode that this node gossips. */
  public record ModeChanged(Mode mode) implements Command {}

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
  public record SetTunes(Map<String, String> values, String user, ActorRef<TunesAnswer> replyTo)
      implements Command {}

  /** Sets and persists this node's CPU speed. The reply is sent once the speed is in effect. */
  public record SetSpeed(double speed, ActorRef<Double> replyTo) implements Command {}

  /** Queries the monitor's state. The function must be fast and must not retain the view. */
  public record Read<T>(Function<LoadView, T> question, ActorRef<T> replyTo) implements Command {}

  /**
   * The result of a request to change tunes.
   *
   * @param tunes the tunes now in effect
   * @param refused a one-line error per invalid tune; if not empty, nothing was changed
   */
  public record TunesAnswer(TuneSet tunes, Map<String, String> refused) {}

  private record Sample() implements Command {}

  private record Step() implements Command {}

  private record Refresh() implements Command {}

  private record Calibrate() implements Command {}

  private record Calibrated(double speed) implements Command {}

  /**
   * The dependencies of the load monitor.
   *
   * @param machine the probe to sample; closed when the actor stops
   * @param kept the state that persists across restarts
   * @param setSpeed the configured CPU speed; if empty, the speed is measured once
   * @param calibration measures the speed; called at most once, on a dedicated thread
   * @param clock the monotonic clock, for report ages
   * @param wall the wall clock, for times shown to users
   * @param random selects gossip recipients
   * @param loads receives the load table after each significant change
   * @param tunes receives the effective tunes at startup and on every change
   * @param use receives the users' usage at all other homes when it changes
   */
  public record Parts(
      LoadSettings settings,
      Transport post,
      MachineProbe machine,
      LoadStateFiles kept,
      OptionalDouble setSpeed,
      DoubleSupplier calibration,
      BootClock clock,
      InstantSource wall,
      RandomGenerator random,
      Consumer<LoadSnapshot> loads,
      Consumer<TuneSet> tunes,
      BiConsumer<Map<String, Double>, Map<String, UserLoad>> use) {}

  /** The speed that is assumed until calibration completes. */
  private static final double STANDARD_SPEED = 1;

  /** Other nodes on the same machine are not counted if their reports are older than this. */
  private static final long SIBLING_AGE_MAX_MILLIS = 15_000;

  /**
   * The number of peers that receive an urgent update immediately, in addition to regular gossip.
   */
  private static final int TOLD_AT_ONCE = 3;

  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final Parts parts;
  private final NodeName self;
  private final GossipPolicy gossip;
  private final LoadTable table;
  private final LocalLoad own;
  private final UsageTable use;
  private Tunes tunes;
  private Set<NodeName> members;
  private Set<NodeName> unreachable = Set.of();
  private NodeName lastTold;
  private long lastStepMillis;
  private long lastRefreshMillis;
  private long lastEmptiedMillis;
  private long gossipSent;
  private long gossipReceived;
  private long reportsMerged;
  private long samples;

  /** Creates the actor, which starts sampling and gossiping immediately. */
  public static Behavior<Command> create(Parts parts) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(timers -> new LoadMonitor(context, timers, parts).running()));
  }

  private boolean speedSet;

  private LoadMonitor(ActorContext<Command> context, TimerScheduler<Command> timers, Parts parts) {
    this.context = context;
    this.timers = timers;
    this.parts = parts;
    context.setLoggerName(LoadMonitor.class);
    LoadSettings settings = parts.settings();
    this.self = parts.post().self().node();
    this.members = Set.of(self);
    this.gossip =
        new GossipPolicy(settings.averageAgeSteps(), settings.windowMin(), settings.windowMax());
    this.table = new LoadTable(settings.tableCapacity(), settings.urgentRepeats());
    this.use = new UsageTable(parts.post().self());
    this.tunes = new Tunes(parts.kept().tunes());
    OptionalDouble speed = parts.setSpeed().isPresent() ? parts.setSpeed() : parts.kept().speed();
    this.own =
        new LocalLoad(
            parts.post().self(),
            settings.cores(),
            speed.orElse(STANDARD_SPEED),
            parts.machine().sample());
    timers.startTimerWithFixedDelay(new Sample(), settings.sampleInterval());
    timers.startTimerWithFixedDelay(new Step(), settings.gossipInterval());
    if (speed.isEmpty()) {
      timers.startSingleTimer(new Calibrate(), settings.calibrationDelay());
    }
    parts.tunes().accept(tunes.set());
    refresh();
  }

  private Behavior<Command> running() {
    return Behaviors.receive(Command.class)
        .onAnyMessage(this::handle)
        .onSignal(
            PostStop.class,
            stopped -> {
              parts.machine().close();
              return Behaviors.same();
            })
        .build();
  }

  private Behavior<Command> handle(Command command) {
    switch (command) {
      case Sample m -> sample();
      case Step m -> step();
      case Received m -> received(m.envelope());
      case Refresh m -> refresh();
      case GuestsChanged m -> guestsChanged(m.guests());
      case QueueChanged m -> own.queue(m.waiting(), m.headPriority(), m.headSinceMillis());
      case UseChanged m -> use.own(m.users(), m.loads());
      case NextChanged m -> use.own(m.next());
      case ModeChanged m -> {
        own.mode(m.mode());
        refresh();
        tellSome(); // Otherwise peers would keep using a closed node or avoiding an open one.
      }
      case MembersChanged m -> membersChanged(m);
      case SetTunes m -> setTunes(m);
      case Calibrate m -> calibrate();
      case Calibrated m -> {
        context.getLog().info("event=calibrated measured={}", m.speed());
        if (!speedSet) {
          parts.kept().set(m.speed());
          own.speed(m.speed());
          refresh();
        }
      }
      case SetSpeed m -> {
        speedSet = true;
        parts.kept().set(m.speed());
        own.speed(m.speed());
        refresh();
        stepSoon();
        m.replyTo().tell(m.speed());
      }
      case Read<?> m -> answer(m);
    }
    return Behaviors.same();
  }

  private <T> void answer(Read<T> read) {
    LoadView view =
        new LoadView(
            self,
            table,
            own,
            tunes,
            gossip,
            members.size(),
            parts.settings().gossipInterval(),
            parts.clock().millis(),
            parts.wall().millis(),
            Map.of(
                "mosey_load_samples_total", (double) samples,
                "mosey_gossip_sent_total", (double) gossipSent,
                "mosey_gossip_received_total", (double) gossipReceived,
                "mosey_gossip_reports_merged_total", (double) reportsMerged));
    read.replyTo().tell(read.question().apply(view));
  }

  private void sample() {
    samples++;
    long now = parts.clock().millis();
    MachineProbe.Sample sample = parts.machine().sample();
    int siblings = 0;
    int bodies = 0;
    for (LoadReport report : table.all(now)) {
      boolean here = sample.id() != null && sample.id().equals(report.machine());
      if (here && answers(report.host().node()) && report.ageMillis() <= SIBLING_AGE_MAX_MILLIS) {
        siblings++;
        bodies += report.running();
      }
    }
    own.siblings(siblings, bodies);
    own.sampled(sample);
    refresh();
    if (use.takeChanged()) {
      parts.use().accept(use.elsewhere(), use.loadsElsewhere());
    }
  }

  private boolean answers(NodeName name) {
    return !name.equals(self) && members.contains(name) && !unreachable.contains(name);
  }

  private void guestsChanged(ProcessHost.Guests guests) {
    boolean emptied = own.guests(guests);
    long now = parts.clock().millis();
    table.merge(own.report(parts.wall().millis()), now);
    refreshSoon();
    // Rate-limited, because a node that runs only short tasks becomes idle constantly.
    if (emptied && now - lastEmptiedMillis >= parts.settings().gossipInterval().toMillis()) {
      lastEmptiedMillis = now;
      tellSome();
    } else {
      stepSoon();
    }
  }

  /** Publishes the load table to the scheduler as soon as the rate limit allows. */
  private void refreshSoon() {
    long left =
        lastRefreshMillis + parts.settings().newsPause().toMillis() - parts.clock().millis();
    if (left <= 0) {
      refresh();
    } else if (!timers.isTimerActive(Refresh.class)) {
      timers.startSingleTimer(Refresh.class, new Refresh(), Duration.ofMillis(left));
    }
  }

  /** Creates a new local report, stores it and publishes the load table to the scheduler. */
  private void refresh() {
    long now = parts.clock().millis();
    long wall = parts.wall().millis();
    LoadReport report = own.report(wall);
    table.merge(report, now);
    lastRefreshMillis = now;
    timers.cancel(Refresh.class);
    List<LoadSnapshot.Known> others = new ArrayList<>();
    for (LoadReport other : table.all(now)) {
      NodeName name = other.host().node();
      if (answers(name)) {
        others.add(new LoadSnapshot.Known(other, table.knownMillis(name, now)));
      }
    }
    parts.loads().accept(new LoadSnapshot(report, own.belief(wall), others, use.all(), now));
  }

  private void step() {
    List<NodeName> alive = new ArrayList<>();
    List<NodeName> suspects = new ArrayList<>();
    for (NodeName name : members) {
      if (!name.equals(self)) {
        (unreachable.contains(name) ? suspects : alive).add(name);
      }
    }
    NodeName target = gossip.next(lastTold, alive, suspects, parts.random());
    if (target != null) {
      lastTold = target;
      tell(target);
    }
  }

  private void tell(NodeName target) {
    long now = parts.clock().millis();
    lastStepMillis = now;
    gossipSent++;
    parts
        .post()
        .send(
            target,
            new Gossip(
                gossip.window(table, self, members.size(), now),
                tunes.set(),
                use.window(parts.random())));
  }

  /** Gossips a change before the next regular step, unless the rate limit forbids it. */
  private void stepSoon() {
    if (parts.clock().millis() - lastStepMillis >= parts.settings().newsPause().toMillis()) {
      step();
    }
  }

  private void received(Envelope envelope) {
    switch (envelope.message()) {
      case Gossip news -> heard(news);
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  private void heard(Gossip news) {
    gossipReceived++;
    long now = parts.clock().millis();
    boolean room = false;
    for (LoadReport report : news.window()) {
      NodeName name = report.host().node();
      if (!name.equals(self) && members.contains(name)) {
        LoadReport before = table.get(name, now);
        if (table.merge(report, now)) {
          reportsMerged++;
          room |= before == null || makesRoom(before, report);
        }
      }
    }
    news.use().stream().filter(u -> members.contains(u.home().node())).forEach(use::merge);
    if (room && own.runsAny()) {
      refreshSoon(); // Local tasks may benefit from the freed capacity, so do not wait.
    }
    if (news.tunes().beats(tunes.set())) {
      adopt(new Tunes(news.tunes()));
    }
  }

  /** True if one of the node's cores has become idle or the node's mode has changed. */
  private static boolean makesRoom(LoadReport before, LoadReport now) {
    return now.running() < Math.min(before.running(), now.cores())
        || !now.mode().equals(before.mode());
  }

  private void membersChanged(MembersChanged change) {
    members = new TreeSet<>(change.members());
    members.add(self);
    unreachable = Set.copyOf(change.unreachable());
    table.retain(members::contains);
    use.retain(members::contains);
    refresh();
    step();
  }

  private void setTunes(SetTunes wish) {
    Map<String, String> refused = tunes.refusals(wish.values());
    if (refused.isEmpty()) {
      adopt(tunes.with(wish.values(), self, wish.user()));
      tellSome();
    }
    wish.replyTo().tell(new TunesAnswer(tunes.set(), refused));
  }

  private void tellSome() {
    List<NodeName> alive = new ArrayList<>(members.stream().filter(this::answers).toList());
    Collections.shuffle(alive, parts.random());
    alive.stream().limit(TOLD_AT_ONCE).forEach(this::tell);
  }

  private void adopt(Tunes changed) {
    tunes = changed;
    parts.kept().keep(changed.set());
    parts.tunes().accept(changed.set());
    context
        .getLog()
        .info(
            "event=tunes version={} by={} values={}",
            changed.set().version(),
            changed.set().by(),
            changed.set().values());
  }

  /** Calibrates on a dedicated thread, because a second of CPU work would block the dispatcher. */
  private void calibrate() {
    ActorRef<Command> me = context.getSelf();
    Thread thread =
        new Thread(
            () -> me.tell(new Calibrated(parts.kept().machineSpeed(parts.calibration()))),
            "calibration");
    thread.setPriority(Thread.MIN_PRIORITY);
    thread.setDaemon(true);
    thread.start();
  }
}
