package dev.mosey.node.files.wire;

import java.util.List;

/**
 * A request from a mount to the file server: the operation, a call number, the number of an attempt
 * (0 for reads) and the fields listed here. The server executes requests in order. The fields of
 * the reply follow the arrow. Since version 0.3.0, {@code ESTALE} is followed by whether a target
 * directory is known to have been removed.
 */
public enum Op {
  /**
   * Attempt key, whether an earlier server left its changes uncommitted → attributes of each
   * export, and true if the server knows {@link #MERGE} and the later requests; the count of
   * removals if it also knows {@link #VERIFY}. Registers the attempt's number, and is a barrier.
   */
  ATTACH(false),
  /** Nothing → nothing. Closes the attempt's files and releases its locks. */
  DETACH(false),
  /**
   * Nothing → the count of reported removals and renames. All changes on the home are reported
   * before the reply.
   */
  BARRIER(false),
  /**
   * Target, cookie → attributes, is watched, then (name, cookie, attributes)…, "", is last. The dot
   * entries, and those that the user may not look up, have no attributes. The file types of the
   * latter follow.
   */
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
  /**
   * Handle, owner, kind, type, start, length, optionally a second start and length → attributes,
   * whether the second range was locked too, whether other machines are excluded from the whole
   * file. If the first is taken, {@code EAGAIN} and whether the caller must wait as a user of LMDB.
   */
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
  /** Handle, offset or {@link #APPEND}, data → attributes before and after, actual offset. */
  WRITE(true),
  /** Target → nothing. Later requests do not wait for it. */
  FSYNC(true),
  /** Target, size, mode (each or -1), two timespecs → attributes before and after. */
  SETATTR(true),
  /** Target, mode, offset, length → attributes before and after. */
  FALLOCATE(true),
  /**
   * Target, name, mode, umask, flags, handle, optionally a count of removals (see {@link
   * #OUTDATED}) → attributes of the directory and of the entry, whether other changes are
   * unreported.
   */
  CREATE(true),
  /** Target, name, mode, umask → as for {@code CREATE}. Makes directories too. */
  MKNOD(true),
  /** Target, name, link target → as for {@code CREATE}. */
  SYMLINK(true),
  /** Target, name, the existing file → as for {@code CREATE}. */
  LINK(true),
  /** Target, name, is directory → as for {@code CREATE}, with the removed file. */
  REMOVE(true),
  /**
   * Target, name, new directory, new name, flags, whether to inherit the group and ACL → attributes
   * of both directories, of both entries and of the replaced file, whether other changes are
   * unreported.
   */
  RENAME(true),
  /**
   * Whether to sync whole file systems → (path, {@code errno})… of failures. Syncs the attempt's
   * earlier changes. Later requests do not wait for it.
   */
  COMMIT(true),
  /** Oldest and newest expected attributes, then as for {@code LOCK} → nothing. */
  RECLAIM_LOCK(true),
  /** Target, oldest and newest expected attributes → nothing. */
  CHECK_VERSION(true),
  /** Target, name, the expected file or none → nothing. */
  CHECK_ENTRY(true),
  /** Target, last known size, the first bytes of an unanswered append → nothing. */
  CHECK_NOT_APPENDED(true),
  /**
   * Target, offset, is append, a time before which the home crashed, data → nothing. Restores the
   * lost part of a write that extended the file.
   */
  RESTORE_END(true),
  /** As for {@code RESTORE_END}. Repeats a write at its offset, after a {@code CHECK_VERSION}. */
  RESTORE_RANGE(true),
  /**
   * Handle, offset, the data as the host had read it (empty for zeros), the new data → as for
   * {@code WRITE}, then whether the file now equals the new data. Writes only the changed bytes.
   */
  MERGE(true),
  /** Target, handle, mode, umask, flags → attributes of a new file without a name. */
  TMPFILE(true),

  /** Target, name → the value of an extended attribute; for an empty name, the list of names. */
  GET_XATTR(false),

  /** Target, name, flags or {@link #REMOVE_XATTR}, value → attributes. */
  SET_XATTR(true),

  /** The former target of a directory → the path to which it has moved, or "". */
  LOCATE(false),
  /**
   * Nothing → the number of tracked files, whether any file may be untracked, the ids of those that
   * are not tracked any more. Reports the changes of all files that the mount has read.
   */
  VERIFY(false),
  /**
   * Attempt number, an encoded {@code Need} → a {@link NeedAnswer}, whether nothing below the path
   * is missing, the path that the task goes without. Only for a copy whose welcome has {@link
   * #FETCHES_MARK}. Later requests do not wait for it.
   */
  NEED(false);

  /** Nodes whose versions differ do not mount each other's files. */
  public static final int PROTOCOL_VERSION = 2;

  /** Among the hidden paths of a copy's welcome, marks those that were merely not copied. */
  public static final String OMITTED_MARK = "?";

  /**
   * Among the hidden paths of a copy's welcome, announces that the mount must use {@link #NEED}.
   */
  public static final String FETCHES_MARK = "?fetches";

  /** In place of the offset of a write. */
  public static final long APPEND = -1;

  /** In place of the flags of {@link #SET_XATTR}. */
  public static final int REMOVE_XATTR = -1;

  /** In place of an {@code errno}: the attempt is not, or no longer, placed on this host. */
  public static final int FENCED = 1000;

  /** In place of an {@code errno}: another machine has changed the bytes of a {@link #MERGE}. */
  public static final int CONFLICT = 1001;

  /**
   * In place of an {@code errno}, before the current count of removals: a {@link #CREATE} has
   * assumed another count, or its name exists.
   */
  public static final int OUTDATED = 1002;

  /** In place of a count of removals. */
  public static final long UNKNOWN_REMOVALS = -1;

  public static final List<Op> ALL = List.of(values());

  private final boolean isChange;

  Op(boolean isChange) {
    this.isChange = isChange;
  }

  /** Returns whether only a current attempt may request this. */
  public boolean isChange() {
    return isChange;
  }

  /** Returns whether this changes names, attributes or a file's size other than by a write. */
  public boolean changesMetadata() {
    return switch (this) {
      case SETATTR, SET_XATTR, FALLOCATE, CREATE, MKNOD, SYMLINK, LINK, REMOVE, RENAME -> true;
      default -> false;
    };
  }

  /** Returns whether this recovers a lost session. If it fails, the server detaches the attempt. */
  public boolean isRecovery() {
    return switch (this) {
      case RECLAIM_LOCK,
          CHECK_VERSION,
          CHECK_ENTRY,
          CHECK_NOT_APPENDED,
          RESTORE_END,
          RESTORE_RANGE ->
          true;
      default -> false;
    };
  }
}
