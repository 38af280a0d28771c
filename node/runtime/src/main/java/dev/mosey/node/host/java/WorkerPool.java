package dev.mosey.node.host.java;

import dev.mosey.node.host.workload.GuestFiles;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.user.Account;
import dev.mosey.program.worker.ToWorker;
import dev.mosey.program.worker.Worker;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts worker JVMs and keeps a few idle ones ready for array tasks and incoming migrations. A
 * running JVM's directory, environment and heap cannot change, so an idle worker serves only
 * programs with the same {@link Profile}.
 */
public final class WorkerPool {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerPool.class);

  /** The maximum number of workers reserved for incoming migrations; each uses about 40 MiB. */
  private static final int RESERVED_MAX = 16;

  private static final long RESERVATION_SECONDS = 60;

  private final Keeper keeper;
  private final HostSettings settings;
  private final WorkerJvm jvm;
  private final GuestFiles files;
  private final Deque<IdleWorker> idleWorkers = new ArrayDeque<>();

  /** Idle workers that are not spawned until others have finished starting. */
  private final Deque<IdleWorker> startQueue = new ArrayDeque<>();

  private int startingCount;

  /**
   * Creates an empty pool.
   *
   * @param files makes images and the class archive readable by workers
   */
  public WorkerPool(Keeper keeper, HostSettings settings, GuestFiles files) {
    this.keeper = keeper;
    this.settings = settings;
    this.files = files;
    this.jvm = new WorkerJvm(keeper, settings, files.commonDirectory());
  }

  /**
   * The properties that are fixed when a JVM starts.
   *
   * @param account the account to run as, or null for the daemon's user
   * @param directory the working directory
   * @param environment the complete environment
   * @param heapMb the maximum heap size; 0 means the JVM's default
   * @param jar the program's jar, which an idle worker preloads
   * @param className the program's class
   */
  record Profile(
      Account account,
      Path directory,
      Map<String, String> environment,
      long heapMb,
      Path jar,
      String className) {}

  /**
   * Returns the task's reserved worker, another matching idle worker, or a new one. The task can be
   * sent to the worker immediately.
   *
   * @param id the task to run
   * @param leaseBootMillis as in {@link Workload#start}
   * @throws KeeperException if no worker can be started
   */
  KeeperWorkload acquire(
      ProcessId id, Profile profile, long leaseBootMillis, WorkloadListener listener) {
    jvm.ensureArchive();
    IdleWorker worker = takeIdle(id, profile);
    if (worker != null) {
      if (worker.adopt(listener)) {
        if (leaseBootMillis != 0) {
          worker.workload.leaseUntil(leaseBootMillis);
        }
        return worker.workload;
      }
      worker.kill();
    }
    return keeper.spawn(jvm.spec(profile, leaseBootMillis, List.of()), listener);
  }

  private synchronized IdleWorker takeIdle(ProcessId id, Profile profile) {
    IdleWorker best = null;
    for (IdleWorker candidate : idleWorkers) {
      boolean isBetter = best == null || id.equals(candidate.reservedFor);
      if (candidate.profile.equals(profile) && isBetter) {
        best = candidate;
      }
    }
    idleWorkers.remove(best);
    return best;
  }

  /**
   * Lets the task's reserved worker read an image while the migration is still being decided. The
   * task will resume from this image or a similar one. Completes when the read is finished or
   * skipped.
   */
  public CompletableFuture<Void> readAhead(ProcessId id, Blob image) {
    IdleWorker worker = reservedWorker(id);
    try {
      return worker == null
          ? CompletableFuture.completedFuture(null)
          : readAhead(id, files.exposeBlob(worker.profile.account(), image.sha256()));
    } catch (IOException e) {
      return CompletableFuture.completedFuture(null);
    }
  }

  private synchronized IdleWorker reservedWorker(ProcessId id) {
    IdleWorker worker = null;
    for (IdleWorker candidate : idleWorkers) {
      if (id.equals(candidate.reservedFor)) {
        worker = candidate;
      }
    }
    return worker;
  }

  /** Reads ahead an image file that is not in the blob store. */
  public CompletableFuture<Void> readAhead(ProcessId id, Path image) {
    IdleWorker worker = reservedWorker(id);
    return worker == null
        ? CompletableFuture.completedFuture(null)
        : worker.requestReadAhead(new ToWorker.ReadAhead(image.toString()).bytes());
  }

  /**
   * Ensures that a matching worker is idle, evicting the oldest idle worker if necessary. Completes
   * when the worker is ready or has failed.
   */
  CompletableFuture<Void> prestart(Profile profile) {
    IdleWorker worker = new IdleWorker(profile);
    IdleWorker evicted = null;
    synchronized (this) {
      if (settings.java().idleWorkers() == 0) {
        return CompletableFuture.completedFuture(null);
      }
      for (IdleWorker candidate : idleWorkers) {
        if (candidate.profile.equals(profile)) {
          return candidate.readiness;
        }
      }
      evicted = evictIfFull();
      idleWorkers.addLast(worker);
    }
    if (evicted != null) {
      evicted.kill();
    }
    start(worker);
    return worker.readiness;
  }

  /**
   * Reserves an idle worker for an incoming migration. Concurrent migrations get a worker each, so
   * that none stays paused while a JVM starts. An expired reservation releases the worker.
   *
   * @param id the incoming task; repeated calls reuse its worker
   */
  public CompletableFuture<Void> reserve(ProcessId id, Profile profile) {
    IdleWorker worker = new IdleWorker(profile);
    synchronized (this) {
      for (IdleWorker candidate : idleWorkers) {
        boolean isAvailable = candidate.reservedFor == null || candidate.reservedFor.equals(id);
        if (candidate.profile.equals(profile) && isAvailable) {
          candidate.reservedFor = id;
          scheduleExpiry(candidate);
          return candidate.readiness;
        }
      }
      boolean isAtLimit =
          idleWorkers.stream().filter(candidate -> candidate.reservedFor != null).count()
              >= RESERVED_MAX;
      if (settings.java().idleWorkers() == 0 || isAtLimit) {
        return CompletableFuture.completedFuture(null);
      }
      worker.reservedFor = id;
      idleWorkers.addLast(worker);
      scheduleExpiry(worker);
    }
    start(worker);
    return worker.readiness;
  }

  private void scheduleExpiry(IdleWorker worker) {
    CompletableFuture.delayedExecutor(RESERVATION_SECONDS, TimeUnit.SECONDS)
        .execute(() -> expireReservation(worker));
  }

  private void expireReservation(IdleWorker worker) {
    IdleWorker evicted = null;
    synchronized (this) {
      if (!idleWorkers.remove(worker)) {
        return;
      }
      worker.reservedFor = null;
      // An image that was read ahead is useless to other tasks and may be large.
      evicted = worker.hasReadAhead() ? worker : evictIfFull();
      if (evicted != worker) {
        idleWorkers.addLast(worker);
      }
    }
    if (evicted != null) {
      evicted.kill();
    }
  }

  /** Removes and returns the oldest unreserved worker if the pool is full, otherwise null. */
  private IdleWorker evictIfFull() {
    List<IdleWorker> unreserved =
        idleWorkers.stream().filter(candidate -> candidate.reservedFor == null).toList();
    if (unreserved.size() < settings.java().idleWorkers()) {
      return null;
    }
    idleWorkers.remove(unreserved.getFirst());
    return unreserved.getFirst();
  }

  /**
   * Spawns or queues a worker. Starting more JVMs at once than the cores allow would delay all of
   * them.
   */
  private void start(IdleWorker worker) {
    synchronized (this) {
      if (startingCount == settings.java().workersStarting()) {
        startQueue.addLast(worker);
        return;
      }
      startingCount++;
    }
    worker.readiness.thenRunAsync(this::startNext);
    spawn(worker);
  }

  private void startNext() {
    IdleWorker next;
    synchronized (this) {
      startingCount--;
      do {
        next = startQueue.pollFirst();
      } while (next != null && !idleWorkers.contains(next));
    }
    if (next != null) {
      start(next);
    }
  }

  private void spawn(IdleWorker worker) {
    try {
      worker.onSpawned(
          keeper.spawn(jvm.spec(worker.profile, 0, idleArguments(worker.profile)), worker));
    } catch (KeeperException e) {
      remove(worker);
      worker.readiness.complete(null);
      LOG.debug("event=no-idle-worker reason=\"{}\"", e.getMessage());
    }
  }

  private static List<String> idleArguments(Profile profile) {
    return List.of(Worker.IDLE, profile.jar().toString(), profile.className());
  }

  private synchronized void remove(IdleWorker worker) {
    idleWorkers.remove(worker);
  }

  /** Kills the idle workers. */
  public void close() {
    List<IdleWorker> workers;
    synchronized (this) {
      workers = List.copyOf(idleWorkers);
      idleWorkers.clear();
    }
    workers.forEach(IdleWorker::kill);
  }

  /** An idle worker JVM. After adoption, it forwards keeper events to the task's listener. */
  private final class IdleWorker implements WorkloadListener {
    final Profile profile;
    final CompletableFuture<Void> readiness = new CompletableFuture<>();
    private KeeperWorkload workload;
    private WorkloadListener listener;
    private boolean isFinished;

    /** Completes when the worker has read an image ahead; null if none was requested. */
    private CompletableFuture<Void> pendingRead;

    /** The incoming task, or null if unreserved. Guarded by the pool's lock. */
    private ProcessId reservedFor;

    IdleWorker(Profile profile) {
      this.profile = profile;
    }

    synchronized void onSpawned(KeeperWorkload newWorkload) {
      workload = newWorkload;
      if (isFinished) {
        workload.kill();
      }
    }

    /** Assigns the worker to a listener. Returns false if the worker is not running. */
    synchronized boolean adopt(WorkloadListener newListener) {
      if (isFinished || workload == null) {
        return false;
      }
      listener = newListener;
      completeFutures();
      return true;
    }

    /**
     * Sends a read-ahead request if the worker is idle and the whole frame fits into the input
     * window.
     */
    synchronized CompletableFuture<Void> requestReadAhead(byte[] frame) {
      boolean isIdle = !isFinished && listener == null && workload != null;
      if (!isIdle || workload.inputCapacity(WorkloadStream.CONTROL) < frame.length) {
        return CompletableFuture.completedFuture(null);
      }
      pendingRead = new CompletableFuture<>();
      workload.write(WorkloadStream.CONTROL, frame);
      return pendingRead;
    }

    synchronized boolean hasReadAhead() {
      return pendingRead != null;
    }

    /** Completes the pending futures once the worker is ready, adopted or gone. */
    private synchronized void completeFutures() {
      // Read the field first: a callback may start a new read-ahead, which must stay pending.
      CompletableFuture<Void> earlierRead = pendingRead;
      readiness.complete(null);
      if (earlierRead != null) {
        earlierRead.complete(null);
      }
    }

    synchronized void kill() {
      isFinished = true;
      if (workload != null) {
        workload.kill();
      }
      completeFutures();
    }

    private synchronized WorkloadListener listener() {
      return listener;
    }

    private synchronized WorkloadListener listenerOrFinish() {
      if (listener == null) {
        isFinished = true;
      }
      completeFutures();
      return listener;
    }

    @Override
    public void onStarted(KeeperWorkload workload, long pid) {}

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      WorkloadListener delegate = listener();
      if (delegate != null) {
        delegate.onOutput(workload, stream, bytes);
      }
    }

    @Override
    public void onControl(KeeperWorkload workload, byte[] bytes) {
      WorkloadListener delegate = listener();
      if (delegate != null) {
        delegate.onControl(workload, bytes);
      } else {
        workload.grantControl(bytes.length); // An idle worker only sends Ready.
        completeFutures();
      }
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      WorkloadListener delegate = listenerOrFinish();
      if (delegate != null) {
        delegate.onExited(workload, exit);
      } else {
        remove(this);
      }
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      WorkloadListener delegate = listenerOrFinish();
      if (delegate != null) {
        delegate.onRefused(workload, failure);
      } else {
        remove(this);
      }
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      WorkloadListener delegate = listenerOrFinish();
      if (delegate != null) {
        delegate.onLost(workload, reason);
      } else {
        remove(this);
      }
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      WorkloadListener delegate = listener();
      if (delegate != null) {
        delegate.onLeaseExpired(workload);
      }
    }

    @Override
    public void onInputConsumed(KeeperWorkload workload, WorkloadStream stream) {
      WorkloadListener delegate = listener();
      if (delegate != null) {
        delegate.onInputConsumed(workload, stream);
      }
    }

    @Override
    public void onUsage(KeeperWorkload workload, WorkloadUsage usage) {
      WorkloadListener delegate = listener();
      if (delegate != null) {
        delegate.onUsage(workload, usage);
      }
    }
  }
}
