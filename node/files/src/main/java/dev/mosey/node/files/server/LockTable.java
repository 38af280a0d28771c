package dev.mosey.node.files.server;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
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

  private record Holder(Descriptor descriptor, long handle, long attempt) {}

  private record StandIn(Descriptor realFile, Descriptor memoryFile) {}

  private final ExportTree tree;
  private final NativeBuffer flock = new NativeBuffer(32);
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
    Descriptor descriptor = holder == null ? open(handle, request) : holder.descriptor();
    holders.put(owner, new Holder(descriptor, handle.number(), attempt));
    try {
      if (request.kind() == LockKind.RANGE) {
        fcntl(descriptor, F_OFD_SETLK, request.type(), request.start(), request.length());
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
    holders.put(key, new Holder(descriptor, handle.number(), attempt));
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
    if (request.kind() == LockKind.RANGE
        && (standIns.containsKey(handle.id())
            || SharedMemoryFiles.isSqlite(handle.path())
            || SharedMemoryFiles.isLmdb(handle.path(), request.start(), request.length()))) {
      StandIn standIn = standIns.computeIfAbsent(handle.id(), unused -> lockForSession(handle));
      return tree.reopen(standIn.memoryFile(), Flags.O_RDWR);
    }
    return reopen(handle.descriptor(), Flags.O_RDWR, Flags.O_RDONLY, Flags.O_WRONLY);
  }

  private StandIn lockForSession(OpenFiles.Handle handle) {
    Descriptor realFile = tree.reopen(handle.descriptor(), Flags.O_RDWR);
    try {
      fcntl(realFile, F_OFD_SETLK, Flags.F_WRLCK, 0, 0);
      return new StandIn(
          realFile, new Descriptor((int) Libc.MEMFD_CREATE.call(tree.name("locks"), 0)));
    } catch (Errno inUseElsewhere) {
      realFile.close();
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
