package dev.mosey.node.host.java;

import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.CpuTime;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.ExitDisposition;
import dev.mosey.node.host.workload.GuestFiles;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.TaskEnvironment;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.program.worker.FromWorker;
import dev.mosey.program.worker.Stepper;
import dev.mosey.program.worker.Task;
import dev.mosey.program.worker.ToWorker;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a Java program in a worker JVM, which it drives over the control channel. */
public final class WorkerWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerWorkload.class);

  /** The request ID of a checkpoint without a pause. The worker's periodic checkpoints use 0. */
  private static final int CHECKPOINT_REQUEST_ID = -1;

  private static final int SIGTERM = 15;
  private static final int SIGKILL = 9;

  private static final long PRESTART_DELAY_SECONDS = 1;

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final WorkerPool pool;
  private final Consumer<WorkloadEvent> events;
  private final Path imageDirectory;
  private final Deque<byte[]> sendQueue = new ArrayDeque<>();
  private final FromWorker.Assembler assembler = new FromWorker.Assembler();
  private KeeperWorkload keeperWorkload;

  private long leaseBootMillis;

  /** True from the start until a worker is acquired, or the task is killed before that. */
  private boolean isPreparing;

  private ExitDisposition disposition = ExitDisposition.REPORT_EXIT;

  /**
   * True while the JVM is frozen for a pause. The program takes no steps then, but could have other
   * threads.
   */
  private boolean isPaused;

  /** True while the task is suspended because the machine's owner is active. */
  private boolean isSuspended;

  public WorkerWorkload(
      WorkloadRequest request,
      WorkloadServices services,
      WorkerPool pool,
      Consumer<WorkloadEvent> events) {
    this.request = request;
    this.services = services;
    this.pool = pool;
    this.events = events;
    this.imageDirectory = request.directory().resolve("images");
  }

  /** Returns the worker profile that the job needs. */
  public static WorkerPool.Profile profileOf(
      JobSpec spec, Map<String, String> jobEnvironment, GuestFiles files) throws IOException {
    Account account = files.users().account(spec.user());
    Path jar = files.exposeBlob(account, spec.jar().sha256());
    Map<String, String> environment = TaskEnvironment.of(spec, jobEnvironment, account);
    environment.replace("PWD", spec.cwd());
    // Leave a quarter of the requested memory for the JVM's non-heap use.
    long memoryMb = (long) spec.resources().memoryMb();
    long heapMb = memoryMb == 0 ? 0 : Math.max(memoryMb * 3 / 4, 16);
    return new WorkerPool.Profile(
        account, Path.of(spec.cwd()), environment, heapMb, jar, spec.className());
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    isPreparing = true;
    services.blockingExecutor().execute(this::prepareAndRun);
  }

  /** Runs without the lock, so that the guest's actor never waits for a disk. */
  private void prepareAndRun() {
    try {
      services.files().createGuestDirectory(request);
      users().callAs(user(), () -> Files.createDirectories(imageDirectory));
      WorkerPool.Profile profile =
          profileOf(request.spec(), request.environment(), services.files());
      run(profile, buildTask(profile.jar()));
    } catch (KeeperException e) {
      events.accept(new WorkloadEvent.Refused(RefusalCode.FULL, e.getMessage()));
    } catch (IOException | RuntimeException e) {
      events.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    }
  }

  private synchronized void run(WorkerPool.Profile profile, Task task) {
    if (!isPreparing) {
      discard(); // The directory may have been created after the first clean-up.
      return;
    }
    isPreparing = false;
    keeperWorkload = pool.acquire(request.id(), profile, leaseBootMillis, new Listener());
    if (leaseBootMillis != 0) {
      request.applyLease(keeperWorkload, leaseBootMillis);
    }
    sendQueue.addFirst(new ToWorker.Run(task).bytes());
    flushSendQueue();
    prestartExecutor().execute(() -> pool.prestart(profile));
  }

  /**
   * Delays the next idle worker after a restore, so that it does not compete with this task for
   * CPU.
   */
  private Executor prestartExecutor() {
    return request.image() == null
        ? services.blockingExecutor()
        : CompletableFuture.delayedExecutor(
            PRESTART_DELAY_SECONDS, TimeUnit.SECONDS, services.blockingExecutor());
  }

  private Users users() {
    return services.files().users();
  }

  private String user() {
    return request.spec().user();
  }

  private Task buildTask(Path jar) throws IOException {
    JobSpec spec = request.spec();
    HostSettings.Java java = services.settings().java();
    Image image = request.image();
    return new Task(
        request.id().toString(),
        request.id().task(),
        request.entry(),
        services.node().toString(),
        request.incarnation(),
        spec.resources().withoutLabels(),
        jar.toString(),
        spec.className(),
        CommandLine.of(request),
        image == null
            ? null
            : services.files().exposeBlob(user(), image.blob().sha256()).toString(),
        imageDirectory.toString(),
        java.intervalMillis(spec),
        java.nodeLossMeanMillis(spec));
  }

  private synchronized void send(ToWorker message) {
    sendQueue.addLast(message.bytes());
    flushSendQueue();
  }

  private synchronized void flushSendQueue() {
    if (keeperWorkload == null) {
      return;
    }
    while (!sendQueue.isEmpty()) {
      byte[] frame = sendQueue.peekFirst();
      int capacity = keeperWorkload.inputCapacity(WorkloadStream.CONTROL);
      if (capacity == 0) {
        return;
      }
      sendQueue.removeFirst();
      if (frame.length > capacity) {
        sendQueue.addFirst(Arrays.copyOfRange(frame, capacity, frame.length));
        frame = Arrays.copyOf(frame, capacity);
      }
      keeperWorkload.write(WorkloadStream.CONTROL, frame);
    }
  }

  @Override
  public synchronized void setLease(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    if (keeperWorkload != null) {
      request.applyLease(keeperWorkload, leaseBootMillis);
    }
  }

  @Override
  public synchronized void signal(int number) {
    if (keeperWorkload != null) {
      keeperWorkload.signal(number, Scope.GROUP);
    }
  }

  @Override
  public synchronized void terminate() {
    if (isPreparing) {
      kill();
    }
    isSuspended = false;
    isPaused = false;
    if (keeperWorkload != null) {
      keeperWorkload.thaw();
    }
    signal(SIGTERM);
  }

  @Override
  public synchronized void kill() {
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    } else if (isPreparing) {
      isPreparing = false;
      events.accept(WorkloadEvent.Exited.byHost(Exit.signal(SIGKILL), 0));
    }
  }

  @Override
  public synchronized void setSuspended(boolean suspended) {
    boolean hasChanged = isSuspended != suspended;
    isSuspended = suspended;
    if (hasChanged) {
      updateFrozenState();
    }
  }

  private void updateFrozenState() {
    if (keeperWorkload != null && isSuspended) {
      keeperWorkload.freeze();
    } else if (keeperWorkload != null && !isPaused) {
      keeperWorkload.thaw();
    }
  }

  @Override
  public synchronized void pause(int pauseId) {
    if (isSuspended && keeperWorkload != null) {
      keeperWorkload.thaw(); // It must run to checkpoint.
    }
    send(new ToWorker.Pack(pauseId, /* pause= */ true));
  }

  @Override
  public void cancelPause() {
    resume(/* checkpoint= */ null);
  }

  @Override
  public synchronized void resume(StoredImage checkpoint) {
    thaw();
    send(new ToWorker.Continue());
    freezeIfSuspended();
  }

  private synchronized void freeze() {
    isPaused = true;
    if (keeperWorkload != null) {
      keeperWorkload.freeze();
    }
  }

  private synchronized void thaw() {
    if (isPaused && keeperWorkload != null) {
      keeperWorkload.thaw();
    }
    isPaused = false;
  }

  @Override
  public void checkpoint() {
    send(new ToWorker.Pack(CHECKPOINT_REQUEST_ID, /* pause= */ false));
  }

  @Override
  public synchronized void grantOutput(int bytes) {
    if (keeperWorkload != null) {
      keeperWorkload.grantOutput(bytes);
    }
  }

  @Override
  public synchronized void discard() {
    isPreparing = false;
    disposition = ExitDisposition.IGNORE;
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    }
    services.blockingExecutor().execute(() -> services.files().delete(request.directory()));
  }

  private void onWorkerMessage(FromWorker message) {
    switch (message) {
      case FromWorker.Ready ignored -> {}
      case FromWorker.Started ignored -> {
        events.accept(new WorkloadEvent.Started());
        freezeIfSuspended();
      }
      case FromWorker.Progress progress ->
          events.accept(new WorkloadEvent.Progress(progress.line()));
      case FromWorker.Packed reply -> {
        if (reply.request() > 0) {
          // The image is already written, so there is no need to wait for the freeze.
          freeze();
        }
        services.blockingExecutor().execute(() -> storeImage(reply));
      }
      case FromWorker.NotPacked failure -> {
        if (failure.request() > 0) {
          events.accept(new WorkloadEvent.PauseFailed(failure.request(), failure.why()));
          freezeIfSuspended();
        }
      }
    }
  }

  private synchronized void freezeIfSuspended() {
    if (isSuspended) {
      updateFrozenState();
    }
  }

  private void storeImage(FromWorker.Packed reply) {
    try {
      byte[] bytes = reply.bytes();
      Blob blob =
          bytes != null
              ? services.blobs().put(bytes)
              : importFile(
                  Path.of(reply.path()), readableBlob -> reportImageReadable(reply, readableBlob));
      StoredImage image = toStoredImage(reply, blob);
      events.accept(
          reply.request() > 0
              ? new WorkloadEvent.Paused(reply.request(), image)
              : new WorkloadEvent.Checkpointed(image, reply.micros() / 1000));
    } catch (IOException | RuntimeException e) {
      if (reply.request() > 0) {
        resume(/* checkpoint= */ null);
        events.accept(new WorkloadEvent.PauseFailed(reply.request(), ErrorMessages.of(e)));
      } else {
        LOG.warn(
            "event=checkpoint-not-kept id={} reason=\"{}\"", request.id(), ErrorMessages.of(e));
      }
    }
  }

  /**
   * Moves an image file into the blob store. The worker chooses the path, so the file is read with
   * its user's permissions.
   */
  private Blob importFile(Path file, Consumer<Blob> onReadable) throws IOException {
    if (users() == Users.SINGLE_USER) {
      return services.blobs().moveIn(file, onReadable);
    }
    try (InputStream image =
        services.files().openAsUser(user(), () -> Files.newInputStream(file))) {
      return services.blobs().put(image, onReadable);
    } finally {
      users().callAs(user(), () -> Files.deleteIfExists(file));
    }
  }

  private void reportImageReadable(FromWorker.Packed reply, Blob blob) {
    if (reply.request() > 0) {
      events.accept(new WorkloadEvent.ImageReadable(reply.request(), toStoredImage(reply, blob)));
    }
  }

  private static StoredImage toStoredImage(FromWorker.Packed reply, Blob blob) {
    return new StoredImage(blob, Stepper.FORMAT, reply.stdout(), reply.stderr());
  }

  private synchronized ExitDisposition detach() {
    keeperWorkload = null;
    return disposition;
  }

  /** Receives keeper events on the keeper's threads. */
  private final class Listener implements WorkloadListener {
    @Override
    public void onStarted(KeeperWorkload workload, long pid) {}

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      events.accept(new WorkloadEvent.Output(stream == WorkloadStream.STDERR ? 2 : 1, bytes));
    }

    @Override
    public void onControl(KeeperWorkload workload, byte[] bytes) {
      try {
        assembler.take(bytes).forEach(WorkerWorkload.this::onWorkerMessage);
        workload.grantControl(bytes.length);
      } catch (IOException e) {
        LOG.warn(
            "event=worker-unintelligible id={} reason=\"{}\"", request.id(), ErrorMessages.of(e));
        workload.kill();
      }
    }

    @Override
    public void onInputConsumed(KeeperWorkload workload, WorkloadStream stream) {
      flushSendQueue();
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      long cpuMillis = CpuTime.toMillis(exit.userMicros() + exit.systemMicros());
      switch (detach()) {
        case REPORT_EXIT ->
            events.accept(
                new WorkloadEvent.Exited(
                    WorkloadEvent.Exited.toExit(exit),
                    cpuMillis,
                    WorkloadEvent.Exited.isUnprompted(exit)));
        case REPORT_LEASE_EXPIRY -> events.accept(WorkloadEvent.Lost.leaseExpired(cpuMillis));
        case IGNORE -> {}
      }
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      detach();
      RefusalCode code =
          failure.reason() == StartFailure.Reason.DIRECTORY
              ? RefusalCode.NO_DIRECTORY
              : failure.isTransient() ? RefusalCode.FULL : RefusalCode.NOT_ABLE;
      events.accept(WorkloadEvent.Refused.of(code, failure));
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      switch (detach()) {
        case REPORT_EXIT -> events.accept(WorkloadEvent.Lost.of(reason, 0));
        case REPORT_LEASE_EXPIRY -> events.accept(WorkloadEvent.Lost.leaseExpired(0));
        case IGNORE -> {}
      }
    }

    @Override
    public void onFrozen(KeeperWorkload workload) {
      synchronized (WorkerWorkload.this) {
        if (!isPaused && !isSuspended) {
          // The thaw covers a resume that came before the freeze completed.
          workload.thaw();
        }
      }
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      synchronized (WorkerWorkload.this) {
        disposition = disposition.afterLeaseExpiry();
      }
    }

    @Override
    public void onUsage(KeeperWorkload workload, WorkloadUsage usage) {
      events.accept(
          new WorkloadEvent.Usage(usage.cpuMicros() / 1000, usage.rssBytes(), usage.processes()));
    }
  }
}
