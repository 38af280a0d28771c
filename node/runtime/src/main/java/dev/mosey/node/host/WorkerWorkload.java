package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.program.worker.FromWorker;
import dev.mosey.program.worker.Stepper;
import dev.mosey.program.worker.Task;
import dev.mosey.program.worker.ToWorker;
import dev.mosey.protocol.job.Blob;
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
final class WorkerWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerWorkload.class);

  /** The request ID of a checkpoint without a pause. The worker's periodic checkpoints use 0. */
  private static final int CHECKPOINT = -1;

  private static final int SIGTERM = 15;

  private static final long ARRIVED_SECONDS = 1;

  private final WorkloadRequest order;
  private final WorkloadServices place;
  private final WorkerPool pool;
  private final Consumer<WorkloadEvent> tell;
  private final Path scratch;
  private final Deque<byte[]> unsent = new ArrayDeque<>();
  private final FromWorker.Assembler frames = new FromWorker.Assembler();
  private KeeperWorkload running;
  private boolean lapsed;
  private boolean discarded;

  /**
   * True while the JVM is frozen for a pause. The program takes no steps then, but could have other
   * threads.
   */
  private boolean stopped;

  /** True while the task is suspended because the machine's owner is active. */
  private boolean rests;

  WorkerWorkload(
      WorkloadRequest order,
      WorkloadServices place,
      WorkerPool pool,
      Consumer<WorkloadEvent> tell) {
    this.order = order;
    this.place = place;
    this.pool = pool;
    this.tell = tell;
    this.scratch = order.directory().resolve("images");
  }

  /** Returns the worker profile that the job needs. */
  static WorkerPool.Kind kind(JobSpec spec, Map<String, String> given, GuestFiles files)
      throws IOException {
    Account account = files.users().account(spec.user());
    Path jar = files.lend(account, spec.jar().sha256());
    Map<String, String> environment = WorkloadSpec.environmentOf(account, given);
    environment.putIfAbsent("PATH", CommandLine.PATH_DEFAULT);
    environment.replace("PWD", spec.cwd());
    // Leave a quarter of the requested memory for the JVM's non-heap use.
    long memoryMb = (long) spec.resources().memoryMb();
    long heapMb = memoryMb == 0 ? 0 : Math.max(memoryMb * 3 / 4, 16);
    return new WorkerPool.Kind(
        account, Path.of(spec.cwd()), environment, heapMb, jar, spec.className());
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    try {
      place.files().make(order);
      users().as(user(), () -> Files.createDirectories(scratch));
      WorkerPool.Kind kind = kind(order.spec(), order.environment(), place.files());
      Task task = task(kind.jar());
      running = pool.take(order.id(), kind, leaseBootMillis, new Listener());
      send(new ToWorker.Run(task));
      warmer().execute(() -> pool.warm(kind));
    } catch (KeeperException e) {
      tell.accept(new WorkloadEvent.Refused(RefusalCode.FULL, e.getMessage()));
    } catch (IOException | IllegalArgumentException e) {
      tell.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    }
  }

  /**
   * Delays the next idle worker after a restore, so that it does not compete with this task for
   * CPU.
   */
  private Executor warmer() {
    return order.image() == null
        ? place.blocking()
        : CompletableFuture.delayedExecutor(ARRIVED_SECONDS, TimeUnit.SECONDS, place.blocking());
  }

  private Users users() {
    return place.files().users();
  }

  private String user() {
    return order.spec().user();
  }

  private Task task(Path jar) throws IOException {
    JobSpec spec = order.spec();
    HostSettings.Java java = place.settings().java();
    Image image = order.image();
    return new Task(
        order.id().toString(),
        order.id().task(),
        order.entry(),
        place.node().toString(),
        order.incarnation(),
        spec.resources().withoutLabels(),
        jar.toString(),
        spec.className(),
        CommandLine.of(order),
        image == null ? null : place.files().lend(user(), image.blob().sha256()).toString(),
        scratch.toString(),
        java.intervalMillis(spec),
        java.lossMillis(spec));
  }

  private synchronized void send(ToWorker message) {
    unsent.addLast(message.bytes());
    sendUnsent();
  }

  private synchronized void sendUnsent() {
    if (running == null) {
      return;
    }
    while (!unsent.isEmpty()) {
      byte[] next = unsent.peekFirst();
      int room = running.room(WorkloadStream.CONTROL);
      if (room == 0) {
        return;
      }
      unsent.removeFirst();
      if (next.length > room) {
        unsent.addFirst(Arrays.copyOfRange(next, room, next.length));
        next = Arrays.copyOf(next, room);
      }
      running.write(WorkloadStream.CONTROL, next);
    }
  }

  @Override
  public synchronized void lease(long leaseBootMillis) {
    if (running == null) {
      return;
    }
    if (leaseBootMillis == 0) {
      running.leaseFree();
    } else {
      running.leaseUntil(leaseBootMillis);
    }
  }

  @Override
  public synchronized void signal(int number) {
    if (running != null) {
      running.signal(number, Scope.GROUP);
    }
  }

  @Override
  public synchronized void terminate() {
    rests = false;
    stopped = false;
    if (running != null) {
      running.thaw();
    }
    signal(SIGTERM);
  }

  @Override
  public synchronized void kill() {
    if (running != null) {
      running.kill();
    }
  }

  @Override
  public synchronized void rest(boolean now) {
    boolean changes = rests != now;
    rests = now;
    if (changes) {
      stand();
    }
  }

  private void stand() {
    if (running != null && rests) {
      running.freeze();
    } else if (running != null && !stopped) {
      running.thaw();
    }
  }

  @Override
  public synchronized void pause(int request) {
    if (rests && running != null) {
      running.thaw(); // It must run to checkpoint.
    }
    send(new ToWorker.Pack(request, true));
  }

  @Override
  public void unpause() {
    resume(null);
  }

  @Override
  public synchronized void resume(Packed from) {
    thaw();
    send(new ToWorker.Continue());
    standIfItRests();
  }

  private synchronized void freeze() {
    stopped = true;
    if (running != null) {
      running.freeze();
    }
  }

  private synchronized void thaw() {
    if (stopped && running != null) {
      running.thaw();
    }
    stopped = false;
  }

  @Override
  public void checkpoint() {
    send(new ToWorker.Pack(CHECKPOINT, false));
  }

  @Override
  public synchronized void grant(int bytes) {
    if (running != null) {
      running.grantOutput(bytes);
    }
  }

  @Override
  public synchronized void discard() {
    discarded = true;
    if (running != null) {
      running.kill();
    }
    place.blocking().execute(() -> place.files().delete(order.directory()));
  }

  private void heard(FromWorker message) {
    switch (message) {
      case FromWorker.Ready ignored -> {}
      case FromWorker.Started ignored -> {
        tell.accept(new WorkloadEvent.Started());
        standIfItRests();
      }
      case FromWorker.Progress progress -> tell.accept(new WorkloadEvent.Progress(progress.line()));
      case FromWorker.Packed packed -> {
        if (packed.request() > 0) {
          freeze();
        } // The image is already written, so there is no need to wait for the freeze.
        place.blocking().execute(() -> keep(packed));
      }
      case FromWorker.NotPacked failed -> {
        if (failed.request() > 0) {
          tell.accept(new WorkloadEvent.NotPaused(failed.request(), failed.why()));
          standIfItRests();
        }
      }
    }
  }

  private synchronized void standIfItRests() {
    if (rests) {
      stand();
    }
  }

  private void keep(FromWorker.Packed packed) {
    try {
      byte[] bytes = packed.bytes();
      Blob blob =
          bytes != null
              ? place.blobs().put(bytes)
              : take(Path.of(packed.path()), named -> packing(packed, named));
      Packed kept = as(packed, blob);
      tell.accept(
          packed.request() > 0
              ? new WorkloadEvent.Paused(packed.request(), kept)
              : new WorkloadEvent.Checkpointed(kept));
    } catch (IOException | RuntimeException e) {
      if (packed.request() > 0) {
        resume(null);
        tell.accept(new WorkloadEvent.NotPaused(packed.request(), ErrorMessages.of(e)));
      } else {
        LOG.warn("event=checkpoint-not-kept id={} reason=\"{}\"", order.id(), ErrorMessages.of(e));
      }
    }
  }

  /**
   * Moves an image file into the blob store. The worker chooses the path, so the file is read with
   * its user's permissions.
   */
  private Blob take(Path file, Consumer<Blob> named) throws IOException {
    if (users() == Users.ONE) {
      return place.blobs().take(file, named);
    }
    try (InputStream image = place.files().packed(user(), () -> Files.newInputStream(file))) {
      return place.blobs().put(image, named);
    } finally {
      users().as(user(), () -> Files.deleteIfExists(file));
    }
  }

  private void packing(FromWorker.Packed packed, Blob named) {
    if (packed.request() > 0) {
      tell.accept(new WorkloadEvent.Packing(packed.request(), as(packed, named)));
    }
  }

  private static Packed as(FromWorker.Packed packed, Blob blob) {
    return new Packed(blob, Stepper.FORMAT, packed.stdout(), packed.stderr());
  }

  private synchronized boolean gone() {
    running = null;
    return discarded;
  }

  /** Receives keeper events on the keeper's threads. */
  private final class Listener implements WorkloadListener {
    @Override
    public void started(KeeperWorkload body, long pid) {}

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      tell.accept(new WorkloadEvent.Output(stream == WorkloadStream.STDERR ? 2 : 1, bytes));
    }

    @Override
    public void control(KeeperWorkload body, byte[] bytes) {
      try {
        frames.take(bytes).forEach(WorkerWorkload.this::heard);
        body.grantControl(bytes.length);
      } catch (IOException e) {
        LOG.warn(
            "event=worker-unintelligible id={} reason=\"{}\"", order.id(), ErrorMessages.of(e));
        body.kill();
      }
    }

    @Override
    public void room(KeeperWorkload body, WorkloadStream stream) {
      sendUnsent();
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      if (gone()) {
        return;
      }
      long cpuMillis = (exit.userMicros() + exit.systemMicros()) / 1000;
      tell.accept(
          lapsed
              ? WorkloadEvent.Lost.leaseLapsed(cpuMillis)
              : new WorkloadEvent.Ended(
                  WorkloadEvent.Ended.exit(exit), cpuMillis, WorkloadEvent.Ended.byItself(exit)));
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      gone();
      RefusalCode code =
          refusal.reason() == StartFailure.Reason.DIRECTORY
              ? RefusalCode.NO_DIRECTORY
              : refusal.isTransient() ? RefusalCode.FULL : RefusalCode.NOT_ABLE;
      tell.accept(WorkloadEvent.Refused.of(code, refusal));
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      if (!gone()) {
        tell.accept(lapsed ? WorkloadEvent.Lost.leaseLapsed(0) : WorkloadEvent.Lost.of(reason, 0));
      }
    }

    @Override
    public void frozen(KeeperWorkload body) {
      synchronized (WorkerWorkload.this) {
        if (!stopped && !rests) {
          body.thaw();
        } // The thaw covers a resume that came before the freeze completed.
      }
    }

    @Override
    public void leaseLapsed(KeeperWorkload body) {
      lapsed = true;
    }

    @Override
    public void usage(KeeperWorkload body, WorkloadUsage usage) {
      tell.accept(
          new WorkloadEvent.Usage(usage.cpuMicros() / 1000, usage.rssBytes(), usage.processes()));
    }
  }
}
