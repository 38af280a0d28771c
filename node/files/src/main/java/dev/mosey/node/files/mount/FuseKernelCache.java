package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Poller;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Changes the kernel's cache from separate threads. Invalidation takes kernel locks that a pending
 * request may hold, so it must never run on the thread that serves requests.
 */
final class FuseKernelCache implements KernelCache {

  /** No file has this name. Invalidating it only waits for the directory's lock. */
  private static final String NO_NAME = "/";

  /** These kernels take a directory's lock only to invalidate a name that they have cached. */
  private static final boolean SKIPS_DIRECTORY_LOCK =
      skipsDirectoryLock(System.getProperty("os.version"));

  /** The path is empty unless the {@link KernelRefresher} must take the directory's lock. */
  private record Directory(long number, String path) {
    Directory(Inode inode) {
      this(inode.number, SKIPS_DIRECTORY_LOCK && inode.mayBeLocked ? inode.watchedPath() : "");
    }

    /**
     * One wait covers all earlier requests, so a burst of notices needs the refresher only once.
     */
    static Directory toAwait(Inode inode) {
      Directory directory = new Directory(inode);
      inode.mayBeLocked &= directory.path().isEmpty();
      return directory;
    }
  }

  private final NotificationQueue names;

  /** Never waits for a directory, whose lock holder may wait for a request on an open file. */
  private final NotificationQueue openFiles;

  private final KernelRefresher refresher;
  private final Truncations truncations;
  private final DirectoryRenames renames;

  FuseKernelCache(
      FuseDevice device, Poller mainThread, int viewSocket, HomeLink home, Attempts attempts) {
    names = new NotificationQueue(device.descriptor(), mainThread);
    openFiles = new NotificationQueue(device.descriptor(), mainThread);
    refresher = new KernelRefresher(viewSocket);
    truncations = new Truncations(device, refresher, attempts, mainThread);
    renames = new DirectoryRenames(names, refresher, home, attempts, mainThread);
  }

  static boolean skipsDirectoryLock(String release) {
    return release.matches("(6\\.19|7\\.[01])\\b.*");
  }

  @Override
  public void invalidate(Inode inode) {
    boolean isDirectory = inode.attributes.isDirectory();
    if (inode.lookups == 0 || (isDirectory && !inode.wasWatched)) {
      return;
    }
    long number = inode.number;
    // A task may hold the lock for as long as the submitter's machine is off.
    boolean awaitsLock = isDirectory && (!inode.mayHoldRequests || inode.wasListedWithCache);
    Directory self = awaitsLock ? Directory.toAwait(inode) : null;
    Directory parent = inode.links.isEmpty() ? null : new Directory(inode.links.getLast().parent());
    Runnable invalidation =
        () -> {
          if (awaitsLock) {
            // A running readdir would otherwise cache its old entries afterwards.
            sendEntry(self, NO_NAME);
          }
          if (names.sendInode(number) == -Errno.ENOENT && parent != null) {
            // A lookup has been answered with the old attributes, but has not made the inode yet.
            sendEntry(parent, NO_NAME);
            names.sendInode(number);
          }
        };
    if (isDirectory) {
      names.submit(invalidation);
      return;
    }
    inode.mayHavePages &= inode.handles == null;
    openFiles.submit(() -> {
      if (openFiles.sendInode(number) == -Errno.ENOENT) {
        names.submit(invalidation);
      }
    });
    if (inode.hasGrown && inode.handles != null) {
      pushSize(inode);
    }
  }

  @Override
  public void invalidateName(Inode directory, String name) {
    if (directory.wasWatched) {
      Directory parent = Directory.toAwait(directory);
      names.submit(() -> sendEntry(parent, name));
    }
  }

  /**
   * Drops a name after the directory's running lookups and listings, which could cache it again.
   */
  private void sendEntry(Directory directory, String name) {
    if (names.sendEntry(directory.number(), name) < 0 && !directory.path().isEmpty()) {
      refresher.awaitDirectoryLock(directory.path()).join();
      names.sendEntry(directory.number(), name);
    }
  }

  @Override
  public void invalidateAttributes(Inode inode) {
    openFiles.submit(() -> openFiles.sendAttributes(inode.number));
  }

  @Override
  public void onNameLost(Inode parent, String name, Inode inode) {
    renames.onNameLost(parent, name, inode);
  }

  @Override
  public void onNameFound(Inode inode) {
    renames.onNameFound(inode);
  }

  /** The kernel discards a size in a reply if an invalidation overlaps, so the size is pushed. */
  @Override
  public void publishGrowth(Inode file, Runnable callback) {
    if (file.hasGrown && file.handles != null) {
      invalidate(file);
    }
    if (file.sizesInTransit == 0) {
      callback.run();
    } else {
      afterFiles(callback);
    }
  }

  /**
   * Page faults, appends and {@code sendfile} never fetch the size. This must follow an
   * invalidation, because the new size would expose the zeros at the end of the old last page.
   */
  private void pushSize(Inode file) {
    long size = file.attributes.size();
    file.hasGrown = false;
    file.sizesInTransit++;
    openFiles.submit(() -> {
      long remainingSize = awaitTruncations(file, size);
      if (remainingSize > 0) {
        openFiles.sendSize(file.number, remainingSize);
        openFiles.sendInode(file.number);
      }
    });
    openFiles.then(() -> file.sizesInTransit--);
  }

  /**
   * Returns how far the size may be raised now. The kernel sets a smaller size first, and zeroes
   * the rest of the last page later, even if that page has been read again meanwhile.
   */
  @SuppressWarnings("ReferenceEquality") // Each truncation replaces the future.
  private long awaitTruncations(Inode file, long size) {
    while (true) {
      CompletableFuture<Void> truncation = file.truncation;
      truncation.join();
      long remainingSize = Math.min(size, file.attributes.size());
      openFiles.sendInode(file.number);
      if (truncation == file.truncation) {
        return remainingSize;
      }
    }
  }

  @Override
  public void publishTruncations(FuseRequest request, List<Handle> handles, Runnable callback) {
    truncations.publish(request, handles, callback);
  }

  @Override
  public boolean answerOwnRequest(FuseRequest request, Inode file) {
    return truncations.answerRefresher(request, file);
  }

  @Override
  public void afterFilesAndNames(Runnable callback) {
    openFiles.then(() -> names.then(callback));
  }

  @Override
  public void afterFiles(Runnable callback) {
    openFiles.then(callback);
  }
}
