package dev.mosey.node.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.schedule.Scheduler.Command;
import dev.mosey.node.testcluster.VirtualTime;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.partner.PreemptionPolicy;
import dev.mosey.policy.schedule.LoadSnapshot;
import dev.mosey.policy.schedule.PlacementSettings;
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
  static final long WALL_START_MILLIS = 10_000_000;

  final ActorTestKit testKit =
      ActorTestKit.create(ManualTime.config().withFallback(ConfigFactory.load("application-test")));
  private final Queue<BooksCommand> homeCommands = new ConcurrentLinkedQueue<>();
  private final Queue<ProcessHost.Command> hostCommands = new ConcurrentLinkedQueue<>();
  private final Queue<Mode> modes = new ConcurrentLinkedQueue<>();
  private final Queue<SentMessage> sentMessages = new ConcurrentLinkedQueue<>();
  private final VirtualTime time = new VirtualTime(testKit.system());
  private final AtomicLong clock = new AtomicLong(1_000_000);
  private final Path directory;
  private final FreezeRules freezeRules;
  private final GuestAdmission.Rules admissionRules;
  final Map<ProcessId, TaskOutcome> taskOutcomes = new ConcurrentHashMap<>();
  final Map<NodeName, Resources> nodeResources = new ConcurrentHashMap<>();
  private final Map<NodeName, Integer> pendingByHome = new ConcurrentHashMap<>();
  private int slots = 100;
  private long memoryFreeMb = 4_000;
  private double memoryPressure;
  private long seq;
  ActorRef<Command> scheduler;

  record SentMessage(NodeName to, WireMessage message) {}

  SchedulerFixture(Path directory) {
    this(directory, FreezeRules.NEVER);
  }

  SchedulerFixture(Path directory, FreezeRules freezeRules) {
    this(directory, freezeRules, GuestAdmission.Rules.NONE);
  }

  SchedulerFixture(Path directory, FreezeRules freezeRules, GuestAdmission.Rules admissionRules) {
    this.directory = directory;
    this.freezeRules = freezeRules;
    this.admissionRules = admissionRules;
  }

  private ScheduleSettings settings(int probesMax) {
    return new ScheduleSettings(
        new PlacementSettings(
            8,
            4,
            Duration.ofSeconds(2),
            Duration.ofMillis(20),
            probesMax,
            Duration.ofMillis(20),
            Duration.ofSeconds(10),
            Duration.ofSeconds(2),
            Duration.ofMillis(1_500),
            Duration.ofMinutes(10)),
        8,
        Duration.ofSeconds(5),
        Duration.ofMinutes(5),
        Duration.ofSeconds(10),
        1 << 20,
        100,
        freezeRules,
        new PreemptionPolicy.Rules(500, 10_000, 60_000, 8),
        admissionRules,
        new ScheduleSettings.Health("", Duration.ofSeconds(30), Duration.ofSeconds(30)));
  }

  /** Starts the scheduler without load probes, so that tasks are placed immediately. */
  SchedulerFixture start() {
    return start(0);
  }

  /** Starts the scheduler, which probes up to {@code probesMax} nodes before placing tasks. */
  SchedulerFixture start(int probesMax) {
    Transport transport =
        new Transport() {
          @Override
          public HostId self() {
            return SELF;
          }

          @Override
          public void send(NodeName recipient, WireMessage message) {
            sentMessages.add(new SentMessage(recipient, message));
          }
        };
    scheduler =
        testKit.spawn(
            Scheduler.create(
                new SchedulerDependencies(
                    settings(probesMax),
                    transport,
                    new MoveLedger(directory, 1 << 20, 100),
                    new NodeModeFile(directory),
                    new MigrationCostFile(directory),
                    clock::get,
                    wallClock(),
                    new SplittableRandom(1),
                    homeCommands::add,
                    hostCommands::add,
                    (mode, _) -> modes.add(mode),
                    next -> {},
                    id ->
                        CompletableFuture.completedFuture(
                            Optional.ofNullable(taskOutcomes.get(id))),
                    name -> nodeResources.getOrDefault(name, Resources.NONE))));
    return this;
  }

  private InstantSource wallClock() {
    return () -> Instant.ofEpochMilli(WALL_START_MILLIS - 1_000_000 + clock.get());
  }

  /** Makes alpha, beta and gamma cluster members, with the given loads in that order. */
  SchedulerFixture withMembers(double... loads) {
    Set<NodeName> members = new TreeSet<>(List.of(ALPHA, BETA, GAMMA));
    scheduler.tell(new Scheduler.MembersChanged(members, Set.of()));
    publishLoads(loads);
    return this;
  }

  void publishLoads(double... loads) {
    publishAgedLoads(0, loads);
  }

  /** Publishes the loads, with the reports of beta and gamma aged by {@code ageMillis}. */
  void publishAgedLoads(long ageMillis, double... loads) {
    LoadReport localReport = report(ALPHA, loads[0]);
    List<LoadSnapshot.Peer> peerReports = new ArrayList<>();
    peerReports.add(new LoadSnapshot.Peer(report(BETA, loads[1]).aged(ageMillis), 60_000));
    peerReports.add(new LoadSnapshot.Peer(report(GAMMA, loads[2]).aged(ageMillis), 60_000));
    scheduler.tell(
        new Scheduler.LoadsChanged(
            new LoadSnapshot(
                localReport, localReport, peerReports, ClusterUsage.NONE, clock.get())));
  }

  /**
   * Sets a home's pending task count in later load reports. The tasks have waited for one second.
   */
  SchedulerFixture withPendingTasks(NodeName home, int tasks) {
    pendingByHome.put(home, tasks);
    return this;
  }

  /** Sets every node's slot count in later load reports. */
  SchedulerFixture withSlots(int slotsPerNode) {
    slots = slotsPerNode;
    return this;
  }

  /** Sets alpha's free memory (out of 8,000 MiB) and memory pressure in later load reports. */
  SchedulerFixture withMemory(long freeMb, double pressure) {
    memoryFreeMb = freeMb;
    memoryPressure = pressure;
    return this;
  }

  private LoadReport report(NodeName node, double load) {
    int pendingCount = pendingByHome.getOrDefault(node, 0);
    boolean isLocal = node.equals(ALPHA);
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
        isLocal ? memoryFreeMb : 4_000,
        0,
        isLocal ? memoryPressure : 0,
        0,
        "open",
        pendingCount,
        pendingCount > 0 ? 50 : 0,
        pendingCount > 0 ? 1_000 : 0,
        null,
        0);
  }

  long wallMillis() {
    return WALL_START_MILLIS - 1_000_000 + clock.get();
  }

  void offerCapacity(NodeName from, long offerSeq, long placedCount, int slots) {
    scheduler.tell(
        new Scheduler.Received(
            new Envelope(
                new HostId(from, 1),
                ALPHA,
                new Invitation(
                    new HostId(from, 1),
                    offerSeq,
                    placedCount,
                    Resources.of(slots, 1_000),
                    slots,
                    0))));
  }

  /** Delivers a node's reply to a load probe, with its current load and free slots. */
  void replyToProbe(NodeName from, long offerSeq, double load, int slots) {
    scheduler.tell(
        new Scheduler.Received(
            new Envelope(
                new HostId(from, 1),
                ALPHA,
                new Invitation(
                    new HostId(from, 1),
                    offerSeq,
                    0,
                    Resources.of(slots, 1_000),
                    slots,
                    0,
                    report(from, load)))));
  }

  /** Delivers a load probe from the given home. */
  void probeFrom(NodeName home) {
    scheduler.tell(new Scheduler.Received(new Envelope(new HostId(home, 1), ALPHA, new Enquiry())));
  }

  void publishGuests(Guests guests) {
    scheduler.tell(new Scheduler.GuestsChanged(guests));
  }

  /** Advances the clock without firing any timer. */
  void jumpClock(long millis) {
    clock.addAndGet(millis);
  }

  void advanceTime(long millis) {
    read(SchedulerView::isLocalMigrationDisabled);
    for (long elapsedMillis = 0; elapsedMillis < millis; elapsedMillis += 100) {
      clock.addAndGet(100);
      time.advance(Duration.ofMillis(100));
      // Wait until the due timers have been handled before advancing the clock again.
      read(SchedulerView::isLocalMigrationDisabled);
    }
  }

  /** Drains the commands sent to the home and returns the placements among them. */
  List<Assignment> drainPlacements() {
    return drainHomeCommands().stream()
        .filter(BooksCommand.Place.class::isInstance)
        .flatMap(command -> ((BooksCommand.Place) command).assignments().stream())
        .toList();
  }

  /** Drains the commands sent to the home. */
  List<BooksCommand> drainHomeCommands() {
    awaitIdle();
    return drain(homeCommands);
  }

  /** Drains the commands sent to the host and returns the migrations among them. */
  List<ProcessHost.MoveOut> drainMoves() {
    awaitIdle();
    return drain(hostCommands).stream()
        .filter(ProcessHost.MoveOut.class::isInstance)
        .map(ProcessHost.MoveOut.class::cast)
        .toList();
  }

  /** Drains the commands sent to the host and returns the only migration among them. */
  ProcessHost.MoveOut drainSingleMove() {
    List<ProcessHost.MoveOut> moves = drainMoves();
    assertThat(moves).hasSize(1);
    return moves.getFirst();
  }

  /** Drains the commands sent to the host. */
  List<ProcessHost.Command> drainHostCommands() {
    awaitIdle();
    return drain(hostCommands);
  }

  /** Drains the announced mode changes. */
  List<Mode> drainModes() {
    awaitIdle();
    return drain(modes);
  }

  /** Drains the messages sent to other nodes. */
  List<SentMessage> drainSentMessages() {
    awaitIdle();
    return drain(sentMessages);
  }

  /**
   * Waits until the scheduler has handled its mailbox, including the messages that it sends to
   * itself.
   */
  private void awaitIdle() {
    for (int i = 0; i < 5; i++) {
      read(SchedulerView::isLocalMigrationDisabled);
    }
  }

  private static <T> List<T> drain(Queue<T> queue) {
    List<T> items = new ArrayList<>();
    for (T next = queue.poll(); next != null; next = queue.poll()) {
      items.add(next);
    }
    return items;
  }

  <T> T read(Function<SchedulerView, T> query) {
    TestProbe<T> probe = testKit.createTestProbe();
    scheduler.tell(new Scheduler.Read<>(query, probe.ref()));
    return probe.receiveMessage();
  }

  @Override
  public void close() {
    testKit.shutdownTestKit();
  }
}
