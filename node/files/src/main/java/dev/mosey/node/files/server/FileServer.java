package dev.mosey.node.files.server;

import dev.mosey.linux.HelperHeap;
import dev.mosey.linux.Poller;
import dev.mosey.node.files.copy.CopyView;
import dev.mosey.node.files.tree.CopyQuota;
import dev.mosey.node.files.tree.ExportRoot;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.undo.UndoLog;
import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.FrameSocket;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.Need;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** The main thread of a file server. Executes the daemon's commands and forwards inotify events. */
public final class FileServer {
  /** Holds the saved sessions, in the helpers' directory. The number is the format's version. */
  public static final String SESSIONS_DIRECTORY = "sessions-1";

  private static final int CONTROL_SLOT = 0;
  private static final int WATCHES_SLOT = 1;
  private static final int TICK_MILLIS = 1_000;
  private static final int RECONNECT_MILLIS = 100;

  /** Collects the events of a burst into one notice. */
  private static final int EVENT_PAUSE_MILLIS = 20;

  private static final long MISS_MILLIS = 5_000;
  private static final long IDLE_MILLIS = 30_000;
  private static final long DAEMON_START_MILLIS = 60_000;

  private static final long SAVE_TIMEOUT_MILLIS = 20_000;

  /** After this time the server exits, and mounts continue from their saved sessions. */
  private static final long DAEMON_ABSENCE_MILLIS = 900_000;

  private final String name;
  private final Grants grants = new Grants();
  private final InitialVersions initialVersions = new InitialVersions();
  private final Watches watches;
  private final UndoLogs undoLogs;
  private final SavedSessions savedSessions;
  private final ExecutorService background =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().factory());
  private final AtomicInteger rollbacks = new AtomicInteger();
  private final Map<String, MountSession> sessions = new ConcurrentHashMap<>();
  private final Map<List<Object>, CopyQuota> quotas = new HashMap<>();
  private final Map<Long, CompletableFuture<Boolean>> misses = new ConcurrentHashMap<>();
  private final AtomicLong lastMiss = new AtomicLong();
  private final Poller poller = new Poller(2);
  private final HelperHeap heap = new HelperHeap();
  private FrameSocket control;
  private long connectedMillis = now();
  private long lastBusyMillis = now();
  private long connectDueMillis = now();
  private boolean isDaemonStopped;
  private volatile boolean isExiting;

  private FileServer(String name, int watchesMax, long undoBytesMax, Path sessionsDirectory) {
    this.savedSessions = new SavedSessions(sessionsDirectory);
    this.undoLogs =
        new UndoLogs(Path.of(UndoLogs.DIRECTORY), undoBytesMax, this::requestUndoDirectory);
    this.name = name;
    this.watches = new Watches(watchesMax);
  }

  /**
   * The arguments are the server's name, the maximum number of inotify watches, the maximum size of
   * one undo log in bytes, and the directory of saved sessions.
   */
  public static void main(String[] arguments) {
    Thread.setDefaultUncaughtExceptionHandler((thread, bug) -> {
      bug.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    // The daemon of an older version passes no directory.
    Path sessionsDirectory = Path.of(arguments.length > 3 ? arguments[3] : SESSIONS_DIRECTORY);
    if (!ServerLock.claim(sessionsDirectory, arguments[0])) {
      return;
    }
    FileServer server =
        new FileServer(
            arguments[0],
            Integer.parseInt(arguments[1]),
            Long.parseLong(arguments[2]),
            sessionsDirectory);
    Runtime.getRuntime().addShutdownHook(new Thread(server::onExit));
    server.run();
  }

  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  private void run() {
    boolean hasDrained = false;
    while (isNeeded()) {
      heap.maintain(sessions.values().stream().anyMatch(MountSession::hasAttempts), now());
      if (!FrameSocket.isOpen(control) && now() >= connectDueMillis) {
        connectDueMillis = now() + RECONNECT_MILLIS;
        // The flags announce support for the grants of staged attempts, and for UNDO_NEEDED.
        control = FrameSocket.connect(Frame.of(Control.SERVER_HELLO).put(name).put(true).put(true));
      }
      FrameSocket.register(control, poller, CONTROL_SLOT);
      poller.set(WATCHES_SLOT, hasDrained ? -1 : watches.descriptor(), false);
      poller.await(
          hasDrained
              ? EVENT_PAUSE_MILLIS
              : FrameSocket.isOpen(control) ? TICK_MILLIS : RECONNECT_MILLIS);
      hasDrained = poller.isReady(WATCHES_SLOT);
      if (hasDrained) {
        watches.drain();
      }
      if (poller.isReady(CONTROL_SLOT)) {
        control.flush();
        control.receive((frame, _) -> onControlMessage(frame));
      }
    }
  }

  /** While tasks run elsewhere, their locks and open files are kept for the next daemon. */
  private boolean isNeeded() {
    long now = now();
    grants.expireParkedLocks();
    sessions.values().removeIf(MountSession::hasEnded);
    lastBusyMillis =
        sessions.isEmpty() && grants.parkedLocks().isEmpty() && rollbacks.get() == 0
            ? lastBusyMillis
            : now;
    if (FrameSocket.isOpen(control)) {
      connectedMillis = now;
      return now - lastBusyMillis < IDLE_MILLIS;
    }
    if (sessions.values().stream().anyMatch(MountSession::hasAttempts)
        || !grants.parkedLocks().isEmpty()) {
      return now - connectedMillis < DAEMON_ABSENCE_MILLIS && Files.exists(Path.of(Control.SOCKET));
    }
    return !isDaemonStopped && now - connectedMillis < DAEMON_START_MILLIS;
  }

  private void onControlMessage(Frame frame) {
    Control kind = frame.readEnum(Control.ALL);
    isDaemonStopped = kind == Control.EXIT;
    switch (kind) {
      case GRANTS, GRANT -> {
        if (grants.update(frame, kind == Control.GRANTS)) {
          sessions.values().forEach(MountSession::scheduleFence);
          background.execute(() -> undoLogs.retain(grants::has));
        }
      }
      case RESUME -> resume(frame);
      case CONNECT -> connect(frame);
      case MISS_ANSWER -> {
        CompletableFuture<Boolean> miss = misses.remove(frame.readLong());
        if (miss != null) {
          miss.complete(frame.readBoolean());
        }
      }
      default -> {
        if (frame.readBoolean()) {
          System.exit(0);
        }
        saveSessions();
        control.close();
      }
    }
  }

  private void requestUndoDirectory(String task) {
    sendIfConnected(Frame.of(Control.UNDO_NEEDED).put(task));
  }

  /** Thread-safe. */
  private void sendIfConnected(Frame frame) {
    poller.post(() -> {
      if (FrameSocket.isOpen(control)) {
        control.send(frame);
      }
    });
  }

  private CompletableFuture<Boolean> reportMiss(
      String task, Need need, String lacking, boolean isExcluded) {
    long ticket = lastMiss.incrementAndGet();
    CompletableFuture<Boolean> isSkipped = new CompletableFuture<>();
    misses.put(ticket, isSkipped);
    sendIfConnected(
        Frame.of(Control.MISS)
            .put(ticket)
            .put(task)
            .put(need.encode())
            .put(lacking)
            .put(isExcluded));
    return isSkipped
        .completeOnTimeout(false, MISS_MILLIS, TimeUnit.MILLISECONDS)
        .whenComplete((_, _) -> misses.remove(ticket));
  }

  private void onExit() {
    isExiting = true;
    saveSessions();
  }

  private void saveSessions() {
    CompletableFuture.allOf(
            sessions.values().stream()
                .map(MountSession::scheduleSave)
                .toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, SAVE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .join();
  }

  private void resume(Frame frame) {
    Frame reply = Frame.of(Control.RESUMED).put(frame.readString());
    FrameSocket daemon = control;
    rollbacks.incrementAndGet();
    background.execute(() -> {
      UndoLog log = undoLogs.of(frame.readString());
      String mark = frame.readString();
      boolean wasRecorded = frame.readBoolean();
      List<String> directories = frame.readStrings();
      String prefix = FileNames.of(CopyLayout.rootOf(frame.hasMore() ? frame.readString() : ""));
      ExportRoot root = ExportRoot.unrestricted(prefix);
      String failureReason =
          log.resume(mark, wasRecorded, new ExportTree(root, directories, List.of(), Map::of));
      poller.post(() -> daemon.send(reply.put(failureReason == null ? "" : failureReason)));
      rollbacks.decrementAndGet();
    });
  }

  private void connect(Frame frame) {
    String ticket = frame.readString();
    String mount = frame.readString();
    Grants.Client client = new Grants.Client(frame.readString(), frame.readString());
    List<String> directories = frame.readStrings();
    List<String> hiddenPaths = frame.readStrings();
    ExportRoot root = ExportRoot.MACHINE;
    CopyNeeds needs = null;
    if (frame.hasMore()) {
      String viewFile = frame.readString();
      try {
        CopyView view = CopyView.load(Path.of(viewFile));
        hiddenPaths =
            Stream.concat(view.hidden().stream(), view.concealed().stream())
                .map(FileNames::text)
                .toList();
        root = rootOfCopy(CopyLayout.rootOf(viewFile), view, frame.readLong(), frame.readLong());
        if (view.cache() != null) {
          needs = new CopyNeeds(Path.of(viewFile), this::reportMiss, background);
        }
      } catch (IOException e) {
        System.err.println("mosey: cannot serve the copy of a job's files: " + e);
        return;
      }
    }
    FrameSocket socket =
        isExiting ? null : FrameSocket.connect(Frame.of(Control.SERVER_DATA).put(ticket));
    if (socket == null) {
      return;
    }
    String key = String.join(" ", mount, client.host(), client.exportsKey());
    MountSession session = sessions.get(key);
    if (session == null || !session.adopt(socket)) {
      session =
          MountSession.start(
              client,
              grants,
              undoLogs,
              watches,
              savedSessions,
              initialVersions,
              root,
              directories,
              hiddenPaths,
              needs);
      sessions.put(key, session);
      session.adopt(socket);
    }
  }

  private ExportRoot rootOfCopy(String root, CopyView view, long quotaBytes, long reserveBytes) {
    return new ExportRoot(
        FileNames.of(root),
        view.omitted(),
        Set.copyOf(view.concealed()),
        quotas.computeIfAbsent(
            List.of(root, quotaBytes),
            _ -> new CopyQuota(Path.of(root), quotaBytes, reserveBytes)));
  }
}
