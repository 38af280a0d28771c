package dev.mosey.node.host.lane;

import dev.mosey.node.host.command.LaneCommand;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Reason;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One lane under the keeper. It reports how each batch has stopped, also if the lane has died, and
 * forwards the keeper's events to the task that takes it over. Thread-safe.
 */
final class LaneProcess implements WorkloadListener {
  private static final Logger LOG = LoggerFactory.getLogger(LaneProcess.class);

  /**
   * How a batch has stopped.
   *
   * @param loss why the lane is gone, or null
   * @param hasFailed true if the host has not asked for that
   */
  record Stop(BatchRecords records, @Nullable Reason loss, boolean hasFailed) {}

  private record PendingBatch(List<WorkloadRequest> tasks, Consumer<Stop> callback) {}

  /** The first task's request, with the lane's directory. */
  final WorkloadRequest request;

  private final WorkloadServices services;
  private final @Nullable MountedFiles files;
  private final ByteArrayOutputStream received = new ByteArrayOutputStream();

  /** The events for a promoted task that has yet to connect. */
  private final List<Consumer<WorkloadListener>> backlog = new ArrayList<>();

  private @Nullable LaneCommand command;
  private @Nullable KeeperWorkload workload;
  private @Nullable PendingBatch batch;
  private @Nullable WorkloadListener successor;
  private long pid;
  private long leaseBootMillis;
  private int serial;
  private boolean isPromoted;
  private boolean isClosed;
  private boolean hasLeaseExpired;

  LaneProcess(WorkloadRequest request, WorkloadServices services, @Nullable MountedFiles files) {
    this.request = request;
    this.services = services;
    this.files = files;
  }

  synchronized boolean isReusable() {
    return !isClosed && !isPromoted;
  }

  /** Runs a batch, and calls back once on any thread. The first batch starts the process. */
  synchronized void run(List<WorkloadRequest> tasks, long lease, Consumer<Stop> callback) {
    batch = new PendingBatch(tasks, callback);
    leaseBootMillis = lease;
    if (isClosed) {
      stop(new Stop(BatchRecords.NONE, /* loss= */ null, /* hasFailed= */ false));
    } else if (++serial == 1) {
      services.blockingExecutor().execute(() -> spawn(lease));
    } else {
      sendBatch();
    }
  }

  private void spawn(long lease) {
    try {
      LaneCommand launcher = new LaneCommand(request, services, files);
      WorkloadSpec spec = launcher.prepare(lease);
      synchronized (this) {
        if (!isClosed) {
          command = launcher;
          workload = services.keeper().spawn(spec, this);
          sendBatch();
          return;
        }
      }
      services.files().delete(request.directory());
    } catch (IOException | RuntimeException e) {
      onGone(ErrorMessages.of(e));
    }
  }

  private void sendBatch() {
    KeeperWorkload process = Objects.requireNonNull(workload);
    request.applyLease(process, leaseBootMillis);
    write(process, Objects.requireNonNull(command).batch(Objects.requireNonNull(batch).tasks()));
  }

  private void write(KeeperWorkload process, byte[] bytes) {
    if (process.inputCapacity(WorkloadStream.CONTROL) >= bytes.length) {
      process.write(WorkloadStream.CONTROL, bytes);
    } else {
      kill();
    }
  }

  /** Sets the deadline on the boot clock; 0 removes the lease. */
  synchronized void setLease(long lease) {
    if (workload != null && lease != leaseBootMillis && !isPromoted) {
      request.applyLease(workload, lease);
    }
    leaseBootMillis = lease;
  }

  /** Asks the lane to start no further task, and to promote the one that is running. */
  synchronized void recall() {
    if (batch != null && workload == null) {
      isClosed = true;
      stop(new Stop(BatchRecords.NONE, /* loss= */ null, /* hasFailed= */ false));
    } else if (batch != null && workload != null) {
      write(workload, LaneCommand.recall());
    }
  }

  /** Kills the lane unless it has been promoted. */
  synchronized void kill() {
    if (workload != null && !isPromoted) {
      isClosed = true;
      workload.kill();
      // The keeper reports the exit only once it has forwarded any output in the pipes.
      workload.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    }
  }

  /** Lets an idle lane remove its files and exit. */
  synchronized void close() {
    isClosed = true;
    if (workload != null) {
      workload.closeStream(WorkloadStream.CONTROL);
    }
  }

  private void stop(Stop stop) {
    PendingBatch stopped = batch;
    batch = null;
    if (stopped != null) {
      stopped.callback().accept(stop);
    }
  }

  synchronized long pid() {
    return pid;
  }

  synchronized long workloadId() {
    return Objects.requireNonNull(workload).id();
  }

  /** Returns the {@link LaneOrigin#connector} of the promoted task. */
  synchronized Function<WorkloadListener, KeeperWorkload> connector() {
    KeeperWorkload process = Objects.requireNonNull(workload);
    // The caller holds a lock that the listener takes under this one.
    return listener -> {
      services.blockingExecutor().execute(() -> connect(listener));
      return process;
    };
  }

  private synchronized void connect(WorkloadListener listener) {
    successor = listener;
    backlog.forEach(event -> event.accept(listener));
    backlog.clear();
  }

  /** Returns false if the event is the lane's own. */
  private synchronized boolean forward(Consumer<WorkloadListener> event) {
    if (successor != null) {
      event.accept(successor);
    } else if (isPromoted) {
      backlog.add(event);
    }
    return isPromoted;
  }

  @Override
  public synchronized void onStarted(KeeperWorkload source, long startedPid) {
    pid = startedPid;
  }

  @Override
  public synchronized void onControl(KeeperWorkload source, byte[] bytes) {
    if (forward(listener -> listener.onControl(source, bytes))) {
      return;
    }
    received.write(bytes, 0, Math.min(bytes.length, BatchRecords.BYTES_MAX - received.size()));
    byte[] all = received.toByteArray();
    BatchRecords records = parse(all);
    BatchRecords.Run promoted = isClosed ? null : records.promoted();
    int restSize = promoted == null ? 0 : all.length - records.size();
    source.grantControl(bytes.length - restSize);
    if (promoted != null) {
      isPromoted = true;
      int capturedBytes = promoted.stdout().length + promoted.stderr().length;
      source.grantOutput(Math.max(0, services.settings().outputWindowBytes() - capturedBytes));
      forward(listener ->
          listener.onControl(source, Arrays.copyOfRange(all, records.size(), all.length)));
    }
    if (promoted != null || records.state() == BatchRecords.State.ENDED) {
      received.reset();
      stop(new Stop(records, /* loss= */ null, /* hasFailed= */ false));
    }
  }

  private BatchRecords parse(byte[] bytes) {
    return batch == null
        ? BatchRecords.NONE
        : BatchRecords.parse(bytes, serial, batch.tasks().size());
  }

  @Override
  public void onOutput(KeeperWorkload source, WorkloadStream stream, byte[] bytes) {
    forward(listener -> listener.onOutput(source, stream, bytes));
  }

  @Override
  public void onInputConsumed(KeeperWorkload source, WorkloadStream stream) {
    forward(listener -> listener.onInputConsumed(source, stream));
  }

  @Override
  public void onFrozen(KeeperWorkload source) {
    forward(listener -> listener.onFrozen(source));
  }

  /** Notices a lane that has died with unread output, whose exit the keeper is holding back. */
  @Override
  public synchronized void onUsage(KeeperWorkload source, WorkloadUsage usage) {
    if (!forward(listener -> listener.onUsage(source, usage))
        && pid != 0
        && ProcessHandle.of(pid).isEmpty()) {
      source.kill();
      source.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    }
  }

  @Override
  public synchronized void onLeaseExpired(KeeperWorkload source) {
    if (!forward(listener -> listener.onLeaseExpired(source))) {
      hasLeaseExpired = true;
      kill();
    }
  }

  @Override
  public void onExited(KeeperWorkload source, WorkloadExit exit) {
    if (!forward(listener -> listener.onExited(source, exit))) {
      onGone("the process that runs the array's tasks has ended");
    }
  }

  @Override
  public void onRefused(KeeperWorkload source, StartFailure failure) {
    onGone(failure.text());
  }

  @Override
  public void onLost(KeeperWorkload source, String reason) {
    if (!forward(listener -> listener.onLost(source, reason))) {
      onGone(reason);
    }
  }

  private synchronized void onGone(String error) {
    boolean hasFailed = !isClosed;
    boolean needsResults = batch != null;
    isClosed = true;
    Reason loss =
        hasLeaseExpired
            ? InterruptionReasons.LEASE_NOT_RENEWED
            : InterruptionReasons.processLost(error);
    if (hasFailed && needsResults) {
      LOG.debug("event=lane-ended job={} reason=\"{}\"", request.id().jobId(), error);
    }
    services
        .blockingExecutor()
        .execute(() -> {
          if (needsResults) {
            stopWith(readResults(), loss, hasFailed);
          }
          services.files().delete(request.directory());
        });
  }

  private synchronized void stopWith(byte[] results, Reason loss, boolean hasFailed) {
    BatchRecords records = parse(received.toByteArray()).orLonger(parse(results));
    stop(new Stop(records, loss, hasFailed));
  }

  /** Returns nothing if the lane has not got as far as its first batch. */
  private byte[] readResults() {
    Path file = request.directory().resolve("results");
    try {
      return services.files().users().callAs(request.spec().user(), () -> readStart(file));
    } catch (IOException _) {
      return new byte[0];
    }
  }

  private static byte[] readStart(Path file) throws IOException {
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      throw new NoSuchFileException(file.toString());
    }
    try (InputStream in = Files.newInputStream(file)) {
      return in.readNBytes(BatchRecords.BYTES_MAX);
    }
  }
}
