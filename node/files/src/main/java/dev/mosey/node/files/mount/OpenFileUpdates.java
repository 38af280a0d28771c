package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import java.util.function.Consumer;

/** Brings the kernel's view of an open file up to date while a request for that file waits. */
final class OpenFileUpdates {
  /** Timestamps can hide another machine's write, so a file up to this size is always reread. */
  private static final long SMALL_FILE_BYTES = 1 << 20;

  private final InodeTable inodes;
  private final HomeLink home;
  private final Notifier notifier;
  private final Handles handles;

  OpenFileUpdates(InodeTable inodes, HomeLink home, Notifier notifier, Handles handles) {
    this.handles = handles;
    this.inodes = inodes;
    this.home = home;
    this.notifier = notifier;
  }

  /**
   * Waits until data that another machine has appended is reachable, and passes on the attributes
   * that the kernel's size covers. The kernel discards a size in a reply if an invalidation
   * overlaps.
   */
  void publishSize(Inode file, Consumer<Attributes> callback) {
    Attributes version = file.attributes;
    if (file.hasGrown && file.handles != null) {
      notifier.invalidate(file);
    }
    if (file.sizesInTransit == 0) {
      callback.accept(version);
    } else {
      notifier.afterOpenFiles(() -> callback.accept(version));
    }
  }

  /**
   * Applies a notice of a change that inotify has missed. A deleted file is found by its handle.
   */
  void onFileChanged(Frame fields) {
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
      notifier.afterOpenFiles(callback);
    } else {
      callback.run();
    }
  }

  private static boolean isReader(Handle handle) {
    return (handle.flags & Flags.O_ACCMODE) != Flags.O_WRONLY && !handle.isStale;
  }
}
