package dev.mosey.node.files.server;

import dev.mosey.node.files.tree.NestedMounts;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Passes each request of a session to the thread of its file system, so that a stalled sshfs or NFS
 * mount blocks only the tasks that use it. Runs on the session's thread.
 */
final class RequestRouter {
  private final RequestHandler local;
  private final NestedMounts mounts;
  private final Executor sessionThread;
  private final Consumer<Frame> remoteReplies;
  private final Map<String, RemoteDisk> byMountPoint = new HashMap<>();
  private final Map<Long, RemoteDisk> byHandle = new ConcurrentHashMap<>();

  RequestRouter(
      RequestHandler local,
      NestedMounts mounts,
      ChangeFeed feed,
      Consumer<Frame> mount,
      Executor sessionThread) {
    this.local = local;
    this.mounts = mounts;
    this.sessionThread = sessionThread;
    this.remoteReplies =
        frame ->
            sessionThread.execute(() -> {
              feed.flush();
              mount.accept(frame);
            });
  }

  void route(Frame request) {
    if (byMountPoint.isEmpty() && mounts.remotePathsById().isEmpty()) {
      local.handle(request);
      return;
    }
    Frame fields = request.reread();
    Op op = fields.readEnum(Op.ALL);
    fields.readLong();
    long attempt = fields.readLong();
    switch (op) {
      case ATTACH, LOCATE, VERIFY, UNWATCH, UNPARK_LOCKS, NEED -> local.handle(request);
      case COMMIT, DETACH, BARRIER, MARK -> afterRemoteDisks(op, attempt, request);
      case READ, WRITE, MERGE, RELEASE, LOCK, TEST_LOCK, PARK_LOCK, ADOPT_LOCK, RECLAIM_LOCK -> {
        if (op == Op.RECLAIM_LOCK) {
          CrashRepair.readVersions(fields);
        }
        long handle = fields.readLong();
        execute(
            op == Op.RELEASE ? byHandle.remove(handle) : byHandle.get(handle), attempt, request);
      }
      default -> routeByTarget(op, attempt, fields, request);
    }
  }

  private void routeByTarget(Op op, long attempt, Frame fields, Frame request) {
    RemoteDisk disk = diskOf(Target.read(fields));
    if (disk == null && (op == Op.RENAME || op == Op.LINK)) {
      fields.readString();
      disk = diskOf(Target.read(fields));
    }
    execute(disk, attempt, request);
    if (disk != null && (op == Op.OPEN || op == Op.CREATE || op == Op.TMPFILE)) {
      long handle =
          op == Op.CREATE ? Creation.read(fields.readString(), fields).handle() : fields.readLong();
      byHandle.put(handle, disk);
      disk.submit(handler -> {
        if (!handler.isOpen(handle)) {
          byHandle.remove(handle);
        }
      });
    }
  }

  /** Returns null for a local file. */
  private RemoteDisk diskOf(Target target) {
    if (target.handle() != 0) {
      return byHandle.get(target.handle());
    }
    String mountPoint = mounts.remoteMountOf(target.path());
    return mountPoint == null
        ? null
        : byMountPoint.computeIfAbsent(
            mountPoint, _ -> new RemoteDisk(local.forRemoteDisk(remoteReplies), sessionThread));
  }

  private void execute(RemoteDisk disk, long attempt, Frame request) {
    if (disk == null) {
      local.handle(request);
      return;
    }
    if (attempt != 0) {
      disk.attempts.add(attempt);
    }
    disk.submit(handler -> handler.handle(request));
  }

  /** Executes a request that must follow all earlier changes of its attempt. */
  private void afterRemoteDisks(Op op, long attempt, Frame request) {
    Frame failures = new Frame();
    Consumer<RequestHandler> step =
        op == Op.COMMIT ? handler -> handler.commit(attempt, failures) : handler -> {};
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    for (RemoteDisk disk : byMountPoint.values()) {
      if (disk.attempts.contains(attempt)) {
        done = done.thenCompose(_ -> disk.submit(step));
      }
    }
    done.thenRun(() -> {
      local.handle(request.followedBy(failures));
      releaseDetached();
    });
  }

  /** Releases the files and locks of attempts that have been superseded. */
  void fence() {
    local.fence();
    releaseDetached();
  }

  private void releaseDetached() {
    for (RemoteDisk disk : byMountPoint.values()) {
      for (long attempt : List.copyOf(disk.attempts)) {
        if (!local.isAttached(attempt)) {
          disk.attempts.remove(attempt);
          disk.submit(handler -> handler.detach(attempt));
        }
      }
    }
  }

  void closeIdleScans() {
    local.closeIdleScans();
    byMountPoint.values().stream()
        .filter(RemoteDisk::isIdle)
        .forEach(disk -> disk.submit(RequestHandler::closeIdleScans));
  }

  /** Makes all executed requests durable. */
  void sync() throws IOException {
    local.sync();
    for (Map.Entry<String, RemoteDisk> disk : byMountPoint.entrySet()) {
      if (!disk.getValue().attempts.isEmpty() && !disk.getValue().sync()) {
        throw new IOException(FileNames.displayName(disk.getKey()) + " is not responding");
      }
    }
  }

  void close() {
    local.close();
    byMountPoint.values().forEach(disk -> disk.submit(RequestHandler::close));
    mounts.close();
  }
}
