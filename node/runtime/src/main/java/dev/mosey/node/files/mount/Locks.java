package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.ByteRanges;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.function.Predicate;

/** Takes the tasks' file locks on the home, and keeps the caches coherent around them. */
final class Locks {
  private static final int FUSE_LK_FLOCK = 1;
  private static final long RETRY_MILLIS_MAX = 50;

  /** The locks of one process, or of one open file description, on one file. */
  static final class Owner {
    final Inode inode;
    final LockKind kind;
    final long id;
    final ByteRanges ranges = new ByteRanges();
    Handle handle;
    Attempt attempt;

    Owner(Inode inode, LockKind kind, long id) {
      this.inode = inode;
      this.kind = kind;
      this.id = id;
    }
  }

  private record Wanted(
      FuseRequest request,
      Handle handle,
      LockKind kind,
      long owner,
      int type,
      long first,
      long last) {
    long length() {
      return last == Long.MAX_VALUE ? 0 : last - first + 1;
    }
  }

  private record Retry(Wanted wanted, long dueMillis) {}

  private final FuseDevice device;
  private final InodeTable inodes;
  private final Listings listings;
  private final HomeLink home;
  private final Handles handles;
  private final Notifier notifier;
  private final Map<Inode, List<Owner>> owners = new HashMap<>();
  private List<Retry> retries = new ArrayList<>();

  Locks(
      FuseDevice device,
      InodeTable inodes,
      Listings listings,
      HomeLink home,
      Handles handles,
      Notifier notifier) {
    this.device = device;
    this.inodes = inodes;
    this.listings = listings;
    this.home = home;
    this.handles = handles;
    this.notifier = notifier;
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
    Wanted wanted = new Wanted(request, handle, kind, owner, type, first, last);
    handle.hasLocked = true;
    if (request.opcode == FuseRequest.GETLK) {
      send(Op.TEST_LOCK, wanted, (errno, reply) -> answerTest(request, errno, reply));
    } else if (type != Flags.F_UNLCK) {
      lock(wanted);
    } else {
      if (handle.inode.hasWriter() && !isSharedMemory(handle.inode)) {
        inodes.changed(handle.inode); // This writes the dirty pages of shared mappings.
      }
      notifier.then(() -> unlock(wanted, errno -> device.answer(request, errno)));
    }
  }

  private void send(Op op, Wanted wanted, HomeLink.Reply reply) {
    handles.whenOpen(
        wanted.handle(),
        errno -> {
          if (errno != 0) {
            reply.accept(errno, new Frame(0));
            return;
          }
          HomeLink.Call call = home.begin(op, wanted.request().attempt);
          call.frame.put(wanted.handle().number).put(wanted.owner()).put(wanted.kind());
          call.frame.put(wanted.type()).put(wanted.first()).put(wanted.length());
          home.send(call, reply);
        });
  }

  private void answerTest(FuseRequest request, int errno, Frame reply) {
    if (errno != 0) {
      device.answer(request, errno);
      return;
    }
    int type = reply.integer();
    long start = reply.number();
    long length = reply.number();
    long last = length == 0 ? Long.MAX_VALUE : start + length - 1;
    device.begin().putLong(start).putLong(last).putInt(type).putInt(0);
    device.send(request);
  }

  private void lock(Wanted wanted) {
    FuseRequest request = wanted.request();
    send(
        Op.LOCK,
        wanted,
        (errno, reply) -> {
          if (errno == 0) {
            locked(wanted, Attributes.read(reply));
          } else if (errno == Errno.EAGAIN && request.opcode == FuseRequest.SETLKW) {
            request.isWaitingForLock = true;
            long waited = Mount.now() - request.blockedSinceMillis;
            retries.add(new Retry(wanted, Mount.now() + Math.min(RETRY_MILLIS_MAX, waited / 4)));
          } else {
            device.answer(request, errno);
          }
        });
  }

  private void locked(Wanted wanted, Attributes now) {
    Inode inode = wanted.handle().inode;
    boolean isFirst = !owners.containsKey(inode);
    Owner owner = find(inode, wanted.kind(), wanted.owner());
    if (owner == null) {
      owner = add(wanted.handle(), wanted.kind(), wanted.owner(), wanted.request().attempt);
    }
    owner.handle = wanted.handle();
    owner.attempt = wanted.request().attempt;
    owner.ranges.lock(wanted.first(), wanted.last(), wanted.type() == Flags.F_WRLCK);
    inodes.store(inode, now);
    if (isFirst || !isSharedMemory(inode)) {
      inodes.changed(inode);
    }
    if (wanted.request().isAnswered) {
      release(wanted.request(), owner, errno -> {});
    } else {
      listings.barrier(() -> device.answer(wanted.request(), 0));
    }
  }

  /** While this host has locks on SQLite's shared memory, no other machine can use that file. */
  private static boolean isSharedMemory(Inode inode) {
    return !inode.links.isEmpty() && inode.links.getLast().name().endsWith("-shm");
  }

  private void unlock(Wanted wanted, IntConsumer next) {
    Owner owner = find(wanted.handle().inode, wanted.kind(), wanted.owner());
    if (owner == null) {
      next.accept(0);
      return;
    }
    owner.ranges.unlock(wanted.first(), wanted.last());
    if (owner.ranges.isEmpty()) {
      release(wanted.request(), owner, next);
    } else {
      send(Op.LOCK, wanted, (errno, reply) -> next.accept(errno));
    }
  }

  private void release(FuseRequest request, Owner owner, IntConsumer next) {
    forget(owner.inode, each -> each == owner);
    request.attempt = owner.attempt;
    Wanted all =
        new Wanted(request, owner.handle, owner.kind, owner.id, Flags.F_UNLCK, 0, Long.MAX_VALUE);
    send(Op.LOCK, all, (errno, reply) -> next.accept(errno));
  }

  /** A process that closes any descriptor of a file loses its {@code fcntl} locks on that file. */
  void closed(FuseRequest request, Inode inode, long ownerId, Runnable next) {
    Owner owner = find(inode, LockKind.RANGE, ownerId);
    if (owner == null) {
      next.run();
    } else {
      release(request, owner, errno -> next.run());
    }
  }

  /** The home releases these locks together with the handle. */
  void released(Handle handle) {
    if (handle.hasLocked) {
      forget(handle.inode, owner -> owner.handle == handle);
    }
  }

  /** Returns the owners of an attempt's locks. */
  List<Owner> of(Attempt attempt) {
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
    owners.computeIfAbsent(handle.inode, unused -> new ArrayList<>()).add(owner);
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

  private void forget(Inode inode, Predicate<Owner> which) {
    List<Owner> all = owners.get(inode);
    if (all != null && all.removeIf(which) && all.isEmpty()) {
      owners.remove(inode);
    }
  }

  boolean hasWaiters() {
    return !retries.isEmpty();
  }

  /** Retries contended locks. The kernel restarts a wait that a signal interrupts. */
  void retry() {
    List<Retry> waiting = retries;
    retries = new ArrayList<>();
    for (Retry retry : waiting) {
      FuseRequest request = retry.wanted().request();
      if (request.isInterrupted || request.isAnswered) {
        device.answer(request, Errno.EINTR);
      } else if (Mount.now() >= retry.dueMillis()) {
        lock(retry.wanted());
      } else {
        retries.add(retry);
      }
    }
  }
}
