package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.undo.UndoLog;
import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.files.undo.UndoRecorder;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.node.files.wire.NeedAnswer;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.files.FileVersions;
import dev.mosey.policy.files.Need;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Consumer;

/** Checks that the requests of one session come from current attempts, and executes them. */
final class RequestHandler {
  private static final Executor SYNC_THREADS =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().factory());

  private final Grants.Client client;
  private final Grants grants;
  private final Consumer<Frame> mount;
  private final Executor sessionThread;
  private final ExportTree tree;
  private final ChangeFeed feed;
  private final SilentChanges silentChanges;
  private final OpenFileChanges openFileChanges;
  private final UndoLogs undoLogs;
  private final UndoRecorder undo;
  private final OpenFiles files;
  private final LockTable locks;
  private final DirtyFiles dirtyFiles;
  private final CrashRepair repair;
  private final DirectoryScans scans = new DirectoryScans();
  private final FileOperations fileOperations;
  private final DirectoryOperations directoryOperations;
  private final Map<Long, AttemptKey> attempts;
  private final InitialVersions initialVersions;
  private CopyNeeds needs;
  private boolean mayStall;

  RequestHandler(
      Grants.Client client,
      Grants grants,
      UndoLogs undoLogs,
      InitialVersions initialVersions,
      ExportTree tree,
      ChangeFeed feed,
      Consumer<Frame> mount,
      Executor sessionThread,
      Map<Long, AttemptKey> attempts) {
    this.attempts = attempts;
    this.initialVersions = initialVersions;
    this.client = client;
    this.grants = grants;
    this.tree = tree;
    this.feed = feed;
    this.mount = mount;
    this.sessionThread = sessionThread;
    this.silentChanges = new SilentChanges(tree);
    this.undoLogs = undoLogs;
    this.undo = new UndoRecorder(tree);
    this.files = new OpenFiles(tree);
    this.openFileChanges = new OpenFileChanges(tree, files, mount);
    this.locks = new LockTable(tree);
    this.dirtyFiles = new DirtyFiles(tree);
    this.fileOperations =
        new FileOperations(
            tree, files, silentChanges, openFileChanges, undo, initialVersions, dirtyFiles);
    this.directoryOperations =
        new DirectoryOperations(tree, files, feed, openFileChanges, undo, dirtyFiles, scans);
    this.repair = new CrashRepair(tree, fileOperations, initialVersions, dirtyFiles, undo);
  }

  /**
   * Returns a handler of the same attempts for a {@link RemoteDisk}. The consumer is thread-safe.
   */
  RequestHandler forRemoteDisk(Consumer<Frame> replies) {
    ExportTree copy = tree.copy();
    RequestHandler handler =
        new RequestHandler(
            client,
            grants,
            undoLogs,
            initialVersions,
            copy,
            ChangeFeed.withoutWatches(copy, replies),
            replies,
            Runnable::run,
            attempts);
    handler.mayStall = true;
    return handler;
  }

  /** The argument is null unless the session serves a copy that fetches files. */
  void answerNeedsWith(CopyNeeds copyNeeds) {
    needs = copyNeeds;
  }

  boolean isAttached(long attempt) {
    return attempts.containsKey(attempt);
  }

  boolean isOpen(long handle) {
    return files.find(new Target(handle, "", FileId.ANY)) != null;
  }

  /** Syncs an attempt's changes on this thread, and appends any failures to the frame. */
  void commit(long attempt, Frame failures) {
    dirtyFiles.prepareCommit(attempt, failures).forEach(Runnable::run);
  }

  void sync() {
    tree.sync();
  }

  /** Called about once per second. */
  void reportOpenFiles() {
    openFileChanges.reportChanged();
  }

  void closeIdleScans() {
    scans.closeIdle();
  }

  /** Thread-safe. */
  boolean hasAttempts() {
    return !attempts.isEmpty();
  }

  /** Releases the files and locks of attempts that have been superseded. */
  void fence() {
    attempts.forEach((number, key) -> {
      if (!grants.allows(key, client)) {
        detach(number);
      }
    });
  }

  void close() {
    locks.releaseAll(attempt -> true);
    files.releaseAll(attempt -> true);
    feed.close();
    scans.close();
  }

  void handle(Frame request) {
    Op op = request.readEnum(Op.ALL);
    long call = request.readLong();
    long attempt = request.readLong();
    if (op == Op.RELEASE) {
      long handle = request.readLong();
      locks.releaseHandle(handle);
      files.release(handle);
    } else if (op == Op.UNWATCH) {
      feed.unwatch(FileId.read(request));
    } else {
      try {
        Frame reply = reply(call, 0);
        authorize(op, attempt);
        if (op == Op.FSYNC) {
          feed.flush(); // A late notice would make the kernel discard the size that it fetches
          // next.
          syncInBackground(call, fileOperations.openForSync(request));
          return;
        }
        if (op == Op.NEED) {
          answerInBackground(request, reply);
          return;
        }
        if (op == Op.COMMIT) {
          commitInBackground(attempt, request, reply);
          return;
        }
        if (op.isChange()) {
          change(op, attempt, request, reply);
        } else {
          execute(op, attempt, request, reply);
        }
        mount.accept(reply);
      } catch (Errno e) {
        if (op.isRecovery()) {
          detach(attempt); // The attempt's next changes are already on their way.
        }
        Frame failure = reply(call, e.number());
        if (e.number() == Errno.ESTALE) {
          feed.flush();
          failure.put(namesRemovedDirectory(op, fieldsOf(request)));
        } else if (e.number() == Op.OUTDATED) {
          failure.put(feed.flush());
        } else if (op == Op.LOCK && e.number() == Errno.EAGAIN) {
          Frame fields = fieldsOf(request);
          failure.put(
              locks.isLmdbBusy(files.get(fields.readLong()), LockTable.Request.read(fields)));
        }
        mount.accept(failure);
      }
    }
  }

  private static Frame fieldsOf(Frame request) {
    Frame fields = request.reread();
    fields.readEnum(Op.ALL);
    fields.readLong(); // call
    fields.readLong(); // attempt
    return fields;
  }

  private boolean namesRemovedDirectory(Op op, Frame request) {
    return switch (op) {
      case LIST, LOOKUP, STAT, CREATE, MKNOD, SYMLINK, LINK, REMOVE, RENAME ->
          feed.wasRemoved(Target.read(request));
      default -> false;
    };
  }

  private static Frame reply(long call, int errno) {
    return Frame.of(Notice.REPLY).put(call).put(errno);
  }

  /** Another disk's thread may have detached the attempt since it was authorized. */
  private AttemptKey keyOf(long attempt) {
    AttemptKey key = attempts.get(attempt);
    if (key == null) {
      throw new Errno(Op.FENCED);
    }
    return key;
  }

  private void authorize(Op op, long attempt) {
    if (op == Op.ATTACH) {
      return;
    }
    AttemptKey key = attempts.get(attempt);
    boolean isAllowed =
        attempt == 0 ? !op.isChange() && hasAttempts() : key != null && grants.allows(key, client);
    if (!isAllowed) {
      throw new Errno(Op.FENCED);
    }
  }

  /** A rollback takes the same lock, so no change of a superseded attempt can follow it. */
  private void change(Op op, long attempt, Frame request, Frame reply) {
    UndoLog log = undoLogs.of(keyOf(attempt).task());
    if (mayStall && !log.isRecording()) {
      // A stall under the lock would also block the session's thread.
      undo.record(log, () -> execute(op, attempt, request, reply));
      return;
    }
    synchronized (log) {
      authorize(op, attempt);
      if (op == Op.MARK) {
        undoLogs.awaitDirectory(keyOf(attempt).task());
        mark(log, request.readString());
      } else {
        undo.record(log, () -> execute(op, attempt, request, reply));
      }
    }
  }

  private static void mark(UndoLog log, String mark) {
    if (!ExportScope.isName(mark)) {
      throw new Errno(Errno.EINVAL);
    }
    try {
      log.mark(mark);
    } catch (IOException e) {
      throw new Errno(Errno.EIO);
    }
  }

  private void execute(Op op, long attempt, Frame request, Frame reply) {
    if (op == Op.OPEN || op == Op.LOOKUP || op == Op.LIST) {
      feed.flush(); // The mount checks the path that led to the request.
    }
    switch (op) {
      case ATTACH -> attach(attempt, request, reply);
      case DETACH -> detach(attempt);
      case BARRIER -> reply.put(feed.flush());
      case VERIFY -> {
        feed.flush();
        silentChanges.verify(mount, reply);
      }
      case LIST -> directoryOperations.list(request, reply);
      case LOOKUP -> directoryOperations.lookup(request, reply);
      case LOCATE -> reply.put(feed.locate(Target.read(request)));
      case STAT -> fileOperations.stat(request, reply);
      case STATFS -> fileOperations.statfs(request, reply);
      case OPEN -> fileOperations.open(attempt, request, reply);
      case READ -> fileOperations.read(request, reply);
      case WRITE -> fileOperations.write(attempt, request, reply);
      case MERGE -> fileOperations.merge(attempt, request, reply);
      case SETATTR -> fileOperations.setAttributes(attempt, request, reply);
      case GET_XATTR -> fileOperations.getXattr(request, reply);
      case SET_XATTR -> fileOperations.setXattr(attempt, request, reply);
      case FALLOCATE -> fileOperations.fallocate(attempt, request, reply);
      case TEST_LOCK ->
          locks.test(files.get(request.readLong()), LockTable.Request.read(request), reply);
      case LOCK -> lock(attempt, request, reply);
      case RECLAIM_LOCK -> reclaimLock(attempt, request);
      case CHECK_VERSION -> repair.checkVersion(request);
      case CHECK_ENTRY -> repair.checkEntry(request);
      case CHECK_NOT_APPENDED -> repair.checkNotAppended(request);
      case RESTORE_END, RESTORE_RANGE -> repair.restore(op, attempt, request);
      case PARK_LOCK, ADOPT_LOCK -> handOver(op, attempt, request, reply);
      case UNPARK_LOCKS -> reply.put(grants.parkedLocks().release(keyOf(attempt).task()));
      case CREATE, MKNOD, SYMLINK, LINK, REMOVE ->
          directoryOperations.change(op, attempt, request, reply);
      case TMPFILE -> directoryOperations.createUnnamed(attempt, request, reply);
      case RENAME -> directoryOperations.rename(attempt, request, reply);
      case UNWATCH, RELEASE, FSYNC, COMMIT, MARK, NEED ->
          throw new IllegalArgumentException(op.name());
    }
  }

  private void attach(long attempt, Frame request, Frame reply) {
    AttemptKey key = AttemptKey.parse(request.readString());
    if (!grants.await(key, client)) {
      throw new Errno(Op.FENCED);
    }
    attempts.put(attempt, key);
    if (request.readBoolean()) {
      dirtyFiles.addUnknown(attempt);
    }
    tree.refreshHiddenLinks();
    long removals = feed.flush();
    silentChanges.report(mount);
    for (String directory : tree.scope().directories()) {
      Attributes.write(reply, tree.find(Flags.AT_FDCWD, directory));
    }
    reply.put(true).put(removals);
  }

  void detach(long attempt) {
    attempts.remove(attempt);
    dirtyFiles.forget(attempt);
    locks.releaseAll(number -> number == attempt);
    files.releaseAll(number -> number == attempt);
  }

  /** The new holder of a lock must see all changes of the previous holder. */
  private void lock(long attempt, Frame request, Frame reply) {
    OpenFiles.Handle handle = files.get(request.readLong());
    LockTable.Request lock = LockTable.Request.read(request);
    locks.set(handle, attempt, lock);
    boolean hasSecondRange =
        request.hasMore()
            && locks.trySet(
                handle, attempt, lock.withRange(request.readLong(), request.readLong()));
    if (lock.type() != Flags.F_UNLCK) {
      feed.flush();
      if (!locks.isSqlite(handle, lock)) {
        openFileChanges.reportAll();
      }
    }
    Attributes.write(reply, tree.describe(handle.descriptor()))
        .put(hasSecondRange)
        .put(locks.hasStandIn(handle));
  }

  private void reclaimLock(long attempt, Frame request) {
    FileVersions expected = CrashRepair.readVersions(request);
    OpenFiles.Handle handle = files.get(request.readLong());
    locks.set(handle, attempt, LockTable.Request.read(request));
    repair.requireVersion(handle.descriptor(), expected);
  }

  private void handOver(Op op, long attempt, Frame request, Frame reply) {
    OpenFiles.Handle handle = files.get(request.readLong());
    long owner = request.readLong();
    LockKind kind = request.readEnum(LockKind.ALL);
    AttemptKey key = keyOf(attempt);
    if (op == Op.PARK_LOCK) {
      grants
          .parkedLocks()
          .park(
              key,
              request.readString(),
              locks.holderOf(handle, owner, kind),
              request.remainingBytes());
      return;
    }
    Descriptor parked = grants.parkedLocks().adopt(key.task(), request.readString(), reply);
    if (parked != null) {
      locks.adopt(handle, attempt, owner, kind, parked);
    }
  }

  private void commitInBackground(long attempt, Frame request, Frame reply) {
    if (request.readBoolean()) {
      dirtyFiles.addUnknown(attempt);
    }
    UndoLog log = undoLogs.of(keyOf(attempt).task());
    ByteBuffer remoteFailures = request.remainingBytes();
    reply.putRest(remoteFailures, 0, remoteFailures.limit());
    List<Runnable> steps = dirtyFiles.prepareCommit(attempt, reply);
    SYNC_THREADS.execute(() -> {
      log.sync();
      steps.forEach(Runnable::run);
      sessionThread.execute(() -> mount.accept(reply));
    });
  }

  private void answerInBackground(Frame request, Frame reply) {
    String task = keyOf(request.readLong()).task();
    Need need;
    try {
      need = Need.parse(request.readString());
    } catch (IllegalArgumentException malformed) {
      throw new Errno(Errno.EINVAL);
    }
    CompletableFuture<CopyNeeds.Answer> answer =
        needs == null || !tree.scope().allows(need.path())
            ? CompletableFuture.completedFuture(
                new CopyNeeds.Answer(NeedAnswer.READY, /* isComplete= */ true, ""))
            : needs.answer(task, need);
    answer.thenAcceptAsync(
        result -> {
          feed.flush(); // The mount must hear of the fetched files first.
          mount.accept(reply.put(result.kind()).put(result.isComplete()).put(result.skipped()));
        },
        sessionThread);
  }

  private void syncInBackground(long call, Descriptor file) {
    SYNC_THREADS.execute(() -> {
      int errno = (int) -Libc.FSYNC.tryCall(file.number());
      file.close();
      sessionThread.execute(() -> mount.accept(reply(call, errno)));
    });
  }
}
