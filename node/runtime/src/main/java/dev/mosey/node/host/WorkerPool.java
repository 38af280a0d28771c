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
 * Starts worker JVMs, and keeps a few idle ones ready: a JVM's directory, environment and heap
 * can't be changed once it runs, so an idle one serves only programs of the same {@link Kind}.
 * Those are what an array and a moving program need.
 */
final class WorkerPool {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerPool.class);

  /** Arrivals for which a worker is started ahead of them, at most; each takes some 40 MiB. */
  private static final int PROMISED_MAX = 16;

  private static final long PROMISE_SECONDS = 60;

  private final Keeper keeper;
  private final HostSettings settings;
  private final WorkerJvm jvm;
  private final GuestFiles files;
  private final Deque<Idle> idle = new ArrayDeque<>();

  /** Those of the idle ones that are to start when others have. */
  private final Deque<Idle> waiting = new ArrayDeque<>();

  private int starting;

  /**
   * Nothing is started yet.
   *
   * @param files from which they read
   */
  WorkerPool(Keeper keeper, HostSettings settings, GuestFiles files) {
    this.keeper = keeper;
    this.settings = settings;
    this.files = files;
    this.jvm = new WorkerJvm(keeper, settings, files.common());
  }

  /**
   * What can't be changed in a running JVM.
   *
   * @param as its user, or null: whoever runs the daemon
   * @param directory working directory
   * @param environment the whole of it
   * @param heapMb largest heap; 0 = the JVM's own choice
   * @param jar of the program, which an idle worker has loaded already
   * @param className of the program
   */
  record Kind(
      Account as,
      Path directory,
      Map<String, String> environment,
      long heapMb,
      Path jar,
      String className) {}

  /**
   * A worker of this kind: the one that was promised, another idle one, or a new one. Its task may
   * be written to it at once.
   *
   * @param id whose body it becomes
   * @param leaseBootMillis as in {@link dev.mosey.node.keeper.KeeperWorkload#start}
   * @throws KeeperException if none can be started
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
   * Who was promised a worker will go on from this image, or from one like it: let it be read while
   * others decide. Complete when it was, or will not be.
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

  /** The same of an image that is no blob here. */
  CompletableFuture<Void> readAhead(ProcessId id, Path image) {
    Idle promised = promised(id);
    return promised == null
        ? CompletableFuture.completedFuture(null)
        : promised.read(new ToWorker.ReadAhead(image.toString()).bytes());
  }

  /**
   * Sees to it that one of this kind is idle; the longest idle of another kind makes room. Complete
   * when it waits for its task, or will never do so.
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
   * The same for one that is to arrive: several that come at the same time get a worker each, or
   * all but the first would stand still while a JVM starts. What was promised and not taken in time
   * is an idle worker like others.
   *
   * @param id who is to arrive; asked again for the same, it has the same one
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
      // What it has read is of no use to anybody else, and may be large.
      given = promised.hasRead() ? promised : makeRoom();
      if (given != promised) {
        idle.addLast(promised);
      }
    }
    if (given != null) {
      given.end();
    }
  }

  /** What has to go for one more that nobody was promised; null when there is room. */
  private Idle makeRoom() {
    List<Idle> free = idle.stream().filter(each -> each.promisedTo == null).toList();
    if (free.size() < settings.java().idleWorkers()) {
      return null;
    }
    idle.remove(free.getFirst());
    return free.getFirst();
  }

  /**
   * Starts it, or lets it wait: where more start than there are cores for it, the first is ready no
   * sooner than the last.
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

  /** Ends the idle ones. */
  void close() {
    List<Idle> all;
    synchronized (this) {
      all = List.copyOf(idle);
      idle.clear();
    }
    all.forEach(Idle::end);
  }

  /** A JVM that waits; it passes on what it is told once somebody has adopted it. */
  private final class Idle implements WorkloadListener {
    final Kind kind;
    final CompletableFuture<Void> settled = new CompletableFuture<>();
    private KeeperWorkload body;
    private WorkloadListener listener;
    private boolean over;

    /** What it was asked to read, null when nothing was; complete when it has. */
    private CompletableFuture<Void> read;

    /** Who is to arrive, or null; guarded by the pool. */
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

    /** Whether it is still there. */
    synchronized boolean adopt(WorkloadListener by) {
      if (over || body == null) {
        return false;
      }
      listener = by;
      settle();
      return true;
    }

    /** Has it read something before its task, if it takes the wish as a whole. */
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

    /** It waits for its task, or waits no more. */
    private synchronized void settle() {
      // Whoever waited for it may at once have it read something: that is still to be done.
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
        body.grantControl(bytes.length); // only that it is ready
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
