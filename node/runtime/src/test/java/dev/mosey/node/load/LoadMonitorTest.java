package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.cluster.RecordStore;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.cluster.WireCodec;
import dev.mosey.node.config.LoadSettings;
import dev.mosey.node.load.LoadMonitor.Command;
import dev.mosey.node.load.LoadMonitor.SetTunesResult;
import dev.mosey.node.testcluster.VirtualTime;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.schedule.LoadSnapshot;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Gossip;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.LoggingTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoadMonitorTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final HostId SELF = new HostId(ALPHA, 1);

  private final ActorTestKit kit =
      ActorTestKit.create(ManualTime.config().withFallback(ConfigFactory.load("application-test")));
  private final VirtualTime time = new VirtualTime(kit.system());
  private final AtomicLong clock = new AtomicLong(1_000_000);
  private final AtomicInteger calibrations = new AtomicInteger();
  private final TestProbe<SentMessage> sentMessages = kit.createTestProbe(SentMessage.class);
  private final TestProbe<LoadSnapshot> loads = kit.createTestProbe(LoadSnapshot.class);
  private final List<Map<String, Double>> usageUpdates = new CopyOnWriteArrayList<>();
  private final TestProbe<TuneSet> tunes = kit.createTestProbe(TuneSet.class);
  private final List<Long> sampleMillis = new CopyOnWriteArrayList<>();
  @TempDir private Path directory;
  private ActorRef<Command> currentMonitor;

  private record SentMessage(NodeName to, WireMessage message) {}

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private final AtomicReference<String> storedRecord = new AtomicReference<>();

  private RecordStore records() {
    return new RecordStore(
        ALPHA,
        name ->
            Optional.ofNullable(storedRecord.get()).filter(_ -> name.equals(RecordStore.FILE_NAME)),
        text -> {
          storedRecord.set(text);
          return CompletableFuture.completedFuture(null);
        });
  }

  private LoadStateFiles stateFiles() {
    return new LoadStateFiles(directory, directory, "ada");
  }

  private ActorRef<Command> start() {
    return start(OptionalDouble.of(1));
  }

  private ActorRef<Command> start(OptionalDouble speed) {
    Transport transport =
        new Transport() {
          @Override
          public HostId self() {
            return SELF;
          }

          @Override
          public void send(NodeName recipient, WireMessage message) {
            sentMessages.ref().tell(new SentMessage(recipient, message));
          }
        };
    MachineProbe machine =
        new MachineProbe() {
          @Override
          public Sample sample() {
            sampleMillis.add(clock.get());
            return new Sample(0, 4, 0, 8_000, 4_000, 0, 0, 0, 0, 0, "m", List.of("io: missing"));
          }

          @Override
          public void close() {}
        };
    LoadSettings settings =
        new LoadSettings(
            Duration.ofSeconds(1),
            Duration.ofMillis(500),
            Duration.ofMillis(125),
            6,
            8,
            128,
            100,
            3,
            0,
            Duration.ofSeconds(5));
    currentMonitor =
        kit.spawn(
            LoadMonitor.create(
                new LoadMonitor.Dependencies(
                    settings,
                    transport,
                    machine,
                    stateFiles(),
                    records(),
                    speed,
                    () -> 1 + calibrations.incrementAndGet(),
                    clock::get,
                    InstantSource.fixed(Instant.ofEpochMilli(5_000_000)),
                    new SplittableRandom(1),
                    loads.ref()::tell,
                    tunes.ref()::tell,
                    (usage, capacity) -> usageUpdates.add(usage),
                    users -> {})));
    return currentMonitor;
  }

  private void advanceTime(long millis) {
    advanceTime(millis, 100);
  }

  private void advanceTime(long millis, long stepMillis) {
    read(currentMonitor, LoadView::localReport);
    for (long elapsedMillis = 0; elapsedMillis < millis; elapsedMillis += stepMillis) {
      clock.addAndGet(stepMillis);
      time.advance(Duration.ofMillis(stepMillis));
      read(currentMonitor, LoadView::localReport);
    }
  }

  private static LoadReport report(NodeName node, long seq, long ageMillis, double load) {
    return report(node, seq, ageMillis, load, "open");
  }

  private static LoadReport report(
      NodeName node, long seq, long ageMillis, double load, String mode) {
    return new LoadReport(
        new HostId(node, 1),
        seq,
        ageMillis,
        load,
        1,
        4,
        8,
        3,
        Resources.NONE,
        8_000,
        4_000,
        0,
        0,
        0,
        mode,
        0,
        0,
        0,
        null,
        0);
  }

  private static LoadMonitor.Received gossip(TuneSet tunes, LoadReport... window) {
    return new LoadMonitor.Received(
        new Envelope(new HostId(BETA, 1), ALPHA, new Gossip(List.of(window), tunes)));
  }

  private <T> T read(ActorRef<Command> monitor, Function<LoadView, T> query) {
    TestProbe<T> probe = kit.createTestProbe();
    monitor.tell(new LoadMonitor.Read<>(query, probe.ref()));
    return probe.receiveMessage();
  }

  private ActorRef<Command> startWithMembers(NodeName... members) {
    ActorRef<Command> monitor = start();
    monitor.tell(new LoadMonitor.MembersChanged(Set.of(members), Set.of()));
    return monitor;
  }

  @Test
  void logsUnknownMessage() {
    ActorRef<Command> monitor = start();
    Envelope unknownMessage =
        new Envelope(new HostId(BETA, 1), ALPHA, new CallAnswer(1, 200, null));
    LoggingTestKit.warn("event=unknown-message message=call-answer/1")
        .expect(
            kit.system(),
            () -> {
              monitor.tell(new LoadMonitor.Received(unknownMessage));
              return monitor;
            });
  }

  @Test
  void gossipsToOnePeerPerRoundWithLocalReportFirst() {
    startWithMembers(ALPHA, BETA, GAMMA);
    Set<NodeName> recipients = new TreeSet<>();
    sentMessages.receiveMessage(); // Triggered by the membership change.
    advanceTime(3_000);
    for (int step = 0; step < 6; step++) {
      SentMessage message = sentMessages.receiveMessage();
      recipients.add(message.to());
      Gossip gossip = (Gossip) message.message();
      assertThat(gossip.window().getFirst().host()).isEqualTo(SELF);
    }
    sentMessages.expectNoMessage();
    assertThat(recipients).containsExactly(BETA, GAMMA);
  }

  @Test
  void addsHoldingTimeToAgeOfForwardedReports() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA, GAMMA);
    sentMessages.receiveMessage();
    monitor.tell(gossip(TuneSet.DEFAULTS, report(GAMMA, 7, 40, 2.5)));
    assertThat((int) read(monitor, view -> view.reports().size())).isEqualTo(2);
    advanceTime(500);
    Gossip gossip = (Gossip) sentMessages.receiveMessage().message();
    assertThat(gossip.window().get(1)).isEqualTo(report(GAMMA, 7, 540, 2.5));
  }

  @Test
  void snapshotContainsOnlyReachableMembers() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA, GAMMA);
    monitor.tell(
        gossip(
            TuneSet.DEFAULTS,
            report(BETA, 1, 0, 1),
            report(GAMMA, 1, 0, 1),
            report(NodeName.of("stranger"), 1, 0, 1),
            report(ALPHA, 99, 0, 9)));
    monitor.tell(new LoadMonitor.MembersChanged(Set.of(ALPHA, BETA, GAMMA), Set.of(GAMMA)));
    LoadSnapshot snapshot = loads.receiveMessage();
    while (snapshot.peers().isEmpty()) {
      snapshot = loads.receiveMessage();
    }
    assertThat(snapshot.peers())
        .extracting(peer -> peer.report().host().node())
        .containsExactly(BETA);
    assertThat(snapshot.exportedReport().host()).isEqualTo(SELF);
    assertThat(snapshot.exportedReport().load()).as("gossip about this node is ignored").isZero();
    monitor.tell(new LoadMonitor.MembersChanged(Set.of(ALPHA), Set.of()));
    assertThat((int) read(monitor, view -> view.reports().size()))
        .as("reports of removed members are dropped")
        .isEqualTo(1);
  }

  @Test
  void localWorkloadsRaiseReportedLoadImmediately() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(8, 4, 0)));
    assertThat(read(monitor, LoadView::localReport).load()).isEqualTo(2.0);
    assertThat((double) read(monitor, LoadView::internalLoad)).isZero();
  }

  @Test
  void notifiesThreePeersWhenIdleWithRateLimit() {
    ActorRef<Command> monitor =
        startWithMembers(ALPHA, BETA, GAMMA, NodeName.of("delta"), NodeName.of("epsilon"));
    sentMessages.receiveMessage(); // Triggered by the membership change.
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(2, 4, 0)));
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(1, 5, 0)));
    sentMessages.expectNoMessage();
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(0, 6, 0)));
    Set<NodeName> recipients = new TreeSet<>();
    for (int i = 0; i < 3; i++) {
      SentMessage message = sentMessages.receiveMessage();
      recipients.add(message.to());
      assertThat(((Gossip) message.message()).window().getFirst().running()).isZero();
    }
    assertThat(recipients).hasSize(3);
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(1, 5, 0)));
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(0, 6, 0)));
    sentMessages.expectNoMessage();
  }

  @Test
  void notifiesThreePeersOfModeChange() {
    startWithMembers(ALPHA, BETA, GAMMA, NodeName.of("delta"), NodeName.of("epsilon"))
        .tell(new LoadMonitor.ModeChanged(Mode.BLOCKED));
    sentMessages.receiveMessage(); // Triggered by the membership change.
    Set<NodeName> recipients = new TreeSet<>();
    for (int i = 0; i < 3; i++) {
      SentMessage message = sentMessages.receiveMessage();
      recipients.add(message.to());
      assertThat(((Gossip) message.message()).window().getFirst().mode()).isEqualTo("blocked");
    }
    assertThat(recipients).hasSize(3);
  }

  @Test
  void busyNodeNotifiesSchedulerWhenPeerUnblocks() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    monitor.tell(gossip(TuneSet.DEFAULTS, report(BETA, 1, 0, 1, "blocked")));
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(1, 4, 0)));
    assertThat((double) read(monitor, LoadView::internalLoad)).isZero();
    advanceTime(200);
    loads.receiveMessage(); // The initial snapshot.
    loads.receiveMessage(); // Triggered by the membership change.
    assertThat(loads.receiveMessage().peers().getFirst().report().mode()).isEqualTo("blocked");
    advanceTime(200);
    loads.expectNoMessage();
    monitor.tell(gossip(TuneSet.DEFAULTS, report(BETA, 2, 0, 1, "open")));
    assertThat(loads.receiveMessage().peers().getFirst().report().mode()).isEqualTo("open");
  }

  private static LoadMonitor.Received gossipFromBeta(long seq, int running) {
    return gossip(TuneSet.DEFAULTS, report(BETA, seq, 0, 1).counting(1, running, Resources.NONE));
  }

  private int receiveBetaRunningCount() {
    return loads.receiveMessage().peers().getFirst().report().running();
  }

  @Test
  void busyNodeNotifiesSchedulerWhenPeerFreesCore() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    monitor.tell(gossipFromBeta(1, 6));
    assertThat((double) read(monitor, LoadView::internalLoad)).isZero();
    advanceTime(200);
    monitor.tell(gossipFromBeta(2, 3));
    loads.receiveMessage(); // The initial snapshot.
    loads.receiveMessage(); // Triggered by the membership change.
    loads.expectNoMessage(); // No task runs on this node.
    monitor.tell(new LoadMonitor.GuestsChanged(GuestSamples.running(1, 4, 0)));
    assertThat(receiveBetaRunningCount()).isEqualTo(3);
    advanceTime(200);
    monitor.tell(gossipFromBeta(3, 2));
    assertThat(receiveBetaRunningCount()).isEqualTo(2);
    monitor.tell(gossipFromBeta(4, 1));
    monitor.tell(gossipFromBeta(5, 0));
    loads.expectNoMessage();
    advanceTime(200);
    assertThat(receiveBetaRunningCount())
        .as("one coalesced update after the rate limit interval")
        .isZero();
    monitor.tell(gossipFromBeta(6, 1));
    loads.expectNoMessage();
  }

  @Test
  void splitsCoresWithColocatedNode() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    assertThat(read(monitor, LoadView::localReport).cores()).isEqualTo(4);
    LoadReport remoteReport = report(BETA, 1, 0, 1);
    LoadReport colocatedReport =
        new LoadReport(
            remoteReport.host(),
            1,
            0,
            1,
            1,
            4,
            8,
            3,
            Resources.NONE,
            8_000,
            4_000,
            0,
            0,
            0,
            "open",
            0,
            0,
            0,
            "m",
            0);
    monitor.tell(gossip(TuneSet.DEFAULTS, colocatedReport));
    advanceTime(1_000);
    assertThat(read(monitor, LoadView::localReport).cores()).isEqualTo(2);
  }

  @Test
  void persistsPublishesAndGossipsChangedTunes() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    sentMessages.receiveMessage();
    tunes.receiveMessage();
    TestProbe<SetTunesResult> replyProbe = kit.createTestProbe();
    monitor.tell(new LoadMonitor.SetTunes(Map.of("differential", "0.5"), "ann", replyProbe.ref()));
    TuneSet tuneSet =
        new TuneSet(
            1, ALPHA, "ann", Map.of("differential", "0.5"), Map.of("differential", 5_000_000L));
    SetTunesResult result = replyProbe.receiveMessage();
    assertThat(result.tunes()).isEqualTo(tuneSet);
    assertThat(result.errors()).isEmpty();
    result.saved().join();
    tunes.expectMessage(tuneSet);
    assertThat(((Gossip) sentMessages.receiveMessage().message()).tunes()).isEqualTo(tuneSet);
    assertThat(records().get().tunes()).isEqualTo(tuneSet);
    kit.stop(monitor);
    start();
    tunes.expectMessage(tuneSet);
  }

  @Test
  void rejectedTunesChangeNothing() {
    ActorRef<Command> monitor = start();
    TestProbe<SetTunesResult> replyProbe = kit.createTestProbe();
    monitor.tell(
        new LoadMonitor.SetTunes(
            Map.of("differential", "0.5", "residency", "soon"), "ann", replyProbe.ref()));
    SetTunesResult response = replyProbe.receiveMessage();
    assertThat(response.errors()).containsOnlyKeys("residency");
    assertThat(response.tunes()).isEqualTo(TuneSet.DEFAULTS);
  }

  @Test
  void adoptsOnlyNewerTunes() {
    ActorRef<Command> monitor = startWithMembers(ALPHA, BETA);
    tunes.receiveMessage();
    TuneSet newerTunes = new TuneSet(4, BETA, Map.of("residency", "9"));
    monitor.tell(gossip(newerTunes));
    tunes.expectMessage(newerTunes);
    monitor.tell(gossip(new TuneSet(3, GAMMA, Map.of("residency", "1"))));
    tunes.expectNoMessage();
    assertThat(read(monitor, LoadView::tuneSet)).isEqualTo(newerTunes);
  }

  @Test
  void calibratesSpeedOnceAndPersistsResult() {
    ActorRef<Command> monitor = start(OptionalDouble.empty());
    assertThat(read(monitor, LoadView::localReport).speed()).isEqualTo(1);
    advanceTime(9_000);
    LoadSnapshot snapshot = loads.receiveMessage();
    while (snapshot.exportedReport().speed() == 1) {
      snapshot = loads.receiveMessage();
    }
    assertThat(snapshot.exportedReport().speed()).isEqualTo(2);
    kit.stop(monitor);
    ActorRef<Command> restartedMonitor = start(OptionalDouble.empty());
    advanceTime(9_000);
    assertThat(read(restartedMonitor, LoadView::localReport).speed()).isEqualTo(2);
    assertThat(calibrations).hasValue(1);
  }

  @Test
  void colocatedNodesShareMeasuredSpeed() {
    assertThat(stateFiles().loadOrMeasureSpeed(() -> 1.25)).isEqualTo(1.25);
    Path otherDirectory = directory.resolve("other");
    assertThat(otherDirectory.toFile().mkdir()).isTrue();
    LoadStateFiles secondNodeFiles = new LoadStateFiles(otherDirectory, directory, "ada");
    assertThat(secondNodeFiles.loadSpeed()).hasValue(1.25);
    assertThat(secondNodeFiles.loadOrMeasureSpeed(calibrations::incrementAndGet)).isEqualTo(1.25);
    assertThat(calibrations).as("the first node's measurement is reused").hasValue(0);
    assertThat(new LoadStateFiles(otherDirectory.resolve("new"), directory, "bob").loadSpeed())
        .isEmpty();
  }

  @Test
  void reportsUnreadableSources() {
    assertThat(read(start(), LoadView::readErrors)).containsExactly("io: missing");
  }

  @Test
  void largestGossipWindowFitsInMessage() {
    List<LoadReport> window = new ArrayList<>();
    for (int i = 0; i < 128; i++) {
      window.add(
          new LoadReport(
              new HostId(NodeName.of("a-rather-long-name-of-a-node-" + i), 1L << 40),
              Long.MAX_VALUE,
              123_456,
              1.234567890123,
              1.23,
              128,
              128,
              128,
              Resources.of(Map.of("cores", 12.345, "memory_mb", 123_456.0, "gpu", 8.0)),
              1 << 20,
              1 << 20,
              12.34,
              12.34,
              12.34,
              "draining",
              1 << 20,
              50,
              1 << 30,
              "0123456789ab",
              1.234567890123));
    }
    Envelope envelope = new Envelope(SELF, BETA, new Gossip(window, TuneSet.DEFAULTS));
    assertThat(WireCodec.encode(envelope)).hasSizeLessThan(64 * 1_024);
  }

  /** The node's other timers fire on multiples of 250 ms, and briefly fill the run queue. */
  @Test
  void samplesDriftRelativeToAlignedTimers() {
    read(start(), LoadView::localReport);
    sampleMillis.clear();
    advanceTime(20_000, 10);
    assertThat(sampleMillis).hasSize(20);
    assertThat(sampleMillis).filteredOn(millis -> millis % 250 == 0).hasSizeLessThan(2);
  }

  @Test
  void survivesFailingQuery() {
    ActorRef<Command> monitor = start();
    monitor.tell(
        new LoadMonitor.Read<>(
            view -> {
              throw new IllegalStateException("a bug");
            },
            kit.system().ignoreRef()));
    assertThat(read(monitor, LoadView::tuneSet)).isEqualTo(TuneSet.DEFAULTS);
  }
}
