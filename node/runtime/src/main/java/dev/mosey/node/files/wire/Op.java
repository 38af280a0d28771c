package dev.mosey.node.files.wire;

import java.util.List;

/**
 * A request from a mount to the file server: the operation, a call number, the number of an attempt
 * (0 for reads) and the fields listed here. The server executes requests in order. The fields of
 * the reply follow the arrow.
 */
public enum Op {
  /** Attempt key → attributes of each export. Registers the attempt's number, and is a barrier. */
  ATTACH(false),
  /** Nothing → nothing. Closes the attempt's files and releases its locks. */
  DETACH(false),
  /** Nothing → nothing. All changes on the home are reported before the reply. */
  BARRIER(false),
  /** Target, cookie → attributes, is watched, then (name, cookie, attributes)…, "", is last. */
  LIST(false),
  /** Target, name → is watched, attributes of the directory and of the entry. */
  LOOKUP(false),
  /** File id; no reply. */
  UNWATCH(false),
  /** Target → attributes. */
  STAT(false),
  /** Target → the eight numbers of {@code statfs}. */
  STATFS(false),
  /** Target, handle, access mode, bytes to read → attributes, data. */
  OPEN(false),
  /** Handle, offset, length → data. */
  READ(false),
  /** Handle; no reply. */
  RELEASE(false),
  /** Handle, owner, kind, type, start, length → type, start and length of a conflict. */
  TEST_LOCK(false),
  /** Handle, owner, kind, type, start, length → attributes; {@code EAGAIN} if the lock is taken. */
  LOCK(true),
  /** Handle, owner, kind, label, ranges → nothing. Keeps a lock for the task's next host. */
  PARK_LOCK(true),
  /**
   * Handle, owner, kind, label → the ranges of the parked lock, if there is one. The owner then
   * holds that lock.
   */
  ADOPT_LOCK(true),
  /** Nothing → how many locks were parked. They now last only as long as their owners. */
  UNPARK_LOCKS(true),
  /** Mark → nothing. Starts the undo records of a checkpoint. */
  MARK(true),
  /** Handle, offset or -1 to append, data → attributes before and after. */
  WRITE(true),
  /** Target → nothing. Later requests do not wait for it. */
  FSYNC(true),
  /** Target, size, mode (each or -1), two timespecs → attributes before and after. */
  SETATTR(true),
  /** Target, mode, offset, length → attributes before and after. */
  FALLOCATE(true),
  /** Target, name, mode, umask, flags, handle → attributes of the directory and of the entry. */
  CREATE(true),
  /** Target, name, mode, umask → as for {@code CREATE}. Makes directories too. */
  MKNOD(true),
  /** Target, name, link target → as for {@code CREATE}. */
  SYMLINK(true),
  /** Target, name, the existing file → as for {@code CREATE}. */
  LINK(true),
  /** Target, name, is directory → attributes of the directory and of the removed file. */
  REMOVE(true),
  /**
   * Target, name, new directory, new name, flags → attributes of both directories, of both entries
   * and of the replaced file.
   */
  RENAME(true),
  /**
   * Expected attributes, then as for {@code LOCK} → nothing. Takes a lock of a saved session again,
   * and detaches the attempt if that fails.
   */
  RECLAIM_LOCK(true);

  /** Nodes whose versions differ do not mount each other's files. */
  public static final int PROTOCOL_VERSION = 1;

  /** In place of an {@code errno}: the attempt is not, or no longer, placed on this host. */
  public static final int FENCED = 1000;

  public static final List<Op> ALL = List.of(values());

  private final boolean isChange;

  Op(boolean isChange) {
    this.isChange = isChange;
  }

  /** Returns whether only a current attempt may request this. */
  public boolean isChange() {
    return isChange;
  }
}
