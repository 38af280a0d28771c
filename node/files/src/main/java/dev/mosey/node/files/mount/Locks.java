package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.ByteRanges;
import dev.mosey.policy.files.LockRecovery;
import dev.mosey.policy.files.SharedMemoryFiles;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Predicate;

/** Takes the tasks' file locks on the home. */
final class Locks {
  private static final int FUSE_LK_FLOCK = 1;
  private static final long RETRY_MILLIS_MAX = 50;
  static final ByteRanges.Range WHOLE_FILE = new ByteRanges.Range(0, Long.MAX_VALUE, true);

  /** The locks of one process, or of one open file description, on one file. */
  static final class Owner {
    final Inode inode;
    final LockKind kind;
    final long id;
    final ByteRanges ranges = new ByteRanges();
    Handle handle;
    Attempt attempt;

    /** Whether the home reserves the whole file for this mount, because it is shared memory. */
    boolean excludesOtherMachines;

    boolean isSqliteIndex;

    Owner(Inode inode, LockKind kind, long id) {
      this.inode = inode;
      this.kind = kind;
      this.id = id;
    }

    boolean isSqlite() {
      return isSqliteIndex || SharedMemoryFiles.areSqliteLocks(ranges);
    }

    boolean hasExclusiveLock() {
      return ranges.all().stream().anyMatch(ByteRanges.Range::isExclusive);
    }

    boolean excludesOtherWriters() {
      return isSqlite() || ranges.all().contains(WHOLE_FILE) || excludesOtherMachines;
    }

    boolean isReclaimable() {
      return LockRecovery.isReclaimable(inode.attributes.size(), handle.isWritable(), ranges);
    }
  }

  private record Retry(LockRequest lockRequest, long dueMillis) {}

  private final FuseDevice device;
  private final InodeTable inodes;
  private final HomeLink home;
  private final Handles handles;
  private final Consistency consistency;
  private final Map<Inode, List<Owner>> owners = new HashMap<>();
  private final SqliteSurplus surplus;
  private List<Retry> retries = new ArrayList<>();

  /** For each file whose lock outlasts its closed handle, the requests that must follow. */
  private final Map<Inode, List<Runnable>> afterRelease = new HashMap<>();

  Locks(
      FuseDevice device,
      InodeTable inodes,
      HomeLink home,
      Handles handles,
      Consistency consistency) {
    this.consistency = consistency;
    this.surplus = new SqliteSurplus(home);
    this.device = device;
    this.inodes = inodes;
    this.home = home;
    this.handles = handles;
  }

  /** Handles a GETLK, SETLK or SETLKW request, whose arguments are a {@code struct fuse_lk_in}. */
  void handle(FuseRequest request, ByteBuffer in) {
    Handle handle = handles.get(in.getLong());
    long owner = in.getLong();
    long first = in.getLong();
    long last = in.getLong();
    int type = in.getInt();
    in.getInt();
    LockKind kind = (in.getInt() & FUSE_LK_FLOCK) == 0 ? LockKind.RANGE : LockKind.WHOLE_FILE;
    LockRequest lockRequest = new LockRequest(request, handle, kind, owner, type, first, last);
    handle.hasLocked = true;
    whenReleased(handle.inode, () -> execute(lockRequest));
  }

  private void whenReleased(Inode file, Runnable action) {
    if (afterRelease.containsKey(file)) {
      afterRelease.get(file).add(action);
    } else {
      action.run();
    }
  }

  private void execute(LockRequest lockRequest) {
    FuseRequest request = lockRequest.request();
    Handle handle = lockRequest.handle();
    Owner owner = find(handle.inode, lockRequest.kind(), lockRequest.owner());
    if (owner != null && surplus.exchange(owner, lockRequest)) {
      device.reply(request, 0);
    } else if (request.opcode == FuseRequest.GETLK) {
      send(Op.TEST_LOCK, lockRequest, (errno, reply) -> replyToTest(request, errno, reply));
    } else if (lockRequest.type() == Flags.F_RDLCK && owner != null && owner.hasExclusiveLock()) {
      beforeUnlock(owner, () -> lock(lockRequest));
    } else if (lockRequest.type() != Flags.F_UNLCK) {
      lock(lockRequest);
    } else {
      beforeUnlock(owner, () -> unlock(lockRequest, errno -> device.reply(request, errno)));
    }
  }

  /** Afterwards the home holds exactly the owner's ranges. Null is ignored. */
  void releaseSurplus(Owner owner) {
    surplus.release(owner);
  }

  private void send(Op op, LockRequest lockRequest, HomeLink.Reply reply) {
    home.send(begin(op, lockRequest), reply);
  }

  private HomeLink.Call begin(Op op, LockRequest lockRequest) {
    HomeLink.Call call = home.begin(op, lockRequest.request().attempt);
    call.frame.put(lockRequest.handle().number).put(lockRequest.owner()).put(lockRequest.kind());
    call.frame.put(lockRequest.type()).put(lockRequest.first()).put(lockRequest.length());
    return call;
  }

  private void replyToTest(FuseRequest request, int errno, Frame reply) {
    if (errno != 0) {
      device.reply(request, errno);
      return;
    }
    int type = reply.readInt();
    long start = reply.readLong();
    long length = reply.readLong();
    long last = length == 0 ? Long.MAX_VALUE : start + length - 1;
    device.begin().putLong(start).putLong(last).putInt(type).putInt(0);
    device.send(request);
  }

  private void lock(LockRequest lockRequest) {
    FuseRequest request = lockRequest.request();
    HomeLink.Call call = begin(Op.LOCK, lockRequest);
    if (find(lockRequest.handle().inode, lockRequest.kind(), lockRequest.owner()) == null) {
      SqliteSurplus.request(lockRequest, call.frame);
    }
    home.send(
        call,
        (errno, reply) -> {
          if (errno == 0) {
            onLocked(lockRequest, reply);
          } else if (errno == Errno.EAGAIN && mustWait(lockRequest, reply)) {
            request.isWaitingForLock = true;
            long waitedMillis = Mount.now() - request.blockedSinceMillis;
            retries.add(
                new Retry(lockRequest, Mount.now() + Math.min(RETRY_MILLIS_MAX, waitedMillis / 4)));
          } else {
            device.reply(request, errno);
          }
        });
  }

  /** LMDB's first user on a machine waits for its exclusive lock, so that it resets the mutexes. */
  private boolean mustWait(LockRequest lock, Frame refusal) {
    return lock.request().opcode == FuseRequest.SETLKW
        || (!owners.containsKey(lock.handle().inode)
            && (refusal.hasMore() ? refusal.readBoolean() : mayBeLmdb(lock)));
  }

  /** Tries to take a {@code flock} lock that lasts until its handle is released. */
  void tryLock(Handle handle, Attempt attempt, boolean isExclusive, IntConsumer callback) {
    HomeLink.Call call = home.begin(Op.LOCK, attempt);
    call.frame.put(handle.number).put(handle.number).put(LockKind.WHOLE_FILE);
    call.frame.put(isExclusive ? Flags.F_WRLCK : Flags.F_RDLCK).put(0).put(0);
    home.send(
        call,
        (errno, reply) -> {
          if (errno == 0) {
            add(handle, LockKind.WHOLE_FILE, handle.number, attempt)
                .ranges
                .lock(0, Long.MAX_VALUE, isExclusive);
          }
          callback.accept(errno);
        });
  }

  private void onLocked(LockRequest lockRequest, Frame reply) {
    Attributes attributes = Attributes.read(reply);
    boolean hasSurplus = reply.hasMore() && reply.readBoolean();
    Inode inode = lockRequest.handle().inode;
    boolean isFirst = !owners.containsKey(inode);
    Owner owner = find(inode, lockRequest.kind(), lockRequest.owner());
    if (owner == null) {
      owner =
          add(
              lockRequest.handle(),
              lockRequest.kind(),
              lockRequest.owner(),
              lockRequest.request().attempt);
    }
    owner.handle = lockRequest.handle();
    owner.attempt = lockRequest.request().attempt;
    if (hasSurplus) {
      surplus.onGranted(owner);
    }
    if (lockRequest.type() == Flags.F_RDLCK) {
      onUnlock(owner); // The request may have downgraded an exclusive lock.
    }
    owner.ranges.lock(lockRequest.first(), lockRequest.last(), lockRequest.type() == Flags.F_WRLCK);
    owner.excludesOtherMachines =
        reply.hasMore()
            ? reply.readBoolean()
            : owner.excludesOtherMachines || isSharedMemoryOnOlderHome(lockRequest);
    owner.isSqliteIndex = owner.excludesOtherMachines && holdsDatabaseOf(owner);
    Operation operation = Operation.LOCK;
    if (hasSurplus || owner.isSqlite()) {
      boolean isCurrent =
          owner.isSqliteIndex
              ? !isFirst
              : inode.reportsEveryWrite() && inode.attributes.isSameVersion(attributes);
      operation = isCurrent ? Operation.CACHED_SQLITE_LOCK : Operation.SQLITE_LOCK;
    }
    inode.onRemoteSize(attributes.size());
    inodes.store(inode, attributes);
    FuseRequest request = lockRequest.request();
    if (request.isAnswered) {
      release(request, owner, errno -> {});
    }
    consistency.acquire(operation, request, inode, () -> device.reply(request, 0));
  }

  /** The server of version 0.3.0 decides by the name, and does not report its decision. */
  private static boolean isSharedMemoryOnOlderHome(LockRequest lock) {
    return lock.kind() == LockKind.RANGE
        && (mayBeLmdb(lock)
            || SharedMemoryFiles.mayBeSqliteIndex(
                lock.handle().inode.path(), lock.first(), lock.length()));
  }

  private static boolean mayBeLmdb(LockRequest lock) {
    return SharedMemoryFiles.mayBeLmdb(lock.handle().inode.path(), lock.first(), lock.length());
  }

  /** SQLite keeps a database locked for as long as it uses the database's index. */
  private boolean holdsDatabaseOf(Owner index) {
    String database = SharedMemoryFiles.databaseOf(index.inode.path());
    return index.isSqliteIndex
        || ownersOf(index.attempt).stream()
            .anyMatch(owner -> owner.isSqlite() && owner.inode.path().equals(database));
  }

  /** Runs a change that may admit the lock's next holder. The owner is null without a lock. */
  private void beforeUnlock(Owner owner, Runnable change) {
    if (owner == null) {
      change.run();
    } else {
      Operation operation = owner.isSqlite() ? Operation.SQLITE_LOCK : Operation.LOCK;
      consistency.release(operation, owner.attempt, owner.inode, change);
    }
  }

  boolean protectsItself(Inode file) {
    return owners.getOrDefault(file, List.of()).stream().anyMatch(Owner::excludesOtherWriters);
  }

  private void unlock(LockRequest lockRequest, IntConsumer callback) {
    Owner owner = find(lockRequest.handle().inode, lockRequest.kind(), lockRequest.owner());
    if (owner == null) {
      callback.accept(0);
      return;
    }
    onUnlock(owner);
    owner.ranges.unlock(lockRequest.first(), lockRequest.last());
    if (owner.ranges.isEmpty()) {
      release(lockRequest.request(), owner, callback);
    } else {
      send(Op.LOCK, lockRequest, (errno, reply) -> callback.accept(errno));
    }
  }

  private void release(FuseRequest request, Owner owner, IntConsumer callback) {
    removeOwners(owner.inode, candidate -> candidate == owner);
    request.attempt = owner.attempt;
    LockRequest unlockRequest =
        new LockRequest(
            request, owner.handle, owner.kind, owner.id, Flags.F_UNLCK, 0, Long.MAX_VALUE);
    send(Op.LOCK, unlockRequest, (errno, reply) -> callback.accept(errno));
  }

  /** A process that closes any descriptor of a file loses its {@code fcntl} locks on that file. */
  void onClose(FuseRequest request, Inode inode, long ownerId, Runnable callback) {
    Owner owner = find(inode, LockKind.RANGE, ownerId);
    if (owner == null) {
      callback.run();
    } else {
      beforeUnlock(owner, () -> release(request, owner, errno -> callback.run()));
    }
  }

  /**
   * Releases a handle, and with it its locks on the home. The task's close has already returned.
   */
  void releaseHandle(Handle handle) {
    if (handle.hasLocked) {
      whenReleased(handle.inode, () -> syncAndRelease(handle));
    } else {
      handles.release(handle);
    }
  }

  private void syncAndRelease(Handle handle) {
    Inode file = handle.inode;
    afterRelease.put(file, new ArrayList<>());
    handle.onClosed();
    beforeUnlock(
        owners.getOrDefault(file, List.of()).stream()
            .filter(owner -> owner.handle == handle && !owner.isSqlite())
            .findAny()
            .orElse(null),
        () -> {
          onRelease(handle);
          handles.release(handle);
          afterRelease.remove(file).forEach(action -> whenReleased(file, action));
        });
  }

  /** Forgets the locks of a handle that the caller releases. */
  void onRelease(Handle handle) {
    removeOwners(handle.inode, owner -> owner.handle == handle);
  }

  /**
   * After a crash, the lock's next holder could read the files before the mount has restored them.
   * The writes made under the lock must therefore not be repeated.
   */
  private void onUnlock(Owner owner) {
    if (!owner.hasExclusiveLock()) {
      return;
    }
    UncommittedChanges changes = owner.attempt.uncommitted;
    if (!changes.writes().isEmpty()) {
      changes.discardWrites();
    }
    for (HomeLink.Call call : home.unansweredCalls(owner.attempt)) {
      if (call.op == Op.WRITE || call.op == Op.MERGE) {
        call.needsReleasedLock = true;
        changes.addUnrecoverable(call.sequence);
      }
    }
  }

  /**
   * Takes an attempt's locks again in a new session, unless another program has changed the files.
   *
   * @param oldestVersion returns a file's attributes before the attempt's uncommitted writes
   */
  void reclaim(Attempt attempt, Function<Inode, Attributes> oldestVersion) {
    for (Owner owner : ownersOf(attempt)) {
      surplus.forget(owner);
      String reason =
          "another program used the locked file "
              + FileNames.displayName(owner.inode.path())
              + " while the home node's file server was stopped";
      for (ByteRanges.Range range : owner.ranges.all()) {
        HomeLink.Call call = home.begin(Op.RECLAIM_LOCK, attempt);
        Attributes.write(call.frame, oldestVersion.apply(owner.inode));
        Attributes.write(call.frame, owner.inode.attributes)
            .put(owner.handle.number)
            .put(owner.id)
            .put(owner.kind);
        call.frame
            .put(range.isExclusive() ? Flags.F_WRLCK : Flags.F_RDLCK)
            .put(range.first())
            .put(LockRequest.lengthOf(range.first(), range.last()));
        home.send(
            call,
            (errno, reply) -> {
              if (errno != 0) {
                attempt.markLost(reason);
              }
            });
      }
    }
  }

  /** Returns the owners of an attempt's locks. */
  List<Owner> ownersOf(Attempt attempt) {
    return owners.values().stream()
        .flatMap(List::stream)
        .filter(owner -> owner.attempt == attempt)
        .toList();
  }

  Owner add(Handle handle, LockKind kind, long id, Attempt attempt) {
    Owner owner = new Owner(handle.inode, kind, id);
    owner.handle = handle;
    owner.attempt = attempt;
    handle.hasLocked = true;
    owners.computeIfAbsent(handle.inode, _ -> new ArrayList<>()).add(owner);
    return owner;
  }

  /** Returns null if the owner has no lock on the file. */
  Owner find(Inode inode, LockKind kind, long id) {
    for (Owner owner : owners.getOrDefault(inode, List.of())) {
      if (owner.kind == kind && owner.id == id) {
        return owner;
      }
    }
    return null;
  }

  private void removeOwners(Inode inode, Predicate<Owner> filter) {
    List<Owner> fileOwners = owners.get(inode);
    if (fileOwners == null) {
      return;
    }
    fileOwners.stream().filter(filter).forEach(this::onUnlock);
    fileOwners.stream().filter(filter).forEach(surplus::forget);
    if (fileOwners.removeIf(filter) && fileOwners.isEmpty()) {
      owners.remove(inode);
    }
  }

  boolean hasTimedWork() {
    return !retries.isEmpty() || !surplus.isEmpty();
  }

  /**
   * Releases surplus ranges and retries contended locks. The kernel restarts a wait that a signal
   * interrupts.
   */
  void tick() {
    surplus.releaseAll();
    List<Retry> pendingRetries = retries;
    retries = new ArrayList<>();
    for (Retry retry : pendingRetries) {
      FuseRequest request = retry.lockRequest().request();
      if (request.isInterrupted || request.isAnswered) {
        device.reply(request, Errno.EINTR);
      } else if (Mount.now() >= retry.dueMillis()) {
        lock(retry.lockRequest());
      } else {
        retries.add(retry);
      }
    }
  }
}
