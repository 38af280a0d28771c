package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.host.guest.GuestProcess;
import dev.mosey.node.host.guest.OomKillDetector;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.output.OutputBufferPool;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.load.CpuUsage;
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
import java.util.ArrayList;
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
public final class ProcessFixture implements AutoCloseable {
  public static final HostId SELF = new HostId(NodeName.of("beta"), 1);
  static final NodeName HOME = NodeName.of("alpha");
  public static final ProcessId ID = ProcessId.parse("alpha.17");

  public final FakeBlobStore blobs;
  final Path directory;
  final Keeper keeper;
  final ActorTestKit testKit = ActorTestKit.create();
  public final LinkedBlockingQueue<HostInput> events = new LinkedBlockingQueue<>();
  public final Map<Integer, ByteArrayOutputStream> log = new HashMap<>();
  public final WorkloadFactory workloads;
  final Attachments attachments = new Attachments(StreamSettings.defaults().attached());

  /** True while the home acknowledges output. */
  public volatile boolean isHomeReachable = true;

  /** Buffer space for output that is written while the home is unreachable. */
  final OutputBufferPool bufferPool = new OutputBufferPool(64 << 20);

  /** Stands in for /proc/vmstat. */
  public final Path vmstatFile;

  public final AtomicInteger messageCount = new AtomicInteger();
  private final HostDependencies dependencies;
  private final Thread heartbeatThread;
  private ActorRef<ProcessCommand> process;
  private int incarnation;

  public ProcessFixture(Path directory, HostSettings settings) {
    this(directory, settings, Users.SINGLE_USER);
  }

  public ProcessFixture(Path directory, HostSettings settings, Users users) {
    this.directory = directory;
    this.vmstatFile = directory.resolve("vmstat");
    this.blobs = new FakeBlobStore(directory.resolve("blobs"));
    this.keeper = startKeeper();
    BlobSource failingSource =
        (from, blob) ->
            CompletableFuture.failedFuture(new IllegalStateException("blob not found: " + blob));
    this.dependencies =
        new HostDependencies(
            new MemoryTransfers((_, _) -> null),
            () -> Long.MAX_VALUE,
            /* stepRelay= */ null,
            /* nodeAddresses= */ null,
            _ -> false,
            new StubHomeTransport(),
            null,
            keeper,
            blobs,
            failingSource,
            attachments,
            null,
            BootClock.system(),
            InstantSource.system(),
            directory.resolve("processes"),
            new Capacity(Resources.of(2, 1000), 4),
            settings,
            HostPolicySettings.DEFAULTS,
            SafetyRules.SAFE,
            effect -> {},
            null,
            List::of,
            users,
            JobFiles.LOCAL,
            JobSoftware.HOST,
            null,
            null);
    this.workloads = new WorkloadFactory(dependencies);
    this.heartbeatThread = Thread.ofVirtual().start(this::sendHeartbeats);
  }

  /** Starts a keeper that, like a daemon's, needs no heartbeats. */
  public static Keeper startKeeper() {
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofDays(24),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(10));
    // When a keeper exits, all processes with its fence are killed, so each test needs a unique
    // fence.
    return Keepers.start(settings, "host-test-" + UUID.randomUUID(), reason -> {});
  }

  private void sendHeartbeats() {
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
  public ActorRef<ProcessCommand> start(JobSpec spec, Image image) {
    return start(spec, image, null, Long.MAX_VALUE);
  }

  public ActorRef<ProcessCommand> start(
      JobSpec spec, Image image, String entry, long deadlineBootMillis) {
    StartWorkload start =
        new StartWorkload(ID, ++incarnation, spec, image, entry, deadlineBootMillis, Map.of());
    process = testKit.spawn(GuestProcess.create(sharedDependencies(), start));
    workloads.prepare(start, process::tell);
    return process;
  }

  private GuestProcess.Dependencies sharedDependencies() {
    return new GuestProcess.Dependencies(
        dependencies.transport(),
        events::add,
        dependencies.clock(),
        dependencies.bootClock(),
        dependencies.settings(),
        new OomKillDetector(vmstatFile),
        bufferPool,
        new Outboxes());
  }

  /** Adopts the first attempt from the state that a previous daemon handed over. */
  public void adopt(JobSpec spec, HostHandoverState.WorkloadState workloadState) {
    StartWorkload start = new StartWorkload(ID, 1, spec, null, null, Long.MAX_VALUE, Map.of());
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
            null,
            /* forced= */ false,
            CpuUsage.NONE,
            /* lastSignal= */ null,
            /* restoreFailure= */ null,
            /* writeRate= */ null,
            /* skipped= */ 0);
    HostHandoverState.GuestState guestState =
        new HostHandoverState.GuestState(guest, workloadState, OutputEnds.NONE, List.of(), null);
    process =
        testKit.spawn(
            GuestProcess.createAdopted(
                sharedDependencies(), start, guestState, workloads.create(start, null), () -> {}));
  }

  /**
   * Waits for the next event of the given type and skips others. Fails if the workload exits, is
   * lost or fails to start first.
   */
  public <T extends HostInput> T await(Class<T> type) {
    long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(40);
    List<HostInput> failedPauses = new ArrayList<>();
    try {
      while (true) {
        HostInput event = events.poll(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (event == null) {
          throw new AssertionError("no " + type.getSimpleName() + " within 40 s; " + failedPauses);
        }
        if (type.isInstance(event)) {
          return type.cast(event);
        }
        if (event instanceof HostInput.WorkloadPauseFailed) {
          failedPauses.add(event);
        }
        boolean isTerminal =
            event instanceof HostInput.WorkloadExited
                || event instanceof HostInput.WorkloadLost
                || event instanceof HostInput.WorkloadStartFailed;
        if (isTerminal) {
          throw new AssertionError("before " + type.getSimpleName() + ": " + event);
        }
      }
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  public String stdout() {
    return text(1);
  }

  public String stderr() {
    return text(2);
  }

  private synchronized String text(int stream) {
    ByteArrayOutputStream bytes = log.get(stream);
    return bytes == null ? "" : bytes.toString(StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    heartbeatThread.interrupt();
    workloads.close();
    keeper.close();
    testKit.shutdownTestKit();
  }

  /** A stub home that appends and acknowledges in-order output while it is reachable. */
  private final class StubHomeTransport implements Transport {
    @Override
    public HostId self() {
      return SELF;
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      messageCount.incrementAndGet();
      if (!isHomeReachable || !(message instanceof Output output)) {
        return;
      }
      process.tell(new ProcessCommand.OutputAcked(appendOutput(output)));
    }

    private OutputTaken appendOutput(Output output) {
      synchronized (ProcessFixture.this) {
        ByteArrayOutputStream bytes =
            log.computeIfAbsent(output.stream(), stream -> new ByteArrayOutputStream());
        if (output.offset() == bytes.size()) {
          bytes.writeBytes(output.bytes());
        }
        return new OutputTaken(
            output.id(), output.incarnation(), output.stream(), bytes.size(), null);
      }
    }
  }
}
