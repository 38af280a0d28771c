package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import java.util.function.Consumer;

/** Brings the kernel's view of an open file up to date while a request for that file waits. */
final class OpenFileUpdates {
  /** Timestamps can hide another machine's write, so a file up to this size is always reread. */
  private static final long SMALL_FILE_BYTES = 1 << 20;

  private final InodeTable inodes;
  private final HomeLink home;

  /** Not the mount's main notifier, which may wait for a directory that waits for this file. */
  private final Notifier notifier;

  OpenFileUpdates(InodeTable inodes, HomeLink home, Notifier notifier) {
    this.inodes = inodes;
    this.home = home;
    this.notifier = notifier;
  }

  /**
   * Makes data that another machine has appended reachable, and passes on the attributes that the
   * kernel's size covers. Invalidation is not enough: a page fault does not fetch the size, and the
   * kernel discards a fetched size if another invalidation overlaps.
   */
  void publishSize(Inode file, Consumer<Attributes> callback) {
    Attributes version = file.attributes;
    if (!file.hasGrown || file.openHandles().stream().noneMatch(OpenFileUpdates::isReader)) {
      callback.accept(version);
      return;
    }
    // The old last page ends in zeros, which the new size would expose.
    dropPages(file, () -> extend(file, version.size(), () -> callback.accept(version)));
  }

  private void extend(Inode file, long size, Runnable callback) {
    long remainingSize = Math.min(size, file.attributes.size()); // It may have been truncated.
    if (remainingSize > 0) {
      notifier.extend(file, remainingSize);
    }
    dropPages(
        file,
        () -> {
          file.hasGrown &= file.attributes.size() > remainingSize;
          callback.run();
        });
  }

  /** Fetches the attributes for {@link #afterSync}. The reply precedes that of a later request. */
  void beforeSync(Handle handle) {
    if (isReader(handle)) {
      home.send(
          Op.STAT,
          handle.inode,
          frame -> {},
          (errno, reply) -> {
            if (errno == 0) {
              inodes.update(handle.inode, Attributes.read(reply));
            }
          });
    }
  }

  /** MPI-IO relies on {@code fsync} to show the writes of other machines. */
  void afterSync(Handle handle, Runnable callback) {
    Inode file = handle.inode;
    if (isReader(handle)
        && (handle.hasSeenOtherWriter || file.attributes.size() <= SMALL_FILE_BYTES)) {
      inodes.invalidateContent(file);
      dropPages(file, () -> publishSize(file, unused -> callback.run()));
    } else {
      callback.run();
    }
  }

  private void dropPages(Inode file, Runnable callback) {
    notifier.invalidateOpenFile(file);
    notifier.afterInvalidations(callback);
  }

  private static boolean isReader(Handle handle) {
    return (handle.flags & Flags.O_ACCMODE) != Flags.O_WRONLY && !handle.isStale;
  }
}
