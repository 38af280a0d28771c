package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Poller;
import dev.mosey.node.files.tree.ExportRoot;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.NestedMounts;
import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.FrameSocket;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.ReliableStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/** Serves one mount on a thread of its own, over any number of successive connections. */
final class MountSession {
  private static final int HEARTBEAT_MILLIS = 5_000;
  private static final int OPEN_FILES_MILLIS = 1_000;

  /** A session without attempts holds only caches, which a mount can rebuild. */
  private static final long DISCONNECTED_MILLIS = 30_000;

  /** A broken connection is usually replaced sooner, which avoids flushing the disks. */
  private static final long SAVE_AFTER_MILLIS = 2_000;

  private final SavedSessions savedSessions;
  private final InitialVersions initialVersions;

  /** Is null unless the session serves a copy that fetches files. */
  private final CopyNeeds needs;

  private final long nonce = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
  private final Poller poller = new Poller(1);
  private final ReliableStream stream = new ReliableStream();
  private volatile RequestHandler handler;
  private volatile boolean hasEnded;
  private ExportTree tree;
  private ChangeFeed feed;
  private RequestRouter router;
  private FrameSocket socket;
  private boolean isHandshakeDone;
  private long connectedMillis = FileServer.now();
  private long heartbeatMillis = FileServer.now();
  private long openFilesMillis = FileServer.now();

  /** The saved session to delete before the next request: this one, its predecessor, or 0. */
  private long savedNonce;

  private boolean hasUnsavedRequests;

  private MountSession(
      SavedSessions savedSessions, InitialVersions initialVersions, CopyNeeds needs) {
    this.needs = needs;
    this.initialVersions = initialVersions;
    this.savedSessions = savedSessions;
  }

  /** Returns at once. A disk that hangs blocks only the session's thread. */
  static MountSession start(
      Grants.Client client,
      Grants grants,
      UndoLogs undoLogs,
      Watches watches,
      SavedSessions savedSessions,
      InitialVersions initialVersions,
      ExportRoot root,
      List<String> directories,
      List<String> hiddenPaths,
      CopyNeeds needs) {
    MountSession session = new MountSession(savedSessions, initialVersions, needs);
    Thread.ofPlatform()
        .daemon()
        .name("session-" + client.host())
        .start(
            () -> session.run(client, grants, undoLogs, watches, root, directories, hiddenPaths));
    return session;
  }

  /** Continues on a new connection. Returns false if the session has ended. Thread-safe. */
  boolean adopt(FrameSocket newSocket) {
    return poller.post(() -> {
      disconnect();
      socket = newSocket;
    });
  }

  /** Thread-safe. */
  void scheduleFence() {
    poller.post(() -> router.fence());
  }

  /** Disconnects and saves the session, because the machine may shut down. Thread-safe. */
  CompletableFuture<Void> scheduleSave() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    if (!hasAttempts()
        || !poller.post(() -> {
          disconnect();
          save();
          done.complete(null);
        })) {
      done.complete(null);
    }
    return done;
  }

  private void save() {
    if (!hasUnsavedRequests || !hasAttempts()) {
      return;
    }
    hasUnsavedRequests = false;
    savedNonce = nonce;
    try {
      router.sync();
      savedSessions.save(nonce, stream.unacknowledged());
    } catch (IOException | Errno e) {
      System.err.println(
          "mosey: cannot save the file server's session, so tasks may restart after a reboot: "
              + e.getMessage());
    }
  }

  private void deleteSaved() {
    if (savedNonce != 0) {
      savedSessions.delete(savedNonce);
      savedNonce = 0;
    }
  }

  boolean hasEnded() {
    return hasEnded;
  }

  boolean hasAttempts() {
    return handler != null && handler.hasAttempts();
  }

  private void run(
      Grants.Client client,
      Grants grants,
      UndoLogs undoLogs,
      Watches watches,
      ExportRoot root,
      List<String> directories,
      List<String> hiddenPaths) {
    NestedMounts mounts = new NestedMounts(root.isCopy() ? List.of() : directories);
    tree = new ExportTree(root, directories, hiddenPaths, mounts::remotePathsById);
    feed = new ChangeFeed(tree, watches, mounts, stream::send, () -> poller.post(() -> {}));
    handler =
        new RequestHandler(
            client,
            grants,
            undoLogs,
            initialVersions,
            tree,
            feed,
            stream::send,
            poller::post,
            new ConcurrentHashMap<>());
    handler.answerNeedsWith(needs);
    router = new RequestRouter(handler, mounts, feed, stream::send, poller::post);
    while (hasAttempts() || FileServer.now() - connectedMillis < DISCONNECTED_MILLIS) {
      FrameSocket.register(socket, poller, 0);
      poller.await(hasAttempts() ? OPEN_FILES_MILLIS : HEARTBEAT_MILLIS);
      if (FrameSocket.isOpen(socket)) {
        serve();
      } else {
        disconnect();
        if (FileServer.now() - connectedMillis >= SAVE_AFTER_MILLIS) {
          save();
        }
      }
    }
    poller.close();
    router.close();
    if (savedNonce == nonce) {
      deleteSaved();
    }
    hasEnded = true;
  }

  private void serve() {
    socket.receive(this::onFrame);
    long now = FileServer.now();
    connectedMillis = now;
    // A host without tasks receives no notices until its next task starts.
    if (isHandshakeDone && hasAttempts() && feed.hasPending()) {
      feed.report();
    }
    if (isHandshakeDone && now - openFilesMillis >= OPEN_FILES_MILLIS) {
      openFilesMillis = now;
      handler.reportOpenFiles();
      feed.checkExports();
    }
    if (now - heartbeatMillis >= HEARTBEAT_MILLIS) {
      heartbeatMillis = now;
      stream.acknowledge();
      router.closeIdleScans();
    }
    socket.flush();
  }

  private void onFrame(Frame frame, long acknowledged) {
    if (!isHandshakeDone) {
      onHello(frame);
    } else if (stream.accept(frame, acknowledged)) {
      deleteSaved();
      hasUnsavedRequests = true;
      router.route(frame);
      socket.flush();
    }
  }

  /** A mount that does not know this session's nonce has neither sent nor received anything. */
  private void onHello(Frame hello) {
    if (hello.readInt() != Op.PROTOCOL_VERSION) {
      socket.close();
      return;
    }
    long knownNonce = hello.readLong();
    long count = hello.readLong();
    long received = knownNonce == nonce ? count : 0;
    if (needs != null && !hello.hasMore()) {
      socket.close(); // A mount of version 0.4.0 would take a missing path for an absent one.
      return;
    }
    Frame welcome = new Frame().put(nonce).put(stream.receivedCount()).put(bootId());
    welcome.put(bootNanos()).put(hiddenAndOmittedPaths());
    if (knownNonce != 0 && knownNonce != nonce) {
      savedSessions.appendTo(welcome, knownNonce);
      savedNonce = knownNonce;
    }
    socket.queue(welcome, 0);
    stream.resume(socket::queue, received);
    isHandshakeDone = true;
  }

  /** A mount replaces a hidden path with its host's own, but must not do so for a concealed one. */
  private List<String> hiddenAndOmittedPaths() {
    ExportRoot root = tree.root();
    return Stream.concat(
            tree.scope().hidden().stream().filter(path -> !root.concealed().contains(path)),
            needs == null
                ? root.omitted().stream().map(path -> Op.OMITTED_MARK + path)
                : Stream.of(Op.FETCHES_MARK))
        .toList();
  }

  private void disconnect() {
    if (socket != null) {
      socket.close();
    }
    socket = null;
    isHandshakeDone = false;
    stream.disconnect();
  }

  /** Returns the time of the machine's start, or 0 if it is unknown. */
  private static long bootNanos() {
    try {
      String uptime = Files.readAllLines(Path.of("/proc/uptime")).getFirst();
      long seconds = Long.parseLong(uptime, 0, uptime.indexOf('.'), 10) + 1;
      return (System.currentTimeMillis() - seconds * 1_000) * 1_000_000;
    } catch (IOException unknown) {
      return 0;
    }
  }

  private static String bootId() {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/random/boot_id")).getFirst();
    } catch (IOException unknown) {
      return UUID.randomUUID().toString();
    }
  }
}
