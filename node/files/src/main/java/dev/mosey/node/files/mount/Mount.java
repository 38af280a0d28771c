package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.HelperHeap;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.linux.Poller;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.FrameSocket;
import dev.mosey.node.files.wire.MountLayout;
import dev.mosey.node.files.wire.Outcome;
import java.io.File;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The main loop of a mount. It serves the kernel, the home and its own daemon. */
public final class Mount {
  private static final int DEVICE_SLOT = 0;
  private static final int HOME_SLOT = 1;
  private static final int CONTROL_SLOT = 2;
  private static final int DAEMON_SLOT = 3;
  private static final int TICK_MILLIS = 10;
  private static final int BUSY_TICK_MILLIS = 100;
  private static final int SECOND_MILLIS = 1_000;
  private static final int REQUESTS_PER_ITERATION = 16;
  private static final long DAEMON_START_MILLIS = 300_000;
  private static final long START_NANOS = System.nanoTime();

  private final Poller poller = new Poller(4);
  private final HelperHeap heap = new HelperHeap();
  private final FuseDevice device;
  private final HomeLink home;
  private final RequestDispatcher dispatcher;
  private final Attempts attempts = new Attempts();
  private final Commits commits;
  private final Frame hello;
  private FrameSocket control;
  private long connectedMillis = now();
  private long connectDueMillis;
  private long tickDueMillis;
  private long statusDueMillis;
  private long unblockDueMillis;
  private boolean isReady;
  private boolean shouldExit;

  private Mount(
      String id,
      long daemonPid,
      FuseDevice device,
      MountLayout layout,
      String entry,
      int viewSocket) {
    this.device = device;
    poller.set(DAEMON_SLOT, (int) Libc.SYSCALL.call(Flags.SYS_PIDFD_OPEN, daemonPid, 0), false);
    this.home = new HomeLink(id);
    KernelCache kernel = new FuseKernelCache(device, poller, viewSocket, home, attempts);
    this.dispatcher = new RequestDispatcher(device, kernel, home, attempts, layout, poller::post);
    this.commits = new Commits(home, attempts);
    this.hello = layout.write(Frame.of(Control.MOUNT_HELLO).put(id).put(entry));
  }

  /**
   * Started by {@code mosd-view}. The arguments are the mount's id and the daemon's process id,
   * followed by those that {@code view/create.c} describes.
   */
  public static void main(String[] arguments) throws IOException {
    int[] numbers = new int[4];
    Arrays.setAll(numbers, i -> Integer.parseInt(arguments[2 + i]));
    String privateDirectory = arguments[7];
    Frame paths = new Frame(System.in.readAllBytes());
    MountLayout layout =
        new MountLayout(paths.readStrings(), paths.readStrings(), privateDirectory);
    FuseDevice device = new FuseDevice(numbers[0], numbers[2], numbers[3]);
    new File(privateDirectory).deleteOnExit();
    Mount mount =
        new Mount(
            arguments[0], Long.parseLong(arguments[1]), device, layout, arguments[6], numbers[1]);
    if (paths.hasMore()) {
      mount.dispatcher.showHostPath(paths.readStrings(), paths.readString());
    }
    mount.run(numbers[1]);
  }

  /** Monotonic milliseconds, always greater than 0. */
  static long now() {
    return (System.nanoTime() - START_NANOS) / 1_000_000 + SECOND_MILLIS;
  }

  /**
   * The pipe delivers a byte when {@code mosd-view} has bind-mounted the exports. FUSE requests
   * must be served in the meantime.
   */
  private void run(int setupPipe) {
    poller.set(DEVICE_SLOT, device.descriptor(), false);
    poller.set(CONTROL_SLOT, setupPipe, false);
    while (!shouldExit) {
      FrameSocket.register(home.socket(), poller, HOME_SLOT);
      poller.await(timeoutMillis());
      if (poller.isReady(HOME_SLOT)) {
        home.receive();
      }
      for (int i = 0; i < REQUESTS_PER_ITERATION && poller.isReady(DEVICE_SLOT); i++) {
        FuseRequest request = device.next();
        if (request == null) {
          break;
        }
        dispatcher.dispatch(request);
        if (!request.isAnswered) {
          break;
        }
      }
      if (isReady) {
        serveDaemon();
      } else if (poller.isReady(CONTROL_SLOT)) {
        isReady = Libc.READ.tryCall(setupPipe, new NativeBuffer(1).address(), 1) == 1;
        shouldExit = !isReady;
        serveDaemon();
      }
      runTimers();
      commits.maintain();
      home.maintain(attempts.all());
      if (FrameSocket.isOpen(control)) {
        control.flush();
        FrameSocket.register(control, poller, CONTROL_SLOT);
      }
    }
  }

  private int timeoutMillis() {
    if (dispatcher.hasTimedWork() || commits.isThrottled()) {
      return TICK_MILLIS;
    }
    boolean isBusy =
        !device.blockedRequests().isEmpty()
            || !FrameSocket.isOpen(control)
            || (!FrameSocket.isOpen(home.socket()) && !attempts.all().isEmpty());
    return isBusy ? BUSY_TICK_MILLIS : SECOND_MILLIS;
  }

  private void runTimers() {
    long now = now();
    if (now >= tickDueMillis) {
      tickDueMillis = now + TICK_MILLIS;
      dispatcher.tick(now);
    }
    if (now >= statusDueMillis) {
      statusDueMillis =
          now + (device.blockedRequests().isEmpty() ? SECOND_MILLIS : BUSY_TICK_MILLIS);
      dispatcher.tickEverySecond();
      reportStatus(now);
      heap.maintain(!attempts.all().isEmpty(), now);
    }
    if (now >= unblockDueMillis) {
      unblockDueMillis = now + BUSY_TICK_MILLIS;
      unblockTasks(now);
    }
  }

  /**
   * Even SIGKILL cannot terminate a process whose request has been read but not answered. On
   * kernels such as Linux 6.1, a process that closes a file in execve blocks all readers of its
   * {@code /proc/PID/stat}, including the keeper. Its writes are still delivered.
   */
  private void unblockTasks(long now) {
    for (FuseRequest request : List.copyOf(device.blockedRequests().values())) {
      if (request.isWriteback || now - request.blockedSinceMillis < BUSY_TICK_MILLIS) {
        continue;
      }
      if (attempts.isDying(request.pid)) {
        device.reply(request, Errno.EINTR);
      } else if (request.opcode == FuseRequest.FLUSH && attempts.isInExec(request.pid)) {
        device.reply(request, 0);
      }
    }
  }

  private void reportStatus(long now) {
    if (!FrameSocket.isOpen(control)) {
      return;
    }
    Set<Attempt> reported = new HashSet<>();
    Map<Attempt, Long> blockedMillis = new HashMap<>();
    for (FuseRequest request : device.blockedRequests().values()) {
      if (request.attempt != null
          && now - request.blockedSinceMillis >= SECOND_MILLIS
          && reported.add(request.attempt)) {
        control.send(
            Frame.of(Control.WAITING)
                .put(request.attempt.key.toString())
                .put(dispatcher.pathOf(request))
                .put(request.isWaitingForLock));
      }
      if (!request.isWaitingForLock) {
        blockedMillis.putIfAbsent(request.attempt, now - request.blockedSinceMillis);
      }
    }
    Frame status = Frame.of(Control.STATUS).put(dispatcher.isSaturated());
    for (Attempt attempt : attempts.all()) {
      String slowDirectory = attempt.readWaits.slowDirectory(now - attempt.startMillis);
      control.queue(
          Frame.of(Control.WAITS)
              .put(attempt.key.toString())
              .put(attempt.waits)
              .put(FileNames.displayName(slowDirectory)),
          0);
      status.put(attempt.key.toString()).put(attempt.isLost()).put(attempt.transferredBytes);
      status.put(attempt.waitedMillis).put(blockedMillis.getOrDefault(attempt, 0L));
    }
    control.send(status);
  }

  /**
   * A new daemon in the same process takes the mount over. If the process ends, so do the tasks.
   */
  private void serveDaemon() {
    if (FrameSocket.isOpen(control)) {
      connectedMillis = now();
      home.omitted().takeReports().forEach(control::send);
      if (poller.isReady(CONTROL_SLOT)) {
        control.flush();
        control.receive((frame, _) -> onControlMessage(frame));
      }
    } else if (poller.isReady(DAEMON_SLOT) || now() - connectedMillis > DAEMON_START_MILLIS) {
      shouldExit = true;
    } else if (!shouldExit && now() >= connectDueMillis) {
      connectDueMillis = now() + BUSY_TICK_MILLIS;
      control = FrameSocket.connect(hello);
    }
    FrameSocket.register(control, poller, CONTROL_SLOT);
  }

  private void onControlMessage(Frame frame) {
    Control kind = frame.readEnum(Control.ALL);
    if (kind == Control.EXIT) {
      shouldExit = true;
      return;
    }
    while (frame.hasMore()) {
      String key = frame.readString();
      Attempt attempt = attempts.find(key);
      if (kind == Control.RELEASE && attempt != null) {
        dispatcher.lifecycle().release(attempt);
      } else if (kind == Control.FINISH && attempt != null) {
        dispatcher.lifecycle().finish(attempt, () -> reportFinished(attempt));
      } else if (kind == Control.FINISH) {
        // The attempt exited before it entered the mount, or ran in a lane without using it.
        reportFinished(AttemptKey.parse(key), Outcome.DELIVERED, "", "");
      }
    }
  }

  private void reportFinished(Attempt attempt) {
    reportFinished(attempt.key, attempt.outcome, attempt.reason, attempt.hiddenPath);
  }

  /** The main loop flushes, so that the tasks of a batch share one write. */
  private void reportFinished(AttemptKey key, Outcome outcome, String reason, String hiddenPath) {
    if (FrameSocket.isOpen(control)) {
      control.queue(
          Frame.of(Control.FINISHED).put(key.toString()).put(outcome).put(reason).put(hiddenPath),
          0);
    }
  }
}
