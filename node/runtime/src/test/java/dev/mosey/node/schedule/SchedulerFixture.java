package dev.mosey.node.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.LoadSnapshot;
import dev.mosey.node.schedule.Scheduler.Command;
import dev.mosey.node.testcluster.VirtualTime;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.partner.PreemptionPolicy;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;

/** Runs the scheduler of node alpha on a manual clock and records every message that it sends. */
final class SchedulerFixture implements AutoCloseable {
  static final NodeName ALPHA = NodeName.of("alpha");
  static final NodeName BETA = NodeName.of("beta");
  static final NodeName GAMMA = NodeName.of("gamma");
  static final HostId SELF = new HostId(ALPHA, 1);
  static final long WALL = 10_000_000;

  final ActorTestKit kit =
      ActorTestKit.create(ManualTime.config().withFallback(ConfigFactory.load("application-test")));
  private final Queue<BooksCommand> home = new ConcurrentLinkedQueue<>();
  private final Queue<ProcessHost.Command> host = new ConcurrentLinkedQueue<>();
  private final Queue<Mode> modes = new ConcurrentLinkedQueue<>();
  private final Queue<Sent> sent = new ConcurrentLinkedQueue<>();
  private final VirtualTime time = new VirtualTime(kit.system());
  private final AtomicLong clock = new AtomicLong(1_000_000);
  private final Path directory;
  private final FreezeRules freeze;
  private final GuestAdmission.Rules door;
  final Map<ProcessId, TaskOutcome> fates = new ConcurrentHashMap<>();
  final Map<NodeName, Resources> has = new ConcurrentHashMap<>();
  private final Map<NodeName, Integer> waiting = new ConcurrentHashMap<>();
  private int slots = 100;
  private long memoryFreeMb = 4_000;
  private double memoryPressure;
  private long seq;
  ActorRef<Command> scheduler;

  record Sent(NodeName to, WireMessage message) {}

  SchedulerFixture(Path directory) {
    this(directory, FreezeRules.NEVER);
  }

  SchedulerFixture(Path directory, FreezeRules freeze) {
    this(directory, freeze, GuestAdmission.Rules.NONE);
  }

  SchedulerFixture(Path directory, FreezeRules freeze, GuestAdmission.Rules door) {
    this.directory = directory;
    this.freeze = freeze;
    this.door = door;
  }

  private ScheduleSettings settings(int enquiries) {
    return new ScheduleSettings(
        8,
        4,
        Duration.ofSeconds(2),
        Duration.ofMillis(20),
        enquiries,
        Duration.ofMillis(20),
        Duration.ofSeconds(10),
        Duration.ofSeconds(2),
        Duration.ofMillis(1_500),
        8,
        Duration.ofSeconds(5),
        Duration.ofMinutes(5),
        Duration.ofMinutes(10),
        Duration.ofSeconds(10),
        1 << 20,
        100,
        freeze,
        new PreemptionPolicy.Rules(500, 10_000, 60_000, 8),
        door);
  }

  /** Starts the scheduler without load probes, so that tasks are placed immediately. */
  SchedulerFixture start() {
    return start(0);
  }

  /** Starts the scheduler, which probes up to {@code enquiries} nodes before placing tasks. */
  SchedulerFixture start(int enquiries) {
    Transport post =
        new Transport() {
          @Override
          public HostId self() {
            return SELF;
          }

          @Override
          public void send(NodeName to, WireMessage message) {
            sent.add(new Sent(to, message));
          }
        };
    scheduler =
        kit.spawn(
            Scheduler.create(
                new SchedulerDependencies(
                    settings(enquiries),
                    post,
                    new MoveLedger(directory, 1 << 20, 100),
                    new NodeModeFile(directory),
                    new MigrationCostFile(directory),
                    clock::get,
                    wall(),
                    new SplittableRandom(1),
                    home::add,
                    host::add,
                    modes::add,
                    next -> {},
                    id -> CompletableFuture.completedFuture(Optional.ofNullable(fates.get(id))),
                    name -> has.getOrDefault(name, Resources.NONE))));
    return this;
  }

  private InstantSource wall() {
    return () -> Instant.ofEpochMilli(WALL - 1_000_000 + clock.get());
  }

  /** Makes alpha, beta and gamma cluster members, with the given loads in that order. */
  SchedulerFixture members(double... loads) {
    Set<NodeName> members = new TreeSet<>(List.of(ALPHA, BETA, GAMMA));
    scheduler.tell(new Scheduler.MembersChanged(members, Set.of()));
    loads(loads);
    return this;
  }

  void loads(double... loads) {
    loadsAged(0, loads);
  }

  /** Publishes the loads, with the reports of beta and gamma aged by {@code ageMillis}. */
  void loadsAged(long ageMillis, double... loads) {
    LoadReport own = report(ALPHA, loads[0]);
    List<LoadSnapshot.Known> others = new ArrayList<>();
    others.add(new LoadSnapshot.Known(report(BETA, loads[1]).aged(ageMillis), 60_000));
    others.add(new LoadSnapshot.Known(report(GAMMA, loads[2]).aged(ageMillis), 60_000));
    scheduler.tell(
        new Scheduler.LoadsChanged(
            new LoadSnapshot(own, own, others, ClusterUsage.NONE, clock.get())));
  }

  /**
   * Sets a home's pending task count in later load reports. The tasks have waited for one second.
   */
  SchedulerFixture waiting(NodeName home, int tasks) {
    waiting.put(home, tasks);
    return this;
  }

  /** Sets every node's slot count in later load reports. */
  SchedulerFixture slots(int each) {
    slots = each;
    return this;
  }

  /** Sets alpha's free memory (out of 8,000 MiB) and memory pressure in later load reports. */
  SchedulerFixture memory(long freeMb, double pressure) {
    memoryFreeMb = freeMb;
    memoryPressure = pressure;
    return this;
  }

  private LoadReport report(NodeName node, double load) {
    int wait = waiting.getOrDefault(node, 0);
    boolean own = node.equals(ALPHA);
    return new LoadReport(
        new HostId(node, 1),
        ++seq,
        0,
        load,
        1,
        1,
        slots,
        (int) load,
        slots > 0 ? Resources.of(slots, 100_000) : Resources.NONE,
        8_000,
        own ? memoryFreeMb : 4_000,
        0,
        own ? memoryPressure : 0,
        0,
        "open",
        wait,
        wait > 0 ? 50 : 0,
        wait > 0 ? 1_000 : 0,
        null,
        0);
  }

  long wallMillis() {
    return WALL - 1_000_000 + clock.get();
  }

  void invite(NodeName from, long number, long placed, int slots) {
    scheduler.tell(
        new Scheduler.Received(
            new Envelope(
                new HostId(from, 1),
                ALPHA,
                new Invitation(
                    new HostId(from, 1), number, placed, Resources.of(slots, 1_000), slots, 0))));
  }

  /** Delivers a node's reply to a load probe, with its current load and free slots. */
  void answer(NodeName from, long number, double load, int slots) {
    scheduler.tell(
        new Scheduler.Received(
            new Envelope(
                new HostId(from, 1),
                ALPHA,
                new Invitation(
                    new HostId(from, 1),
                    number,
                    0,
                    Resources.of(slots, 1_000),
                    slots,
                    0,
                    report(from, load)))));
  }

  /** Delivers a load probe from the given home. */
  void enquire(NodeName home) {
    scheduler.tell(new Scheduler.Received(new Envelope(new HostId(home, 1), ALPHA, new Enquiry())));
  }

  void guests(ProcessHost.Guests guests) {
    scheduler.tell(new Scheduler.GuestsChanged(guests));
  }

  /** Advances the clock without firing any timer. */
  void leap(long millis) {
    clock.addAndGet(millis);
  }

  void pass(long millis) {
    read(SchedulerView::ownStay);
    for (long passed = 0; passed < millis; passed += 100) {
      clock.addAndGet(100);
      time.pass(Duration.ofMillis(100));
      // Wait until the due timers have been handled before advancing the clock again.
      read(SchedulerView::ownStay);
    }
  }

  /** Drains the commands sent to the home and returns the placements among them. */
  List<Assignment> placed() {
    return home().stream()
        .filter(BooksCommand.Place.class::isInstance)
        .flatMap(place -> ((BooksCommand.Place) place).assignments().stream())
        .toList();
  }

  /** Drains the commands sent to the home. */
  List<BooksCommand> home() {
    settle();
    return drain(home);
  }

  /** Drains the commands sent to the host and returns the migrations among them. */
  List<ProcessHost.MoveOut> moves() {
    settle();
    return drain(host).stream()
        .filter(ProcessHost.MoveOut.class::isInstance)
        .map(ProcessHost.MoveOut.class::cast)
        .toList();
  }

  /** Drains the commands sent to the host and returns the only migration among them. */
  ProcessHost.MoveOut move() {
    List<ProcessHost.MoveOut> moves = moves();
    assertThat(moves).hasSize(1);
    return moves.getFirst();
  }

  /** Drains the commands sent to the host. */
  List<ProcessHost.Command> host() {
    settle();
    return drain(host);
  }

  /** Drains the announced mode changes. */
  List<Mode> modes() {
    settle();
    return drain(modes);
  }

  /** Drains the messages sent to other nodes. */
  List<Sent> sent() {
    settle();
    return drain(sent);
  }

  /**
   * Waits until the scheduler has handled its mailbox, including the messages that it sends to
   * itself.
   */
  private void settle() {
    for (int i = 0; i < 5; i++) {
      read(SchedulerView::ownStay);
    }
  }

  private static <T> List<T> drain(Queue<T> queue) {
    List<T> all = new ArrayList<>();
    for (T next = queue.poll(); next != null; next = queue.poll()) {
      all.add(next);
    }
    return all;
  }

  <T> T read(Function<SchedulerView, T> question) {
    TestProbe<T> probe = kit.createTestProbe();
    scheduler.tell(new Scheduler.Read<>(question, probe.ref()));
    return probe.receiveMessage();
  }

  @Override
  public void close() {
    kit.shutdownTestKit();
  }
}
