package dev.mosey.node.host;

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
 * programs with the same {@link Kind}.
 */
final class WorkerPool {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerPool.class);

  /** The maximum number of workers reserved for incoming migrations; each uses about 40 MiB. */
  private static final int PROMISED_MAX = 16;

  private static final long PROMISE_SECONDS = 60;

  private final Keeper keeper;
  private final HostSettings settings;
  private final WorkerJvm jvm;
  private final GuestFiles files;
  private final Deque<Idle> idle = new ArrayDeque<>();

  /** Idle workers that are not spawned until others have finished starting. */
  private final Deque<Idle> waiting = new ArrayDeque<>();

  private int starting;

  /**
   * Creates an empty pool.
   *
   * @param files makes images and the class archive readable by workers
   */
  WorkerPool(Keeper keeper, HostSettings settings, GuestFiles files) {
    this.keeper = keeper;
    this.settings = settings;
    this.files = files;
    this.jvm = new WorkerJvm(keeper, settings, files.common());
  }

  /**
   * The properties that are fixed when a JVM starts.
   *
   * @param as the account to run as, or null for the daemon's user
   * @param directory the working directory
   * @param environment the complete environment
   * @param heapMb the maximum heap size; 0 means the JVM's default
   * @param jar the program's jar, which an idle worker preloads
   * @param className the program's class
   */
  record Kind(
      Account as,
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
  KeeperWorkload take(ProcessId id, Kind kind, long leaseBootMillis, WorkloadListener listener) {
    jvm.train();
    Idle ready = takeIdle(id, kind);
    if (ready != null) {
      if (ready.adopt(listener)) {
        if (leaseBootMillis != 0) {
          ready.body.leaseUntil(leaseBootMillis);
        }
        return ready.body;
      }
      ready.end();
    }
    return keeper.spawn(jvm.spec(kind, leaseBootMillis, List.of()), listener);
  }

  private synchronized Idle takeIdle(ProcessId id, Kind kind) {
    Idle taken = null;
    for (Idle each : idle) {
      boolean better = taken == null || id.equals(each.promisedTo);
      if (each.kind.equals(kind) && better) {
        taken = each;
      }
    }
    idle.remove(taken);
    return taken;
  }

  /**
   * Lets the task's reserved worker read an image while the migration is still being decided. The
   * task will resume from this image or a similar one. Completes when the read is finished or
   * skipped.
   */
  CompletableFuture<Void> readAhead(ProcessId id, Blob image) {
    Idle promised = promised(id);
    try {
      return promised == null
          ? CompletableFuture.completedFuture(null)
          : readAhead(id, files.lend(promised.kind.as(), image.sha256()));
    } catch (IOException gone) {
      return CompletableFuture.completedFuture(null);
    }
  }

  private synchronized Idle promised(ProcessId id) {
    Idle promised = null;
    for (Idle each : idle) {
      if (id.equals(each.promisedTo)) {
        promised = each;
      }
    }
    return promised;
  }

  /** Reads ahead an image file that is not in the blob store. */
  CompletableFuture<Void> readAhead(ProcessId id, Path image) {
    Idle promised = promised(id);
    return promised == null
        ? CompletableFuture.completedFuture(null)
        : promised.read(new ToWorker.ReadAhead(image.toString()).bytes());
  }

  /**
   * Ensures that a matching worker is idle, evicting the oldest idle worker if necessary. Completes
   * when the worker is ready or has failed.
   */
  CompletableFuture<Void> warm(Kind kind) {
    Idle added = new Idle(kind);
    Idle given = null;
    synchronized (this) {
      if (settings.java().idleWorkers() == 0) {
        return CompletableFuture.completedFuture(null);
      }
      for (Idle each : idle) {
        if (each.kind.equals(kind)) {
          return each.settled;
        }
      }
      given = makeRoom();
      idle.addLast(added);
    }
    if (given != null) {
      given.end();
    }
    start(added);
    return added.settled;
  }

  /**
   * Reserves an idle worker for an incoming migration. Concurrent migrations get a worker each, so
   * that none stays paused while a JVM starts. An expired reservation releases the worker.
   *
   * @param id the incoming task; repeated calls reuse its worker
   */
  CompletableFuture<Void> promise(ProcessId id, Kind kind) {
    Idle added = new Idle(kind);
    synchronized (this) {
      for (Idle each : idle) {
        boolean free = each.promisedTo == null || each.promisedTo.equals(id);
        if (each.kind.equals(kind) && free) {
          each.promisedTo = id;
          lapseLater(each);
          return each.settled;
        }
      }
      boolean many = idle.stream().filter(each -> each.promisedTo != null).count() >= PROMISED_MAX;
      if (settings.java().idleWorkers() == 0 || many) {
        return CompletableFuture.completedFuture(null);
      }
      added.promisedTo = id;
      idle.addLast(added);
      lapseLater(added);
    }
    start(added);
    return added.settled;
  }

  private void lapseLater(Idle promised) {
    CompletableFuture.delayedExecutor(PROMISE_SECONDS, TimeUnit.SECONDS)
        .execute(() -> lapse(promised));
  }

  private void lapse(Idle promised) {
    Idle given = null;
    synchronized (this) {
      if (!idle.remove(promised)) {
        return;
      }
      promised.promisedTo = null;
      // An image that was read ahead is useless to other tasks and may be large.
      given = promised.hasRead() ? promised : makeRoom();
      if (given != promised) {
        idle.addLast(promised);
      }
    }
    if (given != null) {
      given.end();
    }
  }

  /** Removes and returns the oldest unreserved worker if the pool is full, otherwise null. */
  private Idle makeRoom() {
    List<Idle> free = idle.stream().filter(each -> each.promisedTo == null).toList();
    if (free.size() < settings.java().idleWorkers()) {
      return null;
    }
    idle.remove(free.getFirst());
    return free.getFirst();
  }

  /**
   * Spawns or queues a worker. Starting more JVMs at once than the cores allow would delay all of
   * them.
   */
  private void start(Idle added) {
    synchronized (this) {
      if (starting == settings.java().workersStarting()) {
        waiting.addLast(added);
        return;
      }
      starting++;
    }
    added.settled.thenRunAsync(this::startNext);
    spawn(added);
  }

  private void startNext() {
    Idle next;
    synchronized (this) {
      starting--;
      do {
        next = waiting.pollFirst();
      } while (next != null && !idle.contains(next));
    }
    if (next != null) {
      start(next);
    }
  }

  private void spawn(Idle added) {
    try {
      added.began(keeper.spawn(jvm.spec(added.kind, 0, idleArguments(added.kind)), added));
    } catch (KeeperException e) {
      forget(added);
      added.settled.complete(null);
      LOG.debug("event=no-idle-worker reason=\"{}\"", e.getMessage());
    }
  }

  private static List<String> idleArguments(Kind kind) {
    return List.of(Worker.IDLE, kind.jar().toString(), kind.className());
  }

  private synchronized void forget(Idle gone) {
    idle.remove(gone);
  }

  /** Kills the idle workers. */
  void close() {
    List<Idle> all;
    synchronized (this) {
      all = List.copyOf(idle);
      idle.clear();
    }
    all.forEach(Idle::end);
  }

  /** An idle worker JVM. After adoption, it forwards keeper events to the task's listener. */
  private final class Idle implements WorkloadListener {
    final Kind kind;
    final CompletableFuture<Void> settled = new CompletableFuture<>();
    private KeeperWorkload body;
    private WorkloadListener listener;
    private boolean over;

    /** Completes when the worker has read an image ahead; null if none was requested. */
    private CompletableFuture<Void> read;

    /** The incoming task, or null if unreserved. Guarded by the pool's lock. */
    private ProcessId promisedTo;

    Idle(Kind kind) {
      this.kind = kind;
    }

    synchronized void began(KeeperWorkload spawned) {
      body = spawned;
      if (over) {
        body.kill();
      }
    }

    /** Assigns the worker to a listener. Returns false if the worker is not running. */
    synchronized boolean adopt(WorkloadListener by) {
      if (over || body == null) {
        return false;
      }
      listener = by;
      settle();
      return true;
    }

    /**
     * Sends a read-ahead request if the worker is idle and the whole frame fits into the input
     * window.
     */
    synchronized CompletableFuture<Void> read(byte[] frame) {
      boolean free = !over && listener == null && body != null;
      if (!free || body.room(WorkloadStream.CONTROL) < frame.length) {
        return CompletableFuture.completedFuture(null);
      }
      read = new CompletableFuture<>();
      body.write(WorkloadStream.CONTROL, frame);
      return read;
    }

    synchronized boolean hasRead() {
      return read != null;
    }

    /** Completes the pending futures once the worker is ready, adopted or gone. */
    private synchronized void settle() {
      // Read the field first: a callback may start a new read-ahead, which must stay pending.
      CompletableFuture<Void> asked = read;
      settled.complete(null);
      if (asked != null) {
        asked.complete(null);
      }
    }

    synchronized void end() {
      over = true;
      if (body != null) {
        body.kill();
      }
      settle();
    }

    private synchronized WorkloadListener listener() {
      return listener;
    }

    private synchronized WorkloadListener listenerOrOver() {
      if (listener == null) {
        over = true;
      }
      settle();
      return listener;
    }

    @Override
    public void started(KeeperWorkload body, long pid) {}

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      WorkloadListener to = listener();
      if (to != null) {
        to.output(body, stream, bytes);
      }
    }

    @Override
    public void control(KeeperWorkload body, byte[] bytes) {
      WorkloadListener to = listener();
      if (to != null) {
        to.control(body, bytes);
      } else {
        body.grantControl(bytes.length); // An idle worker only sends Ready.
        settle();
      }
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      WorkloadListener to = listenerOrOver();
      if (to != null) {
        to.exited(body, exit);
      } else {
        forget(this);
      }
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      WorkloadListener to = listenerOrOver();
      if (to != null) {
        to.refused(body, refusal);
      } else {
        forget(this);
      }
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      WorkloadListener to = listenerOrOver();
      if (to != null) {
        to.lost(body, reason);
      } else {
        forget(this);
      }
    }

    @Override
    public void leaseLapsed(KeeperWorkload body) {
      WorkloadListener to = listener();
      if (to != null) {
        to.leaseLapsed(body);
      }
    }

    @Override
    public void room(KeeperWorkload body, WorkloadStream stream) {
      WorkloadListener to = listener();
      if (to != null) {
        to.room(body, stream);
      }
    }

    @Override
    public void usage(KeeperWorkload body, WorkloadUsage usage) {
      WorkloadListener to = listener();
      if (to != null) {
        to.usage(body, usage);
      }
    }
  }
}
