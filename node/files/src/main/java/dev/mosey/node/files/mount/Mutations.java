package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Forwards changes of names and attributes to the home, and replies to the kernel when they are
 * complete.
 */
final class Mutations {
  private static final int FATTR_MODE = 1;
  private static final int FATTR_GID = 1 << 2;
  private static final int FATTR_SIZE = 1 << 3;
  private static final int FATTR_ATIME = 1 << 4;
  private static final int FATTR_MTIME = 1 << 5;
  private static final int FATTR_ATIME_NOW = 1 << 7;
  private static final int FATTR_MTIME_NOW = 1 << 8;
  private static final int FATTR_KILL_SUIDGID = 1 << 11;
  private static final int FALLOC_FL_KEEP_SIZE = 1;

  private final FuseDevice device;
  private final InodeTable inodes;
  private final Consistency consistency;
  private final MissingFiles missing;

  private final HomeLink home;
  private final Handles handles;
  private final ChunkCache chunks;

  private final PathRetries retries;

  Mutations(
      FuseDevice device,
      InodeTable inodes,
      HomeLink home,
      Handles handles,
      ChunkCache chunks,
      PathRetries retries,
      Consistency consistency,
      MissingFiles missing) {
    this.missing = missing;
    this.consistency = consistency;
    this.retries = retries;
    this.device = device;
    this.inodes = inodes;

    this.home = home;
    this.handles = handles;
    this.chunks = chunks;
  }

  /** Adds a directory, a special file or a symbolic link. */
  void add(FuseRequest request, Op op, Inode directory, String name, Consumer<Frame> fields) {
    changeEntry(
        request,
        op,
        directory,
        name,
        call -> fields.accept(call.frame),
        (file, reply) -> replyAdded(request, directory, name, file, reply));
  }

  void create(FuseRequest request, Inode directory, String name, int flags, int mode, int umask) {
    long number = handles.nextNumber();
    changeEntry(
        request,
        Op.CREATE,
        directory,
        name,
        call -> {
          call.frame.put(mode).put(umask).put(flags).put(number);
          if (request.assumedRemovals != Op.UNKNOWN_REMOVALS) {
            call.frame.put(request.assumedRemovals);
          }
          call.isRepeatable = (flags & Flags.O_EXCL) == 0;
        },
        (file, reply) -> {
          Inode inode = inodes.setEntry(directory, name, file, !request.isAnswered);
          Handle handle = handles.add(number, inode, flags, request.attempt);
          Runnable sendReply = () -> replyCreated(request, handle, mayCache(directory, name));
          if ((flags & Flags.O_EXCL) == 0) {
            sendReply.run();
          } else {
            replyAsLock(request, directory, inode, reply, sendReply);
          }
        });
  }

  void createUnnamed(FuseRequest request, Inode directory, int flags, int mode, int umask) {
    if (!request.attempt.hasCurrentServer) {
      throw new Errno(Errno.EOPNOTSUPP);
    }
    long number = handles.nextNumber();
    home.send(
        Op.TMPFILE,
        request.attempt,
        directory,
        call -> call.frame.put(number).put(mode).put(umask).put(flags),
        (errno, reply) -> {
          if (errno != 0) {
            device.reply(request, errno);
            return;
          }
          Inode inode = inodes.add(Attributes.read(reply));
          replyCreated(
              request, handles.add(number, inode, flags, request.attempt), directory.isWatched());
        });
  }

  /** Makes the checks that the lookup has skipped, now that the home's changes have arrived. */
  private void recheckCreation(FuseRequest request, Inode directory, String name, Runnable create) {
    request.assumedRemovals = Op.UNKNOWN_REMOVALS;
    request.skipsFetch = true;
    consistency.acquire(
        Operation.LOOKUP,
        request,
        directory,
        () -> {
          if (retries.isOutdated(request, directory)
              || inodes.listingOf(directory).entries.containsKey(name)) {
            retries.retry(request);
          } else if (!request.isAnswered && !request.attempt.isLost()) {
            create.run();
          }
        });
  }

  private boolean mayCache(Inode directory, String name) {
    return directory.isWatched() && missing.mayCache(directory, name);
  }

  private void replyCreated(FuseRequest request, Handle handle, boolean mayCache) {
    if (request.isAnswered) {
      handles.release(handle);
    } else {
      handles.replyWithHandle(request, handle, device.beginEntry(handle.inode, mayCache));
    }
  }

  void link(FuseRequest request, Inode file, Inode directory, String name) {
    changeEntry(
        request,
        Op.LINK,
        directory,
        name,
        call -> file.target().write(call.frame),
        (linked, reply) -> {
          inodes.index(file);
          replyAdded(request, directory, name, linked, reply);
        });
  }

  private void replyAdded(
      FuseRequest request, Inode directory, String name, Attributes file, Frame reply) {
    Inode inode = inodes.setEntry(directory, name, file, !request.isAnswered);
    replyAsLock(
        request,
        directory,
        inode,
        reply,
        () -> device.replyEntry(request, inode, mayCache(directory, name)));
  }

  /**
   * Delays the reply for a new name, which may be a lock. Meanwhile the inode counts as known to
   * the kernel, so that its invalidations queue up behind the request.
   */
  private void replyAsLock(
      FuseRequest request, Inode directory, Inode inode, Frame reply, Runnable sendReply) {
    inode.lookups++;
    acquireName(
        request,
        reply,
        () -> {
          if (request.isAnswered) {
            inodes.invalidateContent(directory);
          }
          sendReply.run();
          inodes.forget(inode.number, 1);
        });
  }

  /** The reply is positioned at the flag for other unreported changes. */
  private void acquireName(FuseRequest request, Frame reply, Runnable callback) {
    request.skipsFetch = reply.hasMore() && !reply.readBoolean();
    consistency.acquire(Operation.NAME, request, /* file= */ null, callback);
  }

  void remove(FuseRequest request, Inode directory, String name, boolean isDirectory) {

    changeEntry(
        request,
        Op.REMOVE,
        directory,
        name,
        call -> call.frame.put(isDirectory),
        (removedFile, reply) -> {
          updateLocal(removedFile);
          inodes.setEntry(directory, name, /* file= */ null, !request.isAnswered);
          device.reply(request, 0);
        });
  }

  private void changeEntry(
      FuseRequest request,
      Op op,
      Inode directory,
      String name,
      Consumer<HomeLink.Call> prepare,
      BiConsumer<Attributes, Frame> onSuccess) {
    if (retries.retryIfOutdatedChange(request, name, directory, directory)) {
      return;
    }
    home.send(
        op,
        request.attempt,
        directory,
        call -> prepare.accept(nameEntry(call, directory, name)),
        (errno, reply) -> {
          if (errno == 0) {
            onDirectoryChanged(request, directory, Attributes.read(reply));
            onSuccess.accept(Attributes.read(reply), reply);
          } else if (errno == Op.OUTDATED) {
            home.readRemovals(reply);
            recheckCreation(
                request,
                directory,
                name,
                () -> changeEntry(request, op, directory, name, prepare, onSuccess));
          } else if (op == Op.CREATE && directory.isRemoved()) {
            // The preceding lookup has checked the path, and may have used up the kernel's retry.
            device.reply(request, Errno.ENOENT);
          } else {
            fail(request, directory, name, errno);
          }
        });
  }

  /**
   * Adds the name to a request. While that entry is unchanged, the request has not been executed.
   */
  private HomeLink.Call nameEntry(HomeLink.Call call, Inode directory, String name) {
    call.frame.put(name);
    boolean removesName = call.op == Op.REMOVE || call.op == Op.RENAME;
    Inode entry = removesName ? inodes.listingOf(directory).entries.get(name) : null;
    if (entry != null || !removesName) {
      Attributes expected = entry == null ? null : entry.attributes;
      call.check =
          new HomeLink.Check(
              Op.CHECK_ENTRY,
              () -> directory.path() + "/" + name,
              frame -> Attributes.write(directory.target().write(frame).put(name), expected));
    }
    return call;
  }

  void rename(FuseRequest request, Inode from, String name, Inode to, String newName, int flags) {
    if (retries.retryIfOutdatedChange(request, name, from, to)) {
      return;
    }
    Inode moved = inodes.listingOf(from).entries.get(name);
    boolean inheritsGroup = moved != null && moved.wasChowned;

    home.send(
        Op.RENAME,
        request.attempt,
        from,
        call ->
            to.target()
                .write(nameEntry(call, from, name).frame)
                .put(newName)
                .put(flags)
                .put(inheritsGroup),
        (errno, reply) -> {
          if (errno != 0) {
            fail(request, from, name, errno);
            return;
          }
          onDirectoryChanged(request, from, Attributes.read(reply));
          onDirectoryChanged(request, to, Attributes.read(reply));
          Attributes sourceAttributes = Attributes.read(reply);
          Attributes targetAttributes = Attributes.read(reply);
          updateLocal(Attributes.read(reply));
          // The kernel has moved the entries that it had cached. If the home's entries differed,
          // the rename counts as a remote change.
          boolean isLocal =
              !request.isAnswered
                  && isCached(from, name, targetAttributes)
                  && !inodes.isNameOutdated(from, name);
          inodes.setEntry(to, newName, targetAttributes, isLocal);
          inodes.setEntry(from, name, sourceAttributes, isLocal);
          acquireName(
              request,
              reply,
              () -> {
                if (request.isAnswered) {
                  inodes.invalidateName(from, name, /* inode= */ null);
                  inodes.invalidateContent(from);
                  inodes.invalidateContent(to);
                }
                if (!isLocal || request.isAnswered) {
                  inodes.invalidateName(to, newName, /* inode= */ null);
                }
                device.reply(request, 0);
              });
        });
  }

  private static boolean isCached(Inode directory, String name, Attributes file) {
    Inode cached = directory.listing == null ? null : directory.listing.entries.get(name);
    return cached != null && file != null && cached.attributes.isSameFile(file);
  }

  private void updateLocal(Attributes file) {
    Inode inode = file == null ? null : inodes.find(file.id());
    if (inode != null) {
      inodes.updateLocal(inode, file);
    }
  }

  private void onDirectoryChanged(FuseRequest request, Inode directory, Attributes attributes) {

    inodes.listingOf(directory).isPageCurrent = false;
    if (request.isAnswered) {
      inodes.update(directory, attributes);
    } else {
      inodes.updateLocal(directory, attributes);
    }
  }

  /**
   * If another machine has removed the name first, the kernel repeats the lookup, so that the
   * task's next {@code stat} agrees with the error.
   */
  private void fail(FuseRequest request, Inode directory, String name, int errno) {
    if ((errno == Errno.ENOENT || errno == Errno.ESTALE) && !request.isRetry) {
      retries.retryChange(request, name);
    } else {
      device.reply(request, errno == Errno.ESTALE && !directory.isLost() ? Errno.ENOENT : errno);
    }
  }

  /**
   * Handles a {@code struct fuse_setattr_in}. The owner is ignored, because a task can only name
   * its own user.
   */
  void setAttributes(FuseRequest request, Inode inode, ByteBuffer in) {
    int offset = in.position();
    int valid = in.getInt(offset);
    inode.wasChowned |= (valid & FATTR_GID) != 0;
    long size = (valid & FATTR_SIZE) == 0 ? -1 : in.getLong(offset + 16);
    Frame fields = new Frame().put(size);
    fields.put(
        (valid & FATTR_MODE) == 0 ? implicitMode(inode, valid) : in.getInt(offset + 68) & 07777);
    fields.put(in.getLong(offset + 32));
    fields.put(nanos(valid, FATTR_ATIME, FATTR_ATIME_NOW, in.getInt(offset + 56)));
    fields.put(in.getLong(offset + 40));
    // Truncation updates the time implicitly, and needs only write permission.
    int validTimes = size >= 0 && (valid & FATTR_MTIME_NOW) != 0 ? 0 : valid;
    fields.put(nanos(validTimes, FATTR_MTIME, FATTR_MTIME_NOW, in.getInt(offset + 60)));
    changeFile(request, Op.SETATTR, inode, fields, () -> replyAttributes(request, inode));
  }

  private void replyAttributes(FuseRequest request, Inode inode) {
    if (!inode.isUnsearchableDirectory()) {
      device.replyAttributes(request, inode, inode.attributes);
      return;
    }
    consistency.acquire(
        Operation.DENY_SEARCH,
        request,
        inode,
        () -> {
          if (request.isAnswered) {
            inodes.invalidateContent(inode);
          }
          device.replyAttributes(request, inode, inode.attributes);
        });
  }

  /** Returns the mode after a {@code chown}, which the home does not execute; or -1 to keep it. */
  private static int implicitMode(Inode inode, int valid) {
    int mode = inode.attributes.mode();
    int setIdBits = mode & ((mode & 0010) == 0 ? 04000 : 06000);
    boolean isChown = (valid & (FATTR_KILL_SUIDGID | FATTR_SIZE)) == FATTR_KILL_SUIDGID;
    return isChown && setIdBits != 0 ? mode & 07777 & ~setIdBits : -1;
  }

  private static long nanos(int valid, int setFlag, int nowFlag, int nanos) {
    if ((valid & nowFlag) != 0) {
      return Flags.UTIME_NOW;
    }
    return (valid & setFlag) != 0 ? nanos : Flags.UTIME_OMIT;
  }

  void fallocate(FuseRequest request, Inode inode, long offset, long length, int mode) {
    Frame fields = new Frame().put(mode).put(offset).put(length);
    changeFile(
        request,
        Op.FALLOCATE,
        inode,
        fields,
        () -> {
          if (mode > FALLOC_FL_KEEP_SIZE) {
            inodes.invalidateContent(inode); // The kernel zeroes parts of cached pages.
          }
          device.reply(request, 0);
        });
  }

  private void changeFile(
      FuseRequest request, Op op, Inode inode, Frame fields, Runnable onSuccess) {
    chunks.drop(inode);
    home.send(
        op,
        request.attempt,
        inode,
        call -> call.frame.putAll(fields),
        (errno, reply) -> {
          if (retries.retryIfReplaced(request, inode, errno)) {
            return;
          }
          if (errno != 0) {
            device.reply(request, errno);
            return;
          }
          inodes.update(inode, Attributes.read(reply));
          inodes.store(inode, Attributes.read(reply));
          // The kernel always takes the size from the reply to a SETATTR.
          if (op == Op.SETATTR && !request.isAnswered) {
            inode.hasGrown = false;
            inode.largestSize = inode.attributes.size();
          }

          if (request.isAnswered) {
            inodes.invalidateContent(inode);
          }
          onSuccess.run();
        });
  }

  /** The handle is null for a directory. */
  void sync(FuseRequest request, Inode inode, Handle handle) {
    if (handle != null && handle.isReadable()) {
      // The acquire needs the current attributes. This reply precedes that of the sync.
      home.send(
          Op.STAT,
          inode,
          frame -> {},
          (errno, reply) -> {
            if (errno == 0) {
              inodes.update(inode, Attributes.read(reply));
            }
          });
    }
    long sequence = home.lastSequence();
    home.send(
        Op.FSYNC,
        request.attempt,
        inode,
        call -> {},
        (errno, reply) -> {
          if (errno == 0) {
            request.attempt.uncommitted.onSynced(inode, sequence);
          }
          if (errno == 0 && handle != null) {
            Runnable sendReply = () -> device.reply(request, handle.error);
            consistency.acquire(Operation.SYNC, request, inode, sendReply);
          } else {
            device.reply(request, errno);
          }
        });
  }
}
