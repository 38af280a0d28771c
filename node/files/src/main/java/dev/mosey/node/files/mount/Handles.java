package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.CachePolicy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;

/** Opens and closes files. The home is involved only as far as the kernel's cache is not enough. */
final class Handles {
  /** A file that has been open locally for this long is also opened on the home. */
  private static final long HOLD_AFTER_MILLIS = 20;

  private static final long COARSE_TIMESTAMP_NANOS = 2_000_000_000;
  private static final int FMODE_EXEC = 0x20;
  private static final int FOPEN_DIRECT_IO = 1;
  private static final int FOPEN_KEEP_CACHE = 1 << 1;
  private static final int FOPEN_NOFLUSH = 1 << 5;

  private final FuseDevice device;
  private final InodeTable inodes;
  private final HomeLink home;
  private final Notifier notifier;
  private final ChunkCache chunks;
  private final Map<Long, Handle> byNumber = new HashMap<>();
  private final LinkedHashSet<Handle> localHandles = new LinkedHashSet<>();
  private long lastNumber;

  Handles(
      FuseDevice device, InodeTable inodes, HomeLink home, Notifier notifier, ChunkCache chunks) {
    this.device = device;
    this.inodes = inodes;
    this.home = home;
    this.notifier = notifier;
    this.chunks = chunks;
  }

  Handle get(long number) {
    Handle handle = byNumber.get(number);
    if (handle == null) {
      throw new Errno(Errno.EBADF);
    }
    return handle;
  }

  Collection<Handle> all() {
    return byNumber.values();
  }

  long nextNumber() {
    return ++lastNumber;
  }

  Handle add(long number, Inode inode, int flags, Attempt writer) {
    Handle handle = new Handle(number, inode, flags, writer);
    byNumber.put(number, handle);
    if (inode.handles == null) {
      inode.handles = new ArrayList<>(1);
    }
    inode.handles.add(handle);
    return handle;
  }

  /** The attempt is null for a read-only open. */
  void open(FuseRequest request, Inode inode, int flags, Attempt writer) {
    int requiredAccess = (flags & FMODE_EXEC) == 0 ? Flags.R_OK : Flags.X_OK;
    if (writer == null && (inode.attributes.access() & requiredAccess) == 0) {
      throw new Errno(Errno.EACCES);
    }
    Handle handle = add(nextNumber(), inode, flags, writer);
    boolean isFullyCached = inode.isCacheCurrent && inode.deliveredBytes >= inode.attributes.size();
    boolean isCurrent = inode.isCacheCurrent && inode.isWatched();
    switch (CachePolicy.openStrategy(writer != null, isCurrent, isFullyCached)) {
      case ASK -> openAndRevalidate(request, handle, writer == null && !isFullyCached);
      case NOTIFY -> {
        replyWithHandle(request, handle, device.begin());
        whenOpen(handle, errno -> {});
      }
      case DEFER -> {
        localHandles.add(handle);
        replyWithHandle(request, handle, device.begin());
      }
    }
  }

  private void openAndRevalidate(FuseRequest request, Handle handle, boolean wantsData) {
    Inode inode = handle.inode;
    Attributes oldAttributes = inode.attributes;
    handle.waiters.add(
        errno -> {
          if (errno != 0) {
            release(handle);
            device.reply(request, errno);
          } else if (oldAttributes.isSameVersion(inode.attributes)) {
            long age = System.currentTimeMillis() * 1_000_000 - inode.attributes.changedNanos();
            inode.isCacheCurrent &= inode.isWatched() || age > COARSE_TIMESTAMP_NANOS;
            replyWithHandle(request, handle, device.begin());
          } else {
            notifier.afterInvalidations(() -> replyWithHandle(request, handle, device.begin()));
          }
        });
    sendOpen(handle, wantsData);
  }

  /** Completes a reply with the handle, or releases the handle if its caller has been killed. */
  void replyWithHandle(FuseRequest request, Handle handle, ByteBuffer out) {
    if (request.isAnswered) {
      release(handle);
      return;
    }
    Inode inode = handle.inode;
    // Only the home knows where the file ends, and the page cache would split a write.
    boolean appends = handle.isWritable() && (handle.flags & Flags.O_APPEND) != 0;
    int flags = (appends ? FOPEN_DIRECT_IO : 0) | (handle.isWritable() ? 0 : FOPEN_NOFLUSH);
    out.putLong(handle.number).putInt(flags | (inode.isCacheCurrent ? FOPEN_KEEP_CACHE : 0));
    out.putInt(0);
    if (!inode.isCacheCurrent && !appends) {
      inode.isCacheCurrent = true;
      inode.deliveredBytes = 0;
    }
    device.send(request);
  }

  /** Calls back with 0 once the home has the file open, or with an error number. */
  void whenOpen(Handle handle, IntConsumer callback) {
    switch (handle.state) {
      case OPEN -> callback.accept(0);
      case RELEASED -> callback.accept(Errno.EBADF);
      case OPENING -> handle.waiters.add(callback);
      case LOCAL -> {
        handle.waiters.add(callback);
        sendOpen(handle, /* wantsData= */ false);
      }
    }
  }

  private void sendOpen(Handle handle, boolean wantsData) {
    localHandles.remove(handle);
    handle.state = Handle.State.OPENING;
    int length = wantsData ? CachePolicy.CHUNK_BYTES : 0;
    home.send(
        Op.OPEN,
        handle.attempt,
        handle.inode,
        call -> call.frame.put(handle.number).put(handle.flags).put(length),
        (errno, reply) -> {
          if (handle.state == Handle.State.RELEASED) {
            releaseAtHome(handle); // A repeated OPEN may have followed the first RELEASE.
          } else {
            handle.state = errno == 0 ? Handle.State.OPEN : Handle.State.LOCAL;
          }
          if (errno == 0) {
            inodes.update(handle.inode, Attributes.read(reply));
            if (wantsData && handle.inode.lastWrite == null) {
              chunks.putFirst(handle.inode, reply.remainingBytes());
            }
          }
          List<IntConsumer> waiters = List.copyOf(handle.waiters);
          handle.waiters.clear();
          waiters.forEach(waiter -> waiter.accept(errno));
        });
  }

  /** Opens a file on the home before it may be unlinked, so that the file stays readable. */
  void hold(Inode inode) {
    for (Handle handle : List.copyOf(inode.openHandles())) {
      if (localHandles.contains(handle)) {
        sendOpen(handle, /* wantsData= */ false);
      }
    }
  }

  boolean hasLocal() {
    return !localHandles.isEmpty();
  }

  void holdLongOpenFiles() {
    while (hasLocal() && Mount.now() - localHandles.getFirst().openedMillis >= HOLD_AFTER_MILLIS) {
      sendOpen(localHandles.getFirst(), /* wantsData= */ false);
    }
  }

  /** Opens the files again in a new session of the server. */
  void reopenAll() {
    List<Handle> openHandles =
        all().stream().filter(candidate -> candidate.state == Handle.State.OPEN).toList();
    for (Handle handle : openHandles) {
      if (handle.attempt == null || !handle.attempt.isLost()) {
        HomeLink.Call call = home.begin(Op.OPEN, handle.attempt);
        Target byPath = new Target(0, handle.inode.path(), handle.inode.attributes.id());
        byPath.write(call.frame).put(handle.number).put(handle.flags).put(0);
        home.send(call, (errno, reply) -> handle.isStale = errno != 0);
      }
    }
  }

  void release(Handle handle) {
    Inode inode = handle.inode;
    byNumber.remove(handle.number);
    localHandles.remove(handle);
    inode.handles.remove(handle);
    if (inode.handles.isEmpty()) {
      inode.handles = null;
      chunks.drop(inode);
    }
    if (handle.state == Handle.State.OPEN) {
      releaseAtHome(handle);
    }
    handle.state = Handle.State.RELEASED;
  }

  private void releaseAtHome(Handle handle) {
    HomeLink.Call call = home.begin(Op.RELEASE);
    call.frame.put(handle.number);
    home.defer(call);
    if (handle.isWritable() || handle.hasLocked) {
      home.sendDeferred();
    }
  }
}
