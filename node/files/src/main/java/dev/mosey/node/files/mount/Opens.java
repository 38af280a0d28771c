package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.CachePolicy;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/**
 * Opens files and directories with close-to-open consistency: each open asks the home, and waits
 * until the home's earlier changes have reached the kernel. Stable trees are read from the cache.
 */
final class Opens {
  private static final long COARSE_TIMESTAMP_NANOS = 2_000_000_000;
  private static final int FMODE_EXEC = 0x20;
  private static final int FOPEN_CACHE_DIR = 1 << 3;

  private final FuseDevice device;
  private final InodeTable inodes;
  private final HomeLink home;
  private final Handles handles;
  private final ChunkCache chunks;
  private final PathRetries retries;
  private final DirectoryLocks directoryLocks;
  private final Consistency consistency;
  private final Listings listings;
  private final StableCache stable;
  private final Prefetcher prefetcher;
  private final MissingFiles missing;

  Opens(
      FuseDevice device,
      InodeTable inodes,
      HomeLink home,
      Handles handles,
      ChunkCache chunks,
      PathRetries retries,
      DirectoryLocks directoryLocks,
      Consistency consistency,
      Listings listings,
      StableCache stable,
      Prefetcher prefetcher,
      MissingFiles missing) {
    this.missing = missing;
    this.prefetcher = prefetcher;
    this.stable = stable;
    this.listings = listings;
    this.consistency = consistency;
    this.directoryLocks = directoryLocks;
    this.device = device;
    this.inodes = inodes;
    this.home = home;
    this.handles = handles;
    this.chunks = chunks;
    this.retries = retries;
  }

  void open(FuseRequest request, Inode inode, int flags) {
    Attempt writer = (flags & Flags.O_ACCMODE) == Flags.O_RDONLY ? null : request.attempt;
    ByteBuffer prefetched = prefetcher.take(inode);
    boolean isStable = writer == null && !inode.hasWriter() && stable.trusts(request, inode);
    if (isStable && StableCache.canOpen(inode) && (inode.isCacheCurrent || prefetched != null)) {
      Handle handle = handles.addCached(inode, flags);
      if (prefetched != null) {
        chunks.putFirst(inode, prefetched);
      }
      consistency.acquire(Operation.OPEN, request, inode, () -> complete(request, handle));
      return;
    }
    openOnHome(request, inode, flags, writer);
    if (isStable) {
      prefetcher.onMiss(inode, /* wasEvicted= */ false);
    }
  }

  private void openOnHome(FuseRequest request, Inode inode, int flags, Attempt writer) {
    int length = writer != null || inode.isCacheCurrent ? 0 : CachePolicy.CHUNK_BYTES;
    long number = handles.nextNumber();
    // No notice reports that an unwatched file was replaced, so the home must check its path.
    Target target =
        inode.isWatched() || request.isRetry
            ? inode.target()
            : new Target(0, inode.path(), inode.attributes.id());
    HomeLink.Call call = home.begin(Op.OPEN, writer);
    target.write(call.frame).put(number).put(flags).put(length);
    home.send(
        call,
        (errno, reply) -> {
          retries.onFileUsed(request);
          if (errno != 0) {
            fail(request, inode, errno);
            return;
          }
          if (writer == null) {
            inodes.onOpened(inode, Attributes.read(reply));
            recordWait(request, inode);
          } else {
            inodes.update(inode, Attributes.read(reply));
          }
          Handle handle = handles.add(number, inode, flags, writer);
          if (length > 0 && inode.lastWrite == null) {
            chunks.putFirst(inode, reply.remainingBytes());
          }
          consistency.acquire(Operation.OPEN, request, inode, () -> complete(request, handle));
        });
  }

  /** Records a wait that declaring the file's directory stable would have avoided. */
  private static void recordWait(FuseRequest request, Inode file) {
    long millis = Mount.now() - request.blockedSinceMillis;
    if (millis > 0
        && request.attempt != null
        && file.isWatched()
        && !StableCache.isStable(request.attempt, file)) {
      request.attempt.readWaits.add(file.path(), millis);
    }
  }

  private void fail(FuseRequest request, Inode inode, int errno) {
    if (retries.isOutdated(request, inode) || (errno == Errno.ESTALE && !request.isRetry)) {
      retries.retry(request);
    } else {
      device.reply(request, errno);
    }
  }

  private void complete(FuseRequest request, Handle handle) {
    Inode inode = handle.inode;
    boolean executes = (handle.flags & FMODE_EXEC) != 0;
    if (retries.isOutdated(request, inode)) {
      retries.retry(request);
    } else if (executes && (inode.attributes.access() & Flags.X_OK) == 0) {
      device.reply(request, Errno.EACCES);
    }
    handle.executor = executes ? request.attempt : null;
    long age = System.currentTimeMillis() * 1_000_000 - inode.attributes.changedNanos();
    inode.isCacheCurrent &= inode.isWatched() || age > COARSE_TIMESTAMP_NANOS;
    handles.replyWithHandle(request, handle, device.begin());
  }

  /**
   * Opens whichever file has a name now, and updates the entry. Passes null if the file cannot be
   * opened.
   */
  void pin(Inode directory, String name, Consumer<Handle> callback, Runnable onMissing) {
    long number = handles.nextNumber();
    HomeLink.Call call = home.begin(Op.OPEN);
    new Target(0, directory.path() + "/" + name, FileId.ANY)
        .write(call.frame)
        .put(number)
        .put(Flags.O_RDONLY)
        .put(0);
    long generation = inodes.generation();
    home.send(
        call,
        (errno, reply) -> {
          if (errno == Errno.ESTALE
              && directory.isWatched()
              && !directory.hasMovedSince(generation)
              && !directory.path().isEmpty()) {
            onMissing.run();
          } else if (errno != 0) {
            callback.accept(null);
          } else if (directory.hasMovedSince(generation)) {
            handles.release(handles.add(number, directory, Flags.O_RDONLY, /* writer= */ null));
            callback.accept(null);
          } else {
            Inode inode =
                inodes.setEntry(directory, name, Attributes.read(reply), /* isLocal= */ false);
            callback.accept(handles.add(number, inode, Flags.O_RDONLY, /* writer= */ null));
          }
        });
  }

  void openDirectory(FuseRequest request, Inode directory) {

    if (request.attempt == null) {
      replyDirectory(request, directory);
      return;
    }
    request.skipsFetch = stable.trusts(request, directory);
    if (directory.listing == null && StableCache.isStable(request.attempt, directory)) {
      listings.list(directory, errno -> {}); // The reply precedes that of the acquire.
    }
    consistency.acquire(
        Operation.OPEN_DIRECTORY,
        request,
        directory,
        () -> {
          if (retries.isOutdated(request, directory)) {
            retries.retry(request);
          } else {
            replyDirectory(request, directory);
          }
        });
  }

  private void replyDirectory(FuseRequest request, Inode directory) {
    if ((directory.attributes.access() & Flags.R_OK) == 0) {
      device.reply(request, Errno.EACCES);
      return;
    }
    if (directory.listing != null && !directory.isWatched()) {
      directory.listing.isPageCurrent = false;
    }
    boolean mayCache =
        directory.isWatched()
            && !home.omitted().isIncomplete(directory)
            && missing.mayCacheListing(directory);
    directory.wasListedWithCache |= mayCache;
    int flags = mayCache ? FOPEN_CACHE_DIR | Handles.FOPEN_KEEP_CACHE : 0;
    device.begin().putLong(directoryLocks.onOpen(request, directory)).putInt(flags).putInt(0);
    device.send(request);
  }
}
