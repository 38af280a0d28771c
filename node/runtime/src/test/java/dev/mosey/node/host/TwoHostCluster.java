package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.host.java.WorkerArchive;
import dev.mosey.node.host.state.HostStateStore;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Runs two hosts and a home in one JVM, connected by a transport that drops, duplicates and delays
 * messages.
 */
final class TwoHostCluster implements AutoCloseable {
  static final HostId BETA = new HostId(NodeName.of("beta"), 1);
  static final HostId GAMMA = new HostId(NodeName.of("gamma"), 1);
  private static final HostId ALPHA = new HostId(NodeName.of("alpha"), 1);

  final ActorTestKit testKit = ActorTestKit.create();
  final Keeper keeper = ProcessFixture.startKeeper();
  final Map<NodeName, FakeBlobStore> blobs = new HashMap<>();
  final Map<NodeName, ActorRef<ProcessHost.Command>> hosts = new HashMap<>();
  final FakeHome home = new FakeHome((to, message) -> sendUnreliably(ALPHA, to, message));
  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();
  private final Random random;
  private final double lossRate;

  /**
   * @param lossRate the fraction of messages to drop; the same fraction is duplicated, and the same
   *     fraction is delayed
   */
  TwoHostCluster(Path directory, long seed, double lossRate, HostSettings settings) {
    this.random = new Random(seed);
    this.lossRate = lossRate;
    WorkerArchive.linkInto(directory);
    for (HostId host : List.of(ALPHA, BETA, GAMMA)) {
      blobs.put(host.node(), new FakeBlobStore(directory.resolve(host.node() + "-blobs")));
    }
    for (HostId host : List.of(BETA, GAMMA)) {
      hosts.put(host.node(), spawnHost(host, directory, settings));
    }
    scheduler.scheduleWithFixedDelay(home::tick, 500, 500, TimeUnit.MILLISECONDS);
  }

  private ActorRef<ProcessHost.Command> spawnHost(
      HostId self, Path directory, HostSettings settings) {
    return testKit.spawn(
        ProcessHost.create(
            new HostDependencies(
                new MemoryTransfers((_, _) -> null),
                () -> Long.MAX_VALUE,
                /* stepRelay= */ null,
                /* nodeAddresses= */ null,
                _ -> false,
                new HostTransport(self),
                null,
                keeper,
                blobs.get(self.node()),
                blobSource(self.node()),
                new Attachments(StreamSettings.defaults().attached()),
                new NoOpStateStore(),
                BootClock.system(),
                InstantSource.system(),
                directory.resolve(self.node() + "-processes"),
                new Capacity(Resources.of(16, 100_000), 16),
                settings,
                HostPolicySettings.DEFAULTS,
                SafetyRules.SAFE,
                effect -> {},
                null,
                List::of,
                Users.SINGLE_USER,
                JobFiles.LOCAL,
                JobSoftware.HOST,
                null,
                null)));
  }

  private BlobSource blobSource(NodeName node) {
    return (from, blob) ->
        CompletableFuture.supplyAsync(() -> {
          try (InputStream bytes = blobs.get(from.getFirst()).open(blob.sha256())) {
            return blobs.get(node).put(bytes);
          } catch (IOException e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private void sendUnreliably(HostId from, NodeName to, WireMessage message) {
    double lossRoll;
    double duplicateRoll;
    int delayMillis;
    synchronized (random) {
      lossRoll = random.nextDouble();
      duplicateRoll = random.nextDouble();
      delayMillis = random.nextInt(30);
    }
    if (lossRoll < lossRate) {
      return;
    }
    deliver(from, to, message, lossRoll < 2 * lossRate ? delayMillis : 0);
    if (duplicateRoll < lossRate) {
      deliver(from, to, message, delayMillis);
    }
  }

  private void deliver(HostId from, NodeName to, WireMessage message, int delayMillis) {
    Runnable delivery =
        () -> {
          Envelope envelope = new Envelope(from, to, message);
          ActorRef<ProcessHost.Command> host = hosts.get(to);
          if (host != null) {
            host.tell(new ProcessHost.Received(envelope));
          } else {
            home.onMessage(envelope);
          }
        };
    if (delayMillis == 0) {
      delivery.run();
    } else if (!scheduler.isShutdown()) {
      scheduler.schedule(delivery, delayMillis, TimeUnit.MILLISECONDS);
    }
  }

  /**
   * Migrates the task to the other host. Returns null on success, or the reason for the failure.
   */
  String migrate(ProcessId id, HostId from) {
    TestProbe<MoveOutcome> probe = testKit.createTestProbe();
    HostId target = from.equals(BETA) ? GAMMA : BETA;
    hosts
        .get(from.node())
        .tell(new ProcessHost.MoveOut(id, target.node(), "test", 0, probe.getRef()));
    MoveOutcome outcome = probe.receiveMessage(Duration.ofSeconds(70));
    probe.stop();
    return outcome.failure();
  }

  Guests queryGuests(HostId host) {
    TestProbe<Guests> probe = testKit.createTestProbe();
    hosts.get(host.node()).tell(new ProcessHost.Watch(probe.getRef()));
    Guests guests = probe.receiveMessage(Duration.ofSeconds(20));
    probe.stop();
    return guests;
  }

  void await(String description, BooleanSupplier condition) {
    long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadlineNanos) {
        throw new AssertionError("timed out after 60 s waiting for: " + description);
      }
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Override
  public void close() {
    scheduler.shutdownNow();
    testKit.shutdownTestKit();
    keeper.close();
    // A program in this JVM finishes its time slice, and may write a checkpoint in it.
    blobs.values().forEach(FakeBlobStore::stopWriting);
  }

  private final class HostTransport implements Transport {
    private final HostId self;

    HostTransport(HostId self) {
      this.self = self;
    }

    @Override
    public HostId self() {
      return self;
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      sendUnreliably(self, recipient, message);
    }
  }

  /** Stores nothing, because these hosts are never restarted. */
  private static final class NoOpStateStore implements HostStateStore {
    @Override
    public Collection<BooksId> books() {
      return List.of();
    }

    @Override
    public CompletableFuture<Void> saveBooks(BooksId books) {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public List<Guest> spooledGuests() {
      return List.of();
    }

    @Override
    public List<Output> output(ProcessId id, int incarnation) {
      return List.of();
    }

    @Override
    public CompletableFuture<Void> spool(Guest guest, List<Output> output) {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public void drop(ProcessId id, int incarnation) {}

    @Override
    public Set<String> blobs() {
      return Set.of();
    }

    @Override
    public CompletableFuture<Void> flush() {
      return CompletableFuture.completedFuture(null);
    }
  }
}
