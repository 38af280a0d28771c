package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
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
import java.util.Set;

/** The files that the mount holds open on the home. */
final class Handles {

  private static final int FOPEN_DIRECT_IO = 1;
  static final int FOPEN_KEEP_CACHE = 1 << 1;
  private static final int FOPEN_NOFLUSH = 1 << 5;

  private final FuseDevice device;
  private final InodeTable inodes;

  private final HomeLink home;

  private final ChunkCache chunks;
  private final Map<Long, Handle> byNumber = new HashMap<>();

  /** The handles of which the home does not know. */
  private final Set<Handle> unregistered = new LinkedHashSet<>();

  private long lastNumber;

  Handles(FuseDevice device, HomeLink home, ChunkCache chunks, InodeTable inodes) {
    this.inodes = inodes;
    this.device = device;

    this.home = home;

    this.chunks = chunks;
  }

  Handle get(long number) {
    Handle handle = byNumber.get(number);
    if (handle == null) {
      throw new Errno(Errno.EBADF);
    }
    return handle;
  }

  /** Returns null if the handle has been released, or the home is still opening it. */
  Handle find(long number) {
    return byNumber.get(number);
  }

  Collection<Handle> all() {
    return byNumber.values();
  }

  long nextNumber() {
    return ++lastNumber;
  }

  /** Registers a file that the home has opened. The writer is null if it is read-only. */
  Handle add(long number, Inode inode, int flags, Attempt writer) {
    Handle handle = new Handle(number, inode, flags, writer);
    if (handle.canWriteThroughMapping() && !inode.mayHaveWritableMapping()) {
      inode.isCacheCurrent = false; // OriginalPages has not seen the cached pages.
    }
    byNumber.put(number, handle);
    if (inode.handles == null) {
      inode.handles = new ArrayList<>(1);
    }
    inode.handles.add(handle);
    return handle;
  }

  /** Opens a file from the cache. Most small files are closed before {@link #register} runs. */
  Handle addCached(Inode inode, int flags) {
    Handle handle = add(nextNumber(), inode, flags, /* writer= */ null);
    handle.isOpenOnHome = false;
    unregistered.add(handle);
    if (inode.attributes.size() > CachePolicy.CHUNK_BYTES) {
      register();
    }
    return handle;
  }

  boolean hasUnregistered() {
    return !unregistered.isEmpty();
  }

  /**
   * Has the home open those files too, so that they survive their deletion. Called before any other
   * request, and on each tick.
   */
  void register() {
    if (unregistered.isEmpty()) {
      return;
    }
    List<Handle> pending = List.copyOf(unregistered);
    unregistered.clear();
    for (Handle handle : pending) {
      HomeLink.Call call = home.begin(Op.OPEN);
      handle.inode.target().write(call.frame).put(handle.number).put(handle.flags).put(0);
      home.send(
          call,
          (errno, reply) -> {
            handle.isOpenOnHome = errno == 0;
            handle.isStale = errno != 0;
            if (errno == 0) {
              inodes.onOpened(handle.inode, Attributes.read(reply));
            }
          });
    }
  }

  /** Completes a reply with the handle, or releases the handle if its caller has been killed. */
  void replyWithHandle(FuseRequest request, Handle handle, ByteBuffer out) {
    if (request.isAnswered) {
      release(handle);
      return;
    }
    handle.openerThread = request.pid;
    handle.opener = request.attempt;
    if (handle.opener != null) {
      handle.opener.openFiles.add(handle);
    }
    Inode inode = handle.inode;
    // Only the home knows where the file ends, and the page cache would split a write.
    boolean appends = handle.isWritable() && (handle.flags & Flags.O_APPEND) != 0;
    int flags = (appends ? FOPEN_DIRECT_IO : 0) | (handle.isWritable() ? 0 : FOPEN_NOFLUSH);
    out.putLong(handle.number).putInt(flags | (inode.isCacheCurrent ? FOPEN_KEEP_CACHE : 0));
    out.putInt(0);
    if (!inode.isCacheCurrent && !appends) {
      inode.isCacheCurrent = true;
    }
    device.send(request);
  }

  /** Opens the files again in a new session of the server. */
  void reopenAll() {
    for (Handle handle : all()) {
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
    handle.onClosed();

    inode.handles.remove(handle);
    if (inode.handles.isEmpty()) {
      inode.handles = null;
      inode.refillNanos = 0;
      chunks.drop(inode);
    }

    if (!unregistered.remove(handle)) {
      releaseOnHome(handle.number);
    }
    if (handle.isWritable() || handle.hasLocked) {
      home.sendDeferred();
    }
  }

  void releaseOnHome(long number) {
    HomeLink.Call call = home.begin(Op.RELEASE);
    call.frame.put(number);
    home.defer(call);
  }
}
