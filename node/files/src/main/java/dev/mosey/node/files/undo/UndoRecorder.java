package dev.mosey.node.files.undo;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.Xattrs;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileNames;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Records how to undo each change of one session, before the change is made. The first record of a
 * file is synced, so that no changed file is missing from the log after a power failure.
 */
public final class UndoRecorder {
  static final int DATA_BYTES = 1 << 20;

  private final ExportTree tree;
  private final Xattrs xattrs;
  private final NativeBuffer data = new NativeBuffer(DATA_BYTES);
  private final Set<String> paths = new LinkedHashSet<>();
  private UndoLog log;
  private long position;

  /** Creates the recorder of a session. */
  public UndoRecorder(ExportTree tree) {
    this.tree = tree;
    this.xattrs = new Xattrs(tree);
  }

  static String concurrentWriterReason(String path) {
    return "another program has also changed " + FileNames.displayName(path);
  }

  /** Runs a change, during which the other methods write to the log. The caller holds its lock. */
  public void record(UndoLog taskLog, Runnable change) {
    log = taskLog;
    position = log.position();
    try {
      change.run();
      paths.forEach(path -> log.recordState(path, tree.find(Flags.AT_FDCWD, path)));
    } catch (Errno e) {
      log.retract(position);
      throw e;
    } finally {
      paths.clear();
      log = null;
    }
  }

  private boolean isRecording() {
    return log != null && log.isRecording();
  }

  /** Called before a change of a file's size, time or mode, or of the given byte range. */
  public void beforeChange(Descriptor file, long from, long to) {
    if (!isRecording()) {
      return;
    }
    Attributes oldAttributes = tree.describe(file);
    String path = tree.pathOf(file);
    if (oldAttributes.links() == 0) {
      return; // The content was recorded when the file was unlinked.
    }
    if (!isNameOf(path, oldAttributes)) {
      log.block("the job changed " + FileNames.displayName(path) + ", which has other hard links");
      return;
    }
    if (oldAttributes.type() != Flags.S_IFLNK) {
      log.append(UndoRecord.of(UndoRecord.Kind.MODE, path, oldAttributes.mode(), ""));
    }
    saveContent(file, path, oldAttributes, from, to);
    touch(path, oldAttributes);
  }

  /** Called before an extended attribute is set or removed. */
  public void beforeXattrChange(Descriptor file, String name) {
    beforeChange(file, 0, 0);
    if (isRecording() && tree.describe(file).links() > 0) {
      String path = tree.pathOf(file);
      saveXattrs(file, path, name::equals);
      log.append(UndoRecord.of(UndoRecord.Kind.XATTR, path, 0, name)); // This is undone first.
    }
  }

  private void saveXattrs(Descriptor file, String path, Predicate<String> filter) {
    try {
      for (String name : xattrs.list(file).stream().filter(filter).toList()) {
        log.append(new UndoRecord(UndoRecord.Kind.XATTR, path, 1, 0, name, xattrs.get(file, name)));
      }
    } catch (Errno unreadable) {
      blockUnreadable(path);
    }
  }

  private void blockUnreadable(String path) {
    log.block(
        "the job changed " + FileNames.displayName(path) + ", which it has no permission to read");
  }

  /** Prevents a rollback, because overwritten data may be missing from the log. */
  public void onRecordsLost() {
    log.block("the home node crashed while the job was overwriting a file");
  }

  /** Called before a directory entry is created. */
  public void beforeCreation(String path, boolean isDirectory) {
    if (isRecording()) {
      log.append(UndoRecord.of(UndoRecord.Kind.REMOVE, path, isDirectory ? Flags.S_IFDIR : 0, ""));
      touch(path, /* oldAttributes= */ null);
    }
  }

  /** Called before a hard link to a file is created. */
  public void beforeLink(Descriptor file, String path) {
    if (!isRecording()) {
      return;
    }
    Attributes oldAttributes = tree.describe(file);
    if (oldAttributes.links() == 0) {
      beforeCreation(path, /* isDirectory= */ false);
      return;
    }
    String existingPath = tree.pathOf(file);
    if (!isNameOf(existingPath, oldAttributes)) {
      log.block(
          "the job created the hard link "
              + FileNames.displayName(path)
              + " to a file whose original name was deleted");
      return;
    }
    touch(existingPath, oldAttributes);
    beforeCreation(path, /* isDirectory= */ false);
    log.linkedNames(oldAttributes.id()).addAll(List.of(existingPath, path));
  }

  private boolean isNameOf(String path, Attributes file) {
    Attributes attributes = tree.find(Flags.AT_FDCWD, path);
    return attributes != null && attributes.isSameFile(file);
  }

  /** Only a link that the task has made can be restored, because no other names are known. */
  private void beforeUnlink(String path, Attributes oldAttributes) {
    String otherPath =
        log.linkedNames(oldAttributes.id()).stream()
            .filter(name -> !name.equals(path) && isNameOf(name, oldAttributes))
            .findFirst()
            .orElse(null);
    if (otherPath == null) {
      log.block("the job deleted " + FileNames.displayName(path) + ", which has other hard links");
      return;
    }
    log.append(UndoRecord.of(UndoRecord.Kind.LINK, path, 0, otherPath));
    paths.add(otherPath);
    touch(path, oldAttributes);
  }

  /** Called before a directory entry is removed, or replaced by a rename. */
  public void beforeRemoval(Descriptor file, String path) {
    if (!isRecording()) {
      return;
    }
    Attributes oldAttributes = tree.describe(file);
    if (!oldAttributes.isDirectory() && oldAttributes.links() > 1) {
      beforeUnlink(path, oldAttributes);
      return;
    }
    saveContent(file, path, oldAttributes, 0, Long.MAX_VALUE);
    if (oldAttributes.canHaveXattrs()) {
      saveXattrs(file, path, name -> true);
    }
    log.append(
        UndoRecord.of(
            UndoRecord.Kind.CREATE, path, oldAttributes.mode(), oldAttributes.linkTarget()));
    touch(path, oldAttributes);
  }

  /** Called before a rename. */
  public void beforeRename(String from, String to, boolean isExchange) {
    Attributes oldAttributes = isRecording() ? tree.find(Flags.AT_FDCWD, from) : null;
    if (oldAttributes == null) {
      return;
    }
    if (isExchange) {
      beforeExchange(from, oldAttributes, to);
      return;
    }
    recordRename(from, to, oldAttributes);
    paths.add(to);
    touch(from, oldAttributes);
  }

  /** Records three renames, because a swap could not be repeated after a crash. */
  private void beforeExchange(String path, Attributes file, String otherPath) {
    Attributes other = tree.find(Flags.AT_FDCWD, otherPath);
    if (other == null || other.isSameFile(file)) {
      return;
    }
    touch(path, file);
    touch(otherPath, other);
    log.append(UndoRecord.state(path, other)); // Prevents a rollback unless the swap has happened.
    String spare = path.substring(0, path.lastIndexOf('/')) + "/.mosey-swap-" + file.id().inode();
    recordRename(path, spare, file);
    recordRename(otherPath, path, other);
    recordRename(spare, otherPath, file);
  }

  private void recordRename(String from, String to, Attributes file) {
    long nanos = System.currentTimeMillis() * 1_000_000;
    log.append(
        new UndoRecord(
            UndoRecord.Kind.RENAME, to, file.type(), nanos, from, ByteBuffer.allocate(0)));
  }

  private void saveContent(
      Descriptor file, String path, Attributes oldAttributes, long from, long to) {
    long end = Math.min(to, oldAttributes.size());
    if (oldAttributes.type() != Flags.S_IFREG || !log.reserve(Math.max(0, end - from))) {
      return;
    }
    log.append(
        new UndoRecord(
            UndoRecord.Kind.SIZE,
            path,
            oldAttributes.size(),
            oldAttributes.modifiedNanos(),
            "",
            ByteBuffer.allocate(0)));
    if (from >= end) {
      return;
    }
    try (Descriptor readable = tree.reopen(file, Flags.O_RDONLY)) {
      for (long offset = from, count = 1; offset < end && count > 0; offset += count) {
        count =
            Libc.PREAD.call(
                readable.number(), data.address(), Math.min(DATA_BYTES, end - offset), offset);
        log.append(
            new UndoRecord(
                UndoRecord.Kind.DATA, path, offset, 0, "", data.bytes().slice(0, (int) count)));
      }
    } catch (Errno unreadable) {
      blockUnreadable(path);
    }
  }

  /** The state before the change is noted too, in case the change is never completed. */
  private void touch(String path, Attributes oldAttributes) {
    paths.add(path);
    if (oldAttributes != null && !log.isUnchangedByOthers(oldAttributes)) {
      log.block(concurrentWriterReason(path));
    } else if (!log.hasTouched(oldAttributes)) {
      log.append(UndoRecord.state(path, oldAttributes));
      log.sync();
    }
  }
}
