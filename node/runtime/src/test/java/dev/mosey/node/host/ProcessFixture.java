package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperSettings;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.stream.FileBlobs;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.host.HostEffect.StartBody;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.WireMessage;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;

/** Runs one task under the real keeper, with a stub home that only accepts output. */
final class ProcessFixture implements AutoCloseable {
  static final HostId SELF = new HostId(NodeName.of("beta"), 1);
  static final NodeName HOME = NodeName.of("alpha");
  static final ProcessId ID = ProcessId.parse("alpha.17");

  final FileBlobs blobs;
  final Path directory;
  final Keeper keeper;
  final ActorTestKit kit = ActorTestKit.create();
  final LinkedBlockingQueue<HostInput> told = new LinkedBlockingQueue<>();
  final Map<Integer, ByteArrayOutputStream> log = new HashMap<>();
  final WorkloadFactory bodies;
  final Attachments attachments = new Attachments(StreamSettings.defaults().attached());

  /** True while the home acknowledges output. */
  volatile boolean home = true;

  /** Buffer space for output that is written while the home is unreachable. */
  final OutputBufferPool room = new OutputBufferPool(64 << 20);

  /** Stands in for /proc/vmstat. */
  final Path counters;

  final AtomicInteger messages = new AtomicInteger();
  private final ProcessHost.Parts parts;
  private final Thread heart;
  private ActorRef<ProcessCommand> process;
  private int incarnation;

  ProcessFixture(Path directory, HostSettings settings) {
    this(directory, settings, Users.ONE);
  }

  ProcessFixture(Path directory, HostSettings settings, Users users) {
    this.directory = directory;
    this.counters = directory.resolve("vmstat");
    this.blobs = new FileBlobs(directory.resolve("blobs"));
    this.keeper = keeper();
    BlobSource nobody =
        (from, blob) ->
            CompletableFuture.failedFuture(new IllegalStateException("nobody has " + blob));
    this.parts =
        new ProcessHost.Parts(
            new HomePost(),
            null,
            keeper,
            blobs,
            nobody,
            attachments,
            null,
            BootClock.system(),
            InstantSource.system(),
            directory.resolve("processes"),
            new Capacity(Resources.of(2, 1000), 4),
            settings,
            GuestsSettings.USUAL,
            SafetyRules.SAFE,
            effect -> {},
            null,
            List::of,
            users,
            JobFiles.LOCAL,
            null,
            null);
    this.bodies = new WorkloadFactory(parts, () -> {});
    this.heart = Thread.ofVirtual().start(this::beat);
  }

  static Keeper keeper() {
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofSeconds(20),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(10));
    // When a keeper exits, all processes with its fence are killed, so each test needs a unique
    // fence.
    return Keepers.start(settings, "host-test-" + UUID.randomUUID(), why -> {});
  }

  private void beat() {
    while (!Thread.currentThread().isInterrupted()) {
      keeper.heartbeat();
      keeper.requestUsage();
      try {
        // sleeps because heartbeats are periodic
        Thread.sleep(500);
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  /** Starts the next attempt of the job's only task. */
  ActorRef<ProcessCommand> start(JobSpec spec, Image image) {
    return start(spec, image, null, Long.MAX_VALUE);
  }

  ActorRef<ProcessCommand> start(JobSpec spec, Image image, String entry, long deadlineBootMillis) {
    StartBody start =
        new StartBody(ID, ++incarnation, spec, image, entry, deadlineBootMillis, Map.of());
    process = kit.spawn(GuestProcess.create(shared(), start));
    bodies.prepare(start, process::tell);
    return process;
  }

  private GuestProcess.Shared shared() {
    return new GuestProcess.Shared(
        parts.post(),
        told::add,
        parts.clock(),
        parts.settings(),
        new OomKillDetector(counters),
        room);
  }

  /** Adopts the first attempt from the state that a previous daemon handed over. */
  void adopt(JobSpec spec, HostHandoverState.Kept kept) {
    StartBody start = new StartBody(ID, 1, spec, null, null, Long.MAX_VALUE, Map.of());
    Guest guest =
        new Guest(
            ID,
            1,
            spec,
            Guest.Phase.RUNNING,
            true,
            Lease.NONE,
            null,
            true,
            null,
            0,
            null,
            null,
            OutputEnds.NONE,
            null,
            false,
            null,
            null,
            null,
            1,
            1,
            0,
            0,
            0,
            null,
            0,
            false,
            null,
            Map.of(),
            0,
            null);
    HostHandoverState.Carried carried =
        new HostHandoverState.Carried(guest, kept, OutputEnds.NONE, List.of(), null);
    process =
        kit.spawn(
            GuestProcess.adopted(shared(), start, carried, bodies.make(start, null), () -> {}));
  }

  /**
   * Waits for the next event of the given type and skips others. Fails if the workload exits, is
   * lost or fails to start first.
   */
  <T extends HostInput> T await(Class<T> type) {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(40);
    try {
      while (true) {
        HostInput next = told.poll(end - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (next == null) {
          throw new AssertionError("no " + type.getSimpleName() + " within 40 s");
        }
        if (type.isInstance(next)) {
          return type.cast(next);
        }
        boolean over =
            next instanceof HostInput.BodyEnded
                || next instanceof HostInput.BodyLost
                || next instanceof HostInput.BodyFailedToStart;
        if (over) {
          throw new AssertionError("before " + type.getSimpleName() + ": " + next);
        }
      }
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  String stdout() {
    return text(1);
  }

  String stderr() {
    return text(2);
  }

  private synchronized String text(int stream) {
    ByteArrayOutputStream bytes = log.get(stream);
    return bytes == null ? "" : bytes.toString(StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    heart.interrupt();
    bodies.close();
    keeper.close();
    kit.shutdownTestKit();
  }

  /** A stub home that appends and acknowledges in-order output while it is reachable. */
  private final class HomePost implements Transport {
    @Override
    public HostId self() {
      return SELF;
    }

    @Override
    public void send(NodeName to, WireMessage message) {
      messages.incrementAndGet();
      if (!home || !(message instanceof Output output)) {
        return;
      }
      process.tell(new ProcessCommand.Taken(take(output)));
    }

    private OutputTaken take(Output output) {
      synchronized (ProcessFixture.this) {
        ByteArrayOutputStream bytes =
            log.computeIfAbsent(output.stream(), each -> new ByteArrayOutputStream());
        if (output.offset() == bytes.size()) {
          bytes.writeBytes(output.bytes());
        }
        return new OutputTaken(
            output.id(), output.incarnation(), output.stream(), bytes.size(), null);
      }
    }
  }
}
