package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Poller;

/**
 * Invalidates the kernel's caches on separate threads. Invalidation takes kernel locks that a
 * pending request may hold, so it must never run on the thread that serves requests.
 */
final class Notifier {
  /** No file has this name. Invalidating it only waits for the directory's lock. */
  private static final String NO_NAME = "/";

  private final NotificationQueue names;

  /** Never waits for a directory, whose lock holder may wait for a request on an open file. */
  private final NotificationQueue openFiles;

  Notifier(int device, Poller mainThread) {
    names = new NotificationQueue(device, mainThread);
    openFiles = new NotificationQueue(device, mainThread);
  }

  /** Drops a file's attributes and pages. Dirty pages of shared mappings are written first. */
  void invalidate(Inode inode) {
    boolean isDirectory = inode.attributes.isDirectory();
    if (inode.lookups == 0 || (isDirectory && !inode.wasWatched)) {
      return;
    }
    long number = inode.number;
    long parent = inode.links.isEmpty() ? 0 : inode.links.getLast().parent().number;
    Runnable invalidation =
        () -> {
          if (isDirectory) {
            // A running readdir would otherwise cache its old entries afterwards.
            names.sendEntry(number, NO_NAME);
          }
          if (names.sendInode(number) == -Errno.ENOENT && parent != 0) {
            // A lookup has been answered with the old attributes, but has not made the inode yet.
            names.sendEntry(parent, NO_NAME);
            names.sendInode(number);
          }
        };
    if (isDirectory) {
      names.submit(invalidation);
      return;
    }
    inode.mayHavePages &= inode.handles == null;
    openFiles.submit(
        () -> {
          if (openFiles.sendInode(number) == -Errno.ENOENT) {
            names.submit(invalidation);
          }
        });
    if (inode.hasGrown && inode.handles != null) {
      pushSize(inode);
    }
  }

  void invalidate(Inode directory, String name) {
    if (directory.wasWatched) {
      names.submit(() -> names.sendEntry(directory.number, name));
    }
  }

  /** Drops a directory's attributes without waiting for any directory's lock. */
  void invalidateAttributes(Inode directory) {
    openFiles.submit(() -> openFiles.sendInode(directory.number));
  }

  /** Runs a step, which may block, in order with the invalidations of names. */
  void amongNames(Runnable step) {
    names.submit(step);
  }

  /**
   * Page faults, appends and {@code sendfile} never fetch the size. This must follow an
   * invalidation, because the new size would expose the zeros at the end of the old last page.
   */
  private void pushSize(Inode file) {
    long size = file.attributes.size();
    file.hasGrown = false;
    file.sizesInTransit++;
    openFiles.submit(
        () -> {
          long remainingSize = Math.min(size, file.attributes.size()); // It may have shrunk.
          if (remainingSize > 0) {
            openFiles.sendSize(file.number, remainingSize);
            openFiles.sendInode(file.number);
          }
        });
    openFiles.then(() -> file.sizesInTransit--);
  }

  /** Runs the callback on the main thread once all earlier invalidations have taken effect. */
  void afterInvalidations(Runnable callback) {
    openFiles.then(() -> names.then(callback));
  }

  /** Like {@link #afterInvalidations}, but waits only for those of files, not of names. */
  void afterOpenFiles(Runnable callback) {
    openFiles.then(callback);
  }
}
