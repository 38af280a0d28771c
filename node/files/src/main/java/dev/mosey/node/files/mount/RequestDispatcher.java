package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.MountLayout;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Executor;

/** Decodes the kernel's requests and passes each to the class that answers it. */
final class RequestDispatcher {
  /** The size of the text in the ioctl of {@code view/command.h}. */
  static final int COMMAND_BYTES = 4096;

  private static final int COMMAND_IOCTL = 0xd0004d01;
  private static final int NAME_BYTES_MAX = 255;

  private final FuseDevice device;
  private final KernelCache kernel;
  private final HomeLink home;
  private final Attempts attempts;
  private final List<Inode> exports = new ArrayList<>();
  private final InodeTable inodes;
  private final Inode root;
  private final Listings listings;
  private final Handles handles;
  private final PathRetries retries;
  private final Consistency consistency;
  private final Opens opens;
  private final Prefetcher prefetcher;
  private final HiddenWrites hiddenWrites;
  private final Reads reads;
  private final Writes writes;
  private final HiddenNames hidden;
  private final MissingFiles missing;
  private final Lookups lookups;
  private final Mutations mutations;
  private final ExtendedAttributes xattrs;
  private final Locks locks;
  private final DirectoryLocks directoryLocks;
  private final OriginalPages originals = new OriginalPages();
  private final AttemptLifecycle lifecycle;

  /**
   * Creates a file system whose root has a directory for each export, named by its index. {@code
   * mosd-view} binds these to their paths.
   */
  RequestDispatcher(
      FuseDevice device,
      KernelCache kernel,
      HomeLink home,
      Attempts attempts,
      MountLayout layout,
      Executor mainThread) {
    this.device = device;
    this.home = home;
    this.kernel = kernel;
    this.attempts = attempts;
    inodes = new InodeTable(kernel, this::unwatch);
    root = inodes.addSynthetic(Flags.S_IFDIR | 0700, "");
    for (String directory : layout.directories()) {
      exports.add(inodes.addSynthetic(Flags.S_IFDIR | 0700, ""));
      exports.getLast().exportPath = FileNames.of(directory);
    }
    ChunkCache chunks = new ChunkCache();
    hiddenWrites = new HiddenWrites(inodes);
    listings = new Listings(inodes, home, kernel, hiddenWrites);
    missing = new MissingFiles(home, listings, attempts, device);
    handles = new Handles(device, home, chunks, inodes);
    StableCache stable = new StableCache(inodes, home);
    prefetcher = new Prefetcher(inodes, home, handles);
    retries = new PathRetries(device, inodes, listings, handles);
    writes = new Writes(device, inodes, home, chunks, originals);
    consistency = new Consistency(inodes, listings, home, writes, kernel, this::protectsItself);
    locks = new Locks(device, inodes, home, handles, consistency);
    directoryLocks = new DirectoryLocks(home, handles, locks);
    opens =
        new Opens(
            device,
            inodes,
            home,
            handles,
            chunks,
            retries,
            directoryLocks,
            consistency,
            listings,
            stable,
            prefetcher,
            missing);
    reads = new Reads(device, inodes, kernel, home, chunks, attempts, originals);
    hidden =
        new HiddenNames(inodes, home, path -> FileNames.of(layout.hostPath(FileNames.text(path))));

    lookups =
        new Lookups(
            device,
            inodes,
            listings,
            home,
            writes,
            hidden,
            opens,
            retries,
            locks,
            consistency,
            stable,
            new CreationProbe(mainThread),
            missing);
    mutations = new Mutations(device, inodes, home, handles, chunks, retries, consistency, missing);
    xattrs = new ExtendedAttributes(device, inodes, home, attempts, retries);
    lifecycle =
        new AttemptLifecycle(
            device, inodes, listings, home, handles, locks, attempts, exports, consistency);
    inodes.onChange(chunks::drop);
    chunks.onDrop(prefetcher::take);
    home.listen(new HomeListener());
  }

  private boolean protectsItself(Inode file) {
    return locks.protectsItself(file);
  }

  /** Makes each of the paths a link to one of this host's own, unless the home has that name. */
  void showHostPath(List<String> paths, String target) {
    paths.forEach(path -> hidden.redirect(FileNames.of(path), FileNames.of(target)));
  }

  AttemptLifecycle lifecycle() {
    return lifecycle;
  }

  boolean isSaturated() {
    return listings.isSaturated();
  }

  String pathOf(FuseRequest request) {
    try {
      return FileNames.displayName(inodes.get(request.node).path());
    } catch (Errno forgotten) {
      return "";
    }
  }

  private void unwatch(FileId directory) {
    HomeLink.Call call = home.begin(Op.UNWATCH);
    directory.write(call.frame);
    home.defer(call);
  }

  /** Returns whether {@link #tick} has work to do soon. */
  boolean hasTimedWork() {
    return writes.hasBuffered()
        || home.hasDeferred()
        || handles.hasUnregistered()
        || locks.hasTimedWork()
        || hiddenWrites.hasTimedWork()
        || directoryLocks.hasTimedWork();
  }

  /** Runs deferred work: buffered writes, lock retries and cache eviction. */
  void tick(long nowMillis) {
    hiddenWrites.tick(nowMillis);
    writes.sendBuffered();
    handles.register();
    home.sendDeferred();

    locks.tick();
    directoryLocks.tick();
    inodes.prune();
  }

  void tickEverySecond() {
    retries.expire();
    prefetcher.expire(attempts.all().isEmpty());
    if (attempts.all().isEmpty()) {
      originals.clear();
    }
  }

  void dispatch(FuseRequest request) {
    ByteBuffer in = device.arguments();
    switch (request.opcode) {
      case FuseRequest.FORGET -> inodes.forget(request.node, in.getLong());
      case FuseRequest.BATCH_FORGET -> {
        for (in.getLong(); in.hasRemaining(); ) {
          inodes.forget(in.getLong(), in.getLong());
        }
      }
      case FuseRequest.INTERRUPT -> {
        FuseRequest interrupted = device.blockedRequests().get(in.getLong());
        if (interrupted != null) {
          interrupted.isInterrupted = true;
        }
      }
      case FuseRequest.INIT -> device.replyInit(request);
      default -> {
        // mosd-view and mosd-step mark the directory through which they send a command.
        boolean isEntering =
            request.opcode == FuseRequest.OPENDIR
                && (in.getInt(in.position()) & Flags.O_DSYNC) != 0;
        request.attempt = request.usesPath() && !isEntering ? attempts.of(request.pid) : null;
        retries.classify(request);
        handle(request, in);
      }
    }
  }

  private void handle(FuseRequest request, ByteBuffer in) {
    try {
      Inode inode = inodes.get(request.node);
      inode.mayBeLocked = true;
      if (inode == root) {
        handleRootRequest(request);
      } else if (request.attempt != null && !directoryLocks.areGranted(request)) {
        Runnable restoreArguments = device.saveArguments();
        directoryLocks.await(() -> {
          if (!request.isAnswered) {
            restoreArguments.run();
            handle(request, in);
          }
        });
      } else if (!missing.holds(request, inode, inodes, () -> handle(request, in))) {
        route(request, inode, in);
      }
    } catch (Errno e) {
      device.reply(request, e.number());
    }
    if (!request.isAnswered && request.blockedSinceMillis == 0) {
      request.blockedSinceMillis = Mount.now();
      device.blockedRequests().put(request.unique, request);
      if (request.attempt == null) {
        request.attempt = attempts.of(request.pid);
      }
    }
  }

  private void handleRootRequest(FuseRequest request) {
    if (request.opcode == FuseRequest.LOOKUP) {
      device.replyEntry(
          request, exports.get(Integer.parseInt(device.readName())), /* isWatched= */ true);
    } else {
      device.reply(request, Errno.EPERM);
    }
  }

  private void route(FuseRequest request, Inode inode, ByteBuffer in) {
    switch (request.opcode) {
      case FuseRequest.LOOKUP -> lookups.lookup(request, inode, readName());
      case FuseRequest.OPENDIR -> opens.openDirectory(request, inode);
      case FuseRequest.RELEASEDIR -> {
        directoryLocks.onRelease(in.getLong());
        device.reply(request, 0);
      }
      case FuseRequest.GETATTR, FuseRequest.STATX -> {
        if (!kernel.answerOwnRequest(request, inode)) {
          lookups.getAttributes(request, inode);
        }
      }
      case FuseRequest.ACCESS -> lookups.access(request, inode, in.getInt());
      case FuseRequest.GETXATTR, FuseRequest.LISTXATTR -> xattrs.read(request, inode, in);
      case FuseRequest.STATFS -> lookups.statfs(request, inode);
      case FuseRequest.READDIR -> {
        if (home.omitted().isIncomplete(inode)) {
          home.omitted().onListing(attempts.of(request.pid), inode);
        }
        lookups.readDirectory(request, inode, skip(in, 8).getLong(), in.getInt());
      }
      case FuseRequest.READLINK -> lookups.readLink(request, inode);
      case FuseRequest.OPEN -> {
        int flags = in.getInt();
        if ((flags & Flags.O_ACCMODE) == Flags.O_RDONLY || mayChange(request)) {
          opens.open(request, inode, flags);
        }
      }
      case FuseRequest.READ -> read(request, handles.get(in.getLong()), in);
      case FuseRequest.WRITE -> {
        Handle handle = handles.get(in.getLong());
        directoryLocks.onWrite(request, handle);
        writes.write(request, handle, in);
      }
      case FuseRequest.FLUSH -> flush(request, handles.get(in.getLong()), skip(in, 8).getLong());
      case FuseRequest.RELEASE -> {
        locks.releaseHandle(handles.get(in.getLong()));
        device.reply(request, 0);
      }
      case FuseRequest.IOCTL -> {
        if (skip(in, 12).getInt() != COMMAND_IOCTL) {
          throw new Errno(Errno.ENOTTY);
        }
        skip(in, 16);
        lifecycle.executeCommand(request, device.readName());
      }
      default -> routeChange(request, inode, in);
    }
  }

  private void read(FuseRequest request, Handle handle, ByteBuffer in) {
    boolean wasOpenedFromCache = !handle.isOpenOnHome && handle.nextReadOffset == 0;
    reads.read(request, handle, in);
    if (wasOpenedFromCache && !request.isAnswered) {
      prefetcher.onMiss(handle.inode, /* wasEvicted= */ true);
    }
  }

  private void routeChange(FuseRequest request, Inode inode, ByteBuffer in) {
    Runnable change =
        switch (request.opcode) {
          case FuseRequest.SETATTR -> () -> mutations.setAttributes(request, inode, in);
          case FuseRequest.CREATE, FuseRequest.MKNOD, FuseRequest.MKDIR ->
              () -> create(request, inode, in);
          case FuseRequest.SETXATTR, FuseRequest.REMOVEXATTR ->
              () -> xattrs.change(request, inode, in);
          case FuseRequest.TMPFILE ->
              () -> mutations.createUnnamed(request, inode, in.getInt(), in.getInt(), in.getInt());
          case FuseRequest.SYMLINK, FuseRequest.LINK -> () -> link(request, inode, in);
          case FuseRequest.UNLINK, FuseRequest.RMDIR -> () -> remove(request, inode, readName());
          case FuseRequest.RENAME, FuseRequest.RENAME2 -> () -> rename(request, inode, in);
          case FuseRequest.FALLOCATE ->
              () ->
                  mutations.fallocate(
                      request, inode, skip(in, 8).getLong(), in.getLong(), in.getInt());
          case FuseRequest.FSYNC -> () -> mutations.sync(request, inode, handles.get(in.getLong()));
          case FuseRequest.FSYNCDIR -> () -> mutations.sync(request, inode, /* handle= */ null);
          case FuseRequest.GETLK, FuseRequest.SETLK, FuseRequest.SETLKW ->
              () -> lifecycle.lock(request, in);

          default -> throw new Errno(Errno.ENOSYS);
        };
    if (mayChange(request)) {
      change.run();
    }
  }

  /** Returns false for a lost attempt, whose request waits until the daemon has killed it. */
  private boolean mayChange(FuseRequest request) {
    request.attempt = attempts.of(request.pid);
    if (request.attempt == null) {
      throw new Errno(Errno.ESTALE);
    }
    return !request.attempt.isLost();
  }

  private void create(FuseRequest request, Inode directory, ByteBuffer in) {
    int flags = request.opcode == FuseRequest.CREATE ? in.getInt() : 0;
    boolean isDirectory = request.opcode == FuseRequest.MKDIR;
    int mode = in.getInt() | (isDirectory ? Flags.S_IFDIR : 0);
    int umask = skip(in, request.opcode == FuseRequest.MKNOD ? 4 : 0).getInt();
    skip(in, isDirectory ? 0 : 4);
    String name = readName();
    if (request.opcode != FuseRequest.MKNOD && hidden.create(directory, name, isDirectory)) {
      // The kernel's next lookup finds the link.
      if (isDirectory) {
        device.replyEntry(request, inodes.addSynthetic(mode, ""), /* isWatched= */ false);
      } else {
        retries.retry(request);
      }
    } else if (request.opcode == FuseRequest.CREATE) {
      mutations.create(request, directory, name, flags, mode, umask);
    } else {
      mutations.add(request, Op.MKNOD, directory, name, frame -> frame.put(mode).put(umask));
    }
  }

  private void link(FuseRequest request, Inode directory, ByteBuffer in) {
    if (request.opcode == FuseRequest.LINK) {
      mutations.link(request, inodes.get(in.getLong()), directory, readName());
    } else {
      String name = readName();
      String target = device.readName();
      mutations.add(request, Op.SYMLINK, directory, name, frame -> frame.put(target));
    }
  }

  private void remove(FuseRequest request, Inode directory, String name) {
    boolean isDirectory = request.opcode == FuseRequest.RMDIR;
    consistency.release(
        Operation.NAME,
        request.attempt,
        /* file= */ null,
        () -> mutations.remove(request, directory, name, isDirectory));
  }

  private void rename(FuseRequest request, Inode from, ByteBuffer in) {
    Inode to = inodes.get(in.getLong());
    to.mayBeLocked = true;
    int flags = request.opcode == FuseRequest.RENAME2 ? in.getInt() : 0;
    skip(in, request.opcode == FuseRequest.RENAME2 ? 4 : 0);
    String name = readName();
    String newName = readName();
    consistency.release(
        Operation.NAME,
        request.attempt,
        /* file= */ null,
        () -> mutations.rename(request, from, name, to, newName, flags));
  }

  private void flush(FuseRequest request, Handle handle, long lockOwner) {
    Runnable sendReply = () -> device.reply(request, handle.error);
    locks.onClose(
        request,
        handle.inode,
        lockOwner,
        () -> consistency.release(Operation.CLOSE, handle.attempt, handle.inode, sendReply));
    // A killed process flushes its descriptors one by one, and keeps its local locks until the
    // last.
    if (!request.isAnswered && attempts.isKilled(request.pid)) {
      sendReply.run();
    }
  }

  private String readName() {
    String name = device.readName();
    if (name.length() > NAME_BYTES_MAX) {
      throw new Errno(Errno.ENAMETOOLONG);
    }
    return name;
  }

  private static ByteBuffer skip(ByteBuffer in, int bytes) {
    return in.position(in.position() + bytes);
  }

  private final class HomeListener implements HomeLink.Listener {
    @Override
    public void onNotice(Notice kind, Frame fields) {
      if (kind == Notice.FILE_CHANGED) {
        onFileChanged(fields);
      } else {
        listings.onNotice(kind, fields);
      }
    }

    /** Applies a change that inotify has missed. A deleted file is found by its handle. */
    private void onFileChanged(Frame fields) {
      Attributes attributes = Attributes.read(fields);
      Handle handle = fields.hasMore() ? handles.find(fields.readLong()) : null;
      Inode file = handle != null ? handle.inode : inodes.find(attributes.id());
      if (file != null && file.attributes.isSameFile(attributes)) {
        inodes.update(file, attributes);
        if (fields.hasMore() && fields.readBoolean()) {
          inodes.invalidateContent(file);
        }
      }
    }

    @Override
    public void beforeRequest() {
      writes.sendBuffered();
      handles.register();
    }

    @Override
    public void onSessionLost(Collection<HomeLink.Call> unanswered, HomeLink.SessionEnd end) {
      lifecycle.recover(unanswered, end);
    }
  }
}
