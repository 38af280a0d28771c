package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.policy.files.SharedMemoryFiles;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/**
 * The locks of one session. Each owner gets its own open file description, so the home's kernel
 * arbitrates between the owners on all hosts and the programs on the home.
 *
 * <p>{@link SharedMemoryFiles} are not coherent between machines. A session therefore locks the
 * whole of such a file exclusively, and its owners take their locks on a private stand-in.
 */
final class LockTable {
  private static final int F_OFD_GETLK = 36;
  private static final int F_OFD_SETLK = 37;
  private static final int LOCK_SH = 1;
  private static final int LOCK_EX = 2;
  private static final int LOCK_NB = 4;

  /** LMDB initializes a lock file within this time of its creation. */
  private static final long LMDB_START_MILLIS = 1_000;

  /** A range of 0 bytes reaches to the end of the file. */
  record Request(LockKind kind, long owner, int type, long start, long length) {
    static Request read(Frame frame) {
      long owner = frame.readLong();
      return new Request(
          frame.readEnum(LockKind.ALL), owner, frame.readInt(), frame.readLong(), frame.readLong());
    }

    Request withRange(long newStart, long newLength) {
      return new Request(kind, owner, type, newStart, newLength);
    }

    boolean releasesAll() {
      return type == Flags.F_UNLCK && start == 0 && length == 0;
    }
  }

  private record Owner(FileId file, LockKind kind, long owner) {}

  private record Holder(
      Descriptor descriptor, long handle, long attempt, boolean wasEmptyLockFile) {}

  /** The database is null unless the file is SQLite's index. */
  private record StandIn(Descriptor realFile, Descriptor memoryFile, FileId database) {}

  private final ExportTree tree;
  private final NativeBuffer flock = new NativeBuffer(32);
  private final NativeBuffer header = new NativeBuffer(Integer.BYTES);
  private final Map<Owner, Holder> holders = new HashMap<>();
  private final Map<FileId, StandIn> standIns = new HashMap<>();

  LockTable(ExportTree tree) {
    this.tree = tree;
  }

  /** Takes, changes or releases a lock without waiting. */
  void set(OpenFiles.Handle handle, long attempt, Request request) {
    Owner owner = new Owner(handle.id(), request.kind(), request.owner());
    Holder holder = holders.get(owner);
    if (request.releasesAll() || (holder == null && request.type() == Flags.F_UNLCK)) {
      release(owner);
      return;
    }
    Descriptor descriptor = holder == null ? null : holder.descriptor();
    if (needsStandIn(handle, request, holder)) {
      standIns.put(handle.id(), lockForSession(handle, descriptor));
      holders.remove(owner);
      descriptor = null;
    }
    descriptor = descriptor == null ? open(handle, request) : descriptor;
    boolean isEmptyLockFile = mayBeLmdb(handle, request) && tree.describe(descriptor).size() == 0;
    holders.put(owner, new Holder(descriptor, handle.number(), attempt, isEmptyLockFile));
    try {
      if (request.kind() == LockKind.RANGE) {
        fcntl(descriptor, F_OFD_SETLK, request.type(), request.start(), request.length());
        if (holder == null && needsStandIn(handle, request, /* holder= */ null)) {
          throw new Errno(Errno.EAGAIN); // Another machine has just initialized the file.
        }
      } else {
        int type = request.type() == Flags.F_RDLCK ? LOCK_SH : LOCK_EX;
        Libc.FLOCK.call(descriptor.number(), type | LOCK_NB);
      }
    } catch (Errno e) {
      if (holder == null) {
        release(owner);
      }
      throw e;
    }
  }

  /** A new lock file of LMDB is recognized when its creator downgrades the first lock. */
  private boolean needsStandIn(OpenFiles.Handle handle, Request request, Holder holder) {
    if (request.kind() != LockKind.RANGE || request.type() == Flags.F_UNLCK || hasStandIn(handle)) {
      return false;
    }
    if (SharedMemoryFiles.mayBeSqliteIndex(handle.path(), request.start(), request.length())) {
      return holder == null && databaseOf(handle) != null;
    }
    // A mount of version 0.3.0 has only extended the file by then.
    return mayBeLmdb(handle, request)
        && (startsWith(handle, SharedMemoryFiles.LMDB_MAGIC)
            || (holder != null && holder.wasEmptyLockFile() && startsWith(handle, 0)));
  }

  private static boolean mayBeLmdb(OpenFiles.Handle handle, Request request) {
    return request.kind() == LockKind.RANGE
        && SharedMemoryFiles.mayBeLmdb(handle.path(), request.start(), request.length());
  }

  private boolean startsWith(OpenFiles.Handle handle, int word) {
    long count =
        Libc.PREAD.tryCall(handle.descriptor().number(), header.address(), Integer.BYTES, 0);
    return count == Integer.BYTES && header.bytes().getInt(0) == word;
  }

  private FileId databaseOf(OpenFiles.Handle index) {
    String path = SharedMemoryFiles.databaseOf(index.path());
    Attributes database = path == null ? null : tree.find(Flags.AT_FDCWD, path);
    return database == null ? null : database.id();
  }

  /** Returns whether a refused lock is LMDB's, or is on a file that LMDB may be initializing. */
  boolean isLmdbBusy(OpenFiles.Handle handle, Request request) {
    if (!mayBeLmdb(handle, request)) {
      return false;
    }
    long ageMillis = System.currentTimeMillis() - handle.id().birthNanos() / 1_000_000;
    return startsWith(handle, SharedMemoryFiles.LMDB_MAGIC)
        || Math.abs(ageMillis) < LMDB_START_MILLIS;
  }

  /** Returns whether this session excludes all other machines from the file. */
  boolean hasStandIn(OpenFiles.Handle handle) {
    return standIns.containsKey(handle.id());
  }

  /** Returns whether a granted lock is SQLite's, which protects only its database. */
  boolean isSqlite(OpenFiles.Handle handle, Request request) {
    StandIn standIn = standIns.get(handle.id());
    return standIn == null
        ? SharedMemoryFiles.mayBeSqliteLock(request.start(), request.length())
        : holders.containsKey(new Owner(standIn.database(), LockKind.RANGE, request.owner()));
  }

  /** Like {@link #set}, but returns whether it succeeded. */
  boolean trySet(OpenFiles.Handle handle, long attempt, Request request) {
    try {
      set(handle, attempt, request);
      return true;
    } catch (Errno taken) {
      return false;
    }
  }

  /** Appends the type, start and length of a conflicting lock to a reply. */
  void test(OpenFiles.Handle handle, Request request, Frame reply) {
    Holder holder = holders.get(new Owner(handle.id(), LockKind.RANGE, request.owner()));
    StandIn standIn = standIns.get(handle.id());
    Descriptor file = standIn == null ? handle.descriptor() : standIn.memoryFile();
    Descriptor descriptor = holder == null ? file : holder.descriptor();
    fcntl(descriptor, F_OFD_GETLK, request.type(), request.start(), request.length());
    ByteBuffer conflict = flock.bytes();
    reply.put(conflict.getShort(0)).put(conflict.getLong(8)).put(conflict.getLong(16));
  }

  /** Returns the descriptor that holds an owner's locks. */
  Descriptor holderOf(OpenFiles.Handle handle, long owner, LockKind kind) {
    Holder holder = holders.get(new Owner(handle.id(), kind, owner));
    if (holder == null || standIns.containsKey(handle.id())) {
      throw new Errno(Errno.EINVAL);
    }
    return holder.descriptor();
  }

  /** Assigns a descriptor that already holds locks to an owner. */
  void adopt(
      OpenFiles.Handle handle, long attempt, long owner, LockKind kind, Descriptor descriptor) {
    Owner key = new Owner(handle.id(), kind, owner);
    release(key);
    holders.put(
        key, new Holder(descriptor, handle.number(), attempt, /* wasEmptyLockFile= */ false));
  }

  void releaseHandle(long handle) {
    releaseIf(holder -> holder.handle() == handle);
  }

  void releaseAll(LongPredicate attemptFilter) {
    releaseIf(holder -> attemptFilter.test(holder.attempt()));
  }

  private void releaseIf(Predicate<Holder> condition) {
    for (Owner owner : List.copyOf(holders.keySet())) {
      if (condition.test(holders.get(owner))) {
        release(owner);
      }
    }
  }

  private void release(Owner owner) {
    Holder holder = holders.remove(owner);
    if (holder != null) {
      holder.descriptor().close();
    }
    StandIn standIn = standIns.get(owner.file());
    if (standIn != null
        && holders.keySet().stream().noneMatch(o -> o.file().equals(owner.file()))) {
      standIns.remove(owner.file());
      standIn.memoryFile().close();
      standIn.realFile().close();
    }
  }

  private Descriptor open(OpenFiles.Handle handle, Request request) {
    // NFS emulates flock with fcntl, so an exclusive lock needs write access there.
    if (request.kind() == LockKind.WHOLE_FILE && !ChangeFeed.isRemote(tree, handle.descriptor())) {
      return reopen(handle.descriptor(), Flags.O_RDONLY, Flags.O_WRONLY);
    }
    if (request.kind() == LockKind.RANGE && hasStandIn(handle)) {
      return tree.reopen(standIns.get(handle.id()).memoryFile(), Flags.O_RDWR);
    }
    return reopen(handle.descriptor(), Flags.O_RDWR, Flags.O_RDONLY, Flags.O_WRONLY);
  }

  /** Takes over the descriptor that already holds a lock on the file, unless that is null. */
  private StandIn lockForSession(OpenFiles.Handle handle, Descriptor held) {
    Descriptor realFile = held != null ? held : tree.reopen(handle.descriptor(), Flags.O_RDWR);
    try {
      fcntl(realFile, F_OFD_SETLK, Flags.F_WRLCK, 0, 0);
      return new StandIn(
          realFile,
          new Descriptor((int) Libc.MEMFD_CREATE.call(tree.name("locks"), 0)),
          databaseOf(handle));
    } catch (Errno inUseElsewhere) {
      if (held == null) {
        realFile.close();
      }
      throw inUseElsewhere;
    }
  }

  /** Opens the file in the first of the modes that is permitted. */
  private Descriptor reopen(Descriptor file, int... modes) {
    for (int i = 0; ; i++) {
      try {
        return tree.reopen(file, modes[i]);
      } catch (Errno e) {
        if (i == modes.length - 1) {
          throw e;
        }
      }
    }
  }

  private void fcntl(Descriptor file, int command, int type, long start, long length) {
    flock.bytes().putLong(0, 0).putShort(0, (short) type);
    flock.bytes().putLong(8, start).putLong(16, length).putLong(24, 0);
    Libc.FCNTL.call(file.number(), command, flock.address());
  }
}
