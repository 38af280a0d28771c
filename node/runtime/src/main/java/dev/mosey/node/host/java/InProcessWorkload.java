package dev.mosey.node.host.java;

import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.DirectoryCleanup;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.program.Context;
import dev.mosey.program.worker.CheckpointPace;
import dev.mosey.program.worker.ProgramException;
import dev.mosey.program.worker.Stepper;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Runs a Java program from a trusted jar inside the daemon. Without a JVM of its own, the program
 * starts and migrates almost instantly. Its steps run in time slices of a few milliseconds on a
 * small thread pool. A step cannot be interrupted, so the jar is also trusted to return.
 */
public final class InProcessWorkload implements Workload {
  private static final long SLICE_NANOS = 5_000_000;
  private static final int SIGKILL = 9;
  private static final int SIGTERM = 15;

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final Executor stepExecutor;
  private final Consumer<WorkloadEvent> events;
  private final CheckpointPace pace;
  private Stepper<?> stepper;
  private long checkpointAtNanos;
  private long stdoutBytes;
  private long stderrBytes;
  private long cpuNanos;
  private String reportedProgress;
  private String progress;

  private long leaseBootMillis;
  private int outputCredit;
  private int pendingPauseId;
  private SliceState state = SliceState.IDLE;
  private boolean isSuspended;
  private boolean isCheckpointRequested;
  private int pendingSignal;

  public InProcessWorkload(
      WorkloadRequest request,
      WorkloadServices services,
      Executor stepExecutor,
      Consumer<WorkloadEvent> events) {
    this.request = request;
    this.services = services;
    this.stepExecutor = stepExecutor;
    this.events = events;
    this.pace = services.settings().java().pace(request.spec());
    this.outputCredit = services.settings().outputWindowBytes();
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    checkpointAtNanos = System.nanoTime() + pace.intervalNanos();
    schedule();
  }

  private synchronized void schedule() {
    if (state != SliceState.IDLE
        || outputCredit <= 0
        || shouldStaySuspended()
        || request.awaitsRenewal(leaseBootMillis, services.bootMillis().getAsLong())) {
      return;
    }
    state = SliceState.SCHEDULED;
    stepExecutor.execute(this::runSlice);
  }

  /** A suspended program takes no steps, but is still scheduled to be loaded or checkpointed. */
  private boolean shouldStaySuspended() {
    return isSuspended && stepper != null && pendingPauseId == 0;
  }

  /** Runs steps for one time slice, with exclusive access to the program. */
  private void runSlice() {
    long startNanos = System.nanoTime();
    try {
      if (stepper == null) {
        load();
      }
      while (System.nanoTime() - startNanos < SLICE_NANOS && handleRequests()) {
        OptionalInt status = stepper.step();
        if (status.isPresent()) {
          finish(
              WorkloadEvent.Exited.byProgram(Exit.code(status.getAsInt()), cpuMillis(startNanos)));
          return;
        }
      }
      reportProgress();
    } catch (ProgramException e) {
      print(2, "mosey: " + e.getMessage() + "\n");
      finish(WorkloadEvent.Exited.byProgram(Exit.code(e.status()), cpuMillis(startNanos)));
      return;
    } catch (Throwable e) {
      print(2, Stepper.trace(e));
      finish(WorkloadEvent.Exited.byProgram(Exit.code(1), cpuMillis(startNanos)));
      return;
    }
    cpuNanos += System.nanoTime() - startNanos;
    synchronized (this) {
      state = state.afterSlice();
      if (pendingSignal != 0) {
        finish(WorkloadEvent.Exited.byHost(Exit.signal(pendingSignal), cpuNanos / 1_000_000));
      }
    }
    schedule();
  }

  private void load() throws Exception {
    JobSpec spec = request.spec();
    Path jar = services.blobs().path(spec.jar().sha256());
    stepper = Stepper.load(jar, spec.className(), new ProgramContext());
    if (request.image() == null) {
      stepper.start(CommandLine.of(request));
    } else {
      try (InputStream image = services.blobs().open(request.image().blob().sha256())) {
        stepper.resume(new BufferedInputStream(image, 1 << 16));
      }
    }
    events.accept(new WorkloadEvent.Started());
  }

  /** Handles pending requests between two steps, and returns true if another step may run. */
  private boolean handleRequests() {
    int pauseId;
    boolean needsCheckpoint;
    synchronized (this) {
      if (state == SliceState.FINISHED) {
        return false;
      }
      if (pendingSignal != 0) {
        finish(WorkloadEvent.Exited.byHost(Exit.signal(pendingSignal), cpuNanos / 1_000_000));
        return false;
      }
      if (leaseBootMillis != 0 && services.bootMillis().getAsLong() >= leaseBootMillis) {
        if (!request.spec().survivesLeaseExpiry()) {
          finish(WorkloadEvent.Lost.leaseExpired(cpuNanos / 1_000_000));
        }
        return false;
      }
      pauseId = pendingPauseId;
      pendingPauseId = 0;
      boolean isDue = pace.isOn() && System.nanoTime() - checkpointAtNanos >= 0;
      needsCheckpoint = isCheckpointRequested || isDue;
      isCheckpointRequested = false;
      if (pauseId != 0) {
        state = SliceState.PAUSING;
      }
    }
    if (pauseId != 0) {
      writeImage(pauseId);
      return false;
    }
    if (needsCheckpoint) {
      writeImage(0);
    }
    return outputCredit > 0 && !isSuspended;
  }

  private void writeImage(int pauseId) {
    long startNanos = System.nanoTime();
    try {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      stepper.pack(bytes);
      Blob blob = services.blobs().put(bytes.toByteArray());
      StoredImage image = new StoredImage(blob, Stepper.FORMAT, stdoutBytes, stderrBytes);
      events.accept(
          pauseId == 0
              ? new WorkloadEvent.Checkpointed(image, (System.nanoTime() - startNanos) / 1_000_000)
              : new WorkloadEvent.Paused(pauseId, image));
    } catch (ProgramException | IOException | RuntimeException e) {
      synchronized (this) {
        state = state.afterResume();
      }
      if (pauseId != 0) {
        events.accept(new WorkloadEvent.PauseFailed(pauseId, ErrorMessages.of(e)));
      }
    }
    long now = System.nanoTime();
    pace.took(now - startNanos);
    checkpointAtNanos = now + pace.intervalNanos();
  }

  private long cpuMillis(long sliceStartNanos) {
    return (cpuNanos + System.nanoTime() - sliceStartNanos) / 1_000_000;
  }

  private synchronized void finish(WorkloadEvent finalEvent) {
    if (state == SliceState.FINISHED) {
      return;
    }
    state = SliceState.FINISHED;
    if (stepper != null) {
      stepper.close();
    }
    events.accept(finalEvent);
  }

  private void reportProgress() {
    if (progress == null || progress.equals(reportedProgress)) {
      return;
    }
    reportedProgress = progress;
    events.accept(new WorkloadEvent.Progress(progress));
  }

  private void print(int stream, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0) {
      return;
    }
    if (stream == 1) {
      stdoutBytes += bytes.length;
    } else {
      stderrBytes += bytes.length;
    }
    synchronized (this) {
      outputCredit -= bytes.length;
    }
    events.accept(new WorkloadEvent.Output(stream, bytes));
  }

  @Override
  public synchronized void setLease(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    schedule();
  }

  @Override
  public synchronized void signal(int number) {
    // The program has no signal handlers: SIGTERM and SIGKILL terminate it, and others are ignored.
    if (number != SIGTERM && number != SIGKILL) {
      return;
    }
    pendingSignal = number;
    // If a step is running, the exit is reported only after that step returns.
    if (!state.hasSlice() || stepper == null) {
      finish(WorkloadEvent.Exited.byHost(Exit.signal(number), cpuNanos / 1_000_000));
    }
  }

  @Override
  public void terminate() {
    signal(SIGTERM);
  }

  @Override
  public void kill() {
    signal(SIGKILL);
  }

  @Override
  public synchronized void pause(int pauseId) {
    pendingPauseId = pauseId;
    schedule();
  }

  @Override
  public synchronized void setSuspended(boolean suspended) {
    isSuspended = suspended;
    schedule();
  }

  @Override
  public void cancelPause() {
    resume(/* checkpoint= */ null);
  }

  @Override
  public synchronized void resume(StoredImage checkpoint) {
    pendingPauseId = 0;
    state = state.afterResume();
    schedule();
  }

  @Override
  public synchronized void checkpoint() {
    isCheckpointRequested = true;
  }

  @Override
  public synchronized void grantOutput(int bytes) {
    outputCredit += bytes;
    schedule();
  }

  @Override
  public synchronized void discard() {
    state = SliceState.FINISHED;
    services.blockingExecutor().execute(() -> DirectoryCleanup.delete(request.directory()));
  }

  /** The context passed to the program. */
  private final class ProgramContext implements Context {
    @Override
    public void print(String text) {
      InProcessWorkload.this.print(1, text);
    }

    @Override
    public void printError(String text) {
      InProcessWorkload.this.print(2, text);
    }

    @Override
    public void progress(String line) {
      String text = line == null ? "" : line.replaceAll("\\p{Cntrl}", " ");
      progress = text.substring(0, Math.min(text.length(), PROGRESS_CHARACTERS_MAX));
    }

    @Override
    public String id() {
      return request.id().toString();
    }

    @Override
    public OptionalInt task() {
      return request.id().isElement() ? OptionalInt.of(request.id().task()) : OptionalInt.empty();
    }

    @Override
    public String entry() {
      return request.entry();
    }

    @Override
    public String host() {
      return services.node().toString();
    }

    @Override
    public int incarnation() {
      return request.incarnation();
    }

    @Override
    public Resources resources() {
      return request.spec().resources().withoutLabels();
    }
  }
}
