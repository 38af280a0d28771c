package dev.mosey.node.files.undo;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.Xattrs;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.FileNames;
import java.io.File;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Checks that a task's changes can be undone, and undoes single records. */
final class Rollback {
  private static final long CREATED = Long.MIN_VALUE;

  private final ExportTree tree;
  private final Xattrs xattrs;
  private final NativeBuffer data = new NativeBuffer(UndoRecorder.DATA_BYTES);
  private final NativeBuffer arguments = new NativeBuffer(32);
  private final NavigableMap<String, Attributes> expectedByPath = new TreeMap<>();

  /** A change through one name of a file shows under its other names too. */
  private final Map<FileId, Attributes> versions = new HashMap<>();

  /**
   * The directories that a rollback would remove or move, each with the time after which no other
   * program may have changed its contents.
   */
  private final NavigableMap<String, Long> exclusiveSince = new TreeMap<>();

  private String blockReason;

  Rollback(ExportTree tree) {
    this.tree = tree;
    this.xattrs = new Xattrs(tree);
  }

  /** Adds a record to the check. Records must be added in the order in which they were written. */
  void addRecord(UndoRecord record) {
    switch (record.kind()) {
      case STATE -> {
        Attributes file = record.attributes();
        expectedByPath.put(record.path(), file);
        if (file != null) {
          versions.put(file.id(), file);
        }
      }
      case OBSTACLE -> blockReason = blockReason == null ? record.text() : blockReason;
      case REMOVE -> {
        if (record.number() == Flags.S_IFDIR) {
          exclusiveSince.put(record.path(), CREATED);
        }
      }
      case RENAME -> {
        if (record.number() == Flags.S_IFDIR) {
          moveEntries(expectedByPath, record.text(), record.path());
          moveEntries(exclusiveSince, record.text(), record.path());
          exclusiveSince.put(
              record.path(),
              Objects.requireNonNullElse(exclusiveSince.remove(record.text()), record.nanos()));
        }
      }
      default -> {}
    }
  }

  private static <T> void moveEntries(NavigableMap<String, T> byPath, String from, String to) {
    Map<String, T> moved = new HashMap<>(entriesBelow(byPath, from));
    entriesBelow(byPath, from).clear();
    entriesBelow(byPath, to).clear();
    moved.forEach((path, value) -> byPath.put(to + path.substring(from.length()), value));
  }

  private static <T> Map<String, T> entriesBelow(NavigableMap<String, T> byPath, String directory) {
    return byPath.subMap(directory + '/', directory + (char) ('/' + 1));
  }

  /** Returns why the added records must not be undone, or null. */
  String findConflict() {
    if (blockReason != null) {
      return blockReason;
    }
    for (Map.Entry<String, Attributes> entry : expectedByPath.entrySet()) {
      if (!isUnchanged(entry.getKey(), entry.getValue())) {
        return UndoRecorder.concurrentWriterReason(entry.getKey());
      }
    }
    return null;
  }

  private boolean isUnchanged(String path, Attributes expectedAttributes) {
    Attributes currentAttributes = tree.find(Flags.AT_FDCWD, path);
    if (expectedAttributes == null || currentAttributes == null) {
      return expectedAttributes == null && currentAttributes == null;
    }
    if (!currentAttributes.isSameFile(expectedAttributes)) {
      return false;
    }
    if (!currentAttributes.isDirectory()) {
      return currentAttributes.isSameVersion(versions.get(expectedAttributes.id()));
    }
    return !exclusiveSince.containsKey(path) || !hasForeignEntry(path, exclusiveSince.get(path));
  }

  private boolean hasForeignEntry(String directory, long sinceNanos) {
    String[] names = new File(FileNames.text(directory)).list();
    return names == null
        || Stream.of(names)
            .anyMatch(name -> isForeign(directory + "/" + FileNames.of(name), sinceNanos));
  }

  private boolean isForeign(String path, long sinceNanos) {
    boolean isRecorded = expectedByPath.containsKey(path);
    if (sinceNanos == CREATED) {
      return !isRecorded;
    }
    Attributes file = tree.find(Flags.AT_FDCWD, path);
    if (file == null) {
      return true;
    }
    // The task's own changes also update the change times of their directories.
    long nanos = file.isDirectory() ? file.id().birthNanos() : file.changedNanos();
    return (!isRecorded && nanos > sinceNanos)
        || (file.isDirectory()
            && !exclusiveSince.containsKey(path)
            && hasForeignEntry(path, sinceNanos));
  }

  void undo(UndoRecord record) {
    int cwdFd = Flags.AT_FDCWD;
    switch (record.kind()) {
      case DATA, SIZE, XATTR -> restore(record);
      case MODE -> Libc.CHMOD.call(tree.name(record.path()), record.number());
      case REMOVE -> {
        int flags = record.number() == Flags.S_IFDIR ? Flags.AT_REMOVEDIR : 0;
        tolerate(Errno.ENOENT, Libc.UNLINKAT.tryCall(cwdFd, tree.name(record.path()), flags));
      }
      case CREATE -> create(record.path(), (int) record.number(), record.text());
      case RENAME -> {
        if (tree.statx(cwdFd, record.text()) == 0) {
          return; // A crash has prevented or lost the rename.
        }
        long from = tree.name(record.path());
        tolerate(
            Errno.ENOENT,
            Libc.RENAMEAT2.tryCall(cwdFd, from, cwdFd, tree.otherName(record.text()), 0));
      }
      case LINK -> {
        long existing = tree.otherName(record.text());
        tolerate(
            Errno.EEXIST, Libc.LINKAT.tryCall(cwdFd, existing, cwdFd, tree.name(record.path()), 0));
      }
      case STATE, OBSTACLE -> {}
    }
  }

  /** A file may have been made read-only while the task had it open for writing. */
  private void restore(UndoRecord record) {
    Attributes currentAttributes = tree.find(Flags.AT_FDCWD, record.path());
    boolean isReadOnly =
        currentAttributes != null && (currentAttributes.access() & Flags.W_OK) == 0;
    if (isReadOnly) {
      Libc.CHMOD.call(tree.name(record.path()), currentAttributes.mode() | 0200);
    }
    boolean isXattr = record.kind() == UndoRecord.Kind.XATTR;
    int flags = isXattr ? Flags.O_PATH : Flags.O_WRONLY;
    try (Descriptor file = tree.open(Flags.AT_FDCWD, record.path(), flags, 0)) {
      if (isXattr) {
        restoreXattr(file, record);
      } else if (record.kind() == UndoRecord.Kind.DATA) {
        write(file, record.number(), record.data());
      } else {
        Libc.FTRUNCATE.call(file.number(), record.number());
        arguments.bytes().putLong(0, 0).putLong(8, Flags.UTIME_OMIT);
        arguments.bytes().putLong(16, Math.floorDiv(record.nanos(), 1_000_000_000));
        arguments.bytes().putLong(24, Math.floorMod(record.nanos(), 1_000_000_000));
        // Only the owner may set a timestamp. For any other user the file just looks modified.
        Libc.UTIMENSAT.tryCall(Flags.AT_FDCWD, tree.name(record.path()), arguments.address(), 0);
      }
    }
    if (isReadOnly) {
      Libc.CHMOD.call(tree.name(record.path()), currentAttributes.mode());
    }
  }

  private void restoreXattr(Descriptor file, UndoRecord record) {
    if (record.number() != 0) {
      xattrs.set(file, record.text(), record.data(), 0);
    } else if (xattrs.list(file).contains(record.text())) {
      xattrs.remove(file, record.text());
    }
  }

  private void write(Descriptor file, long offset, ByteBuffer bytes) {
    int length = bytes.remaining();
    data.bytes().put(0, bytes, 0, length);
    for (long bytesWritten = 0; bytesWritten < length; ) {
      arguments.bytes().putLong(0, data.address() + bytesWritten).putLong(8, length - bytesWritten);
      bytesWritten +=
          Libc.PWRITEV2.call(file.number(), arguments.address(), 1, offset + bytesWritten, 0);
    }
  }

  private void create(String path, int mode, String linkTarget) {
    int cwdFd = Flags.AT_FDCWD;
    int type = mode & Flags.S_IFMT;
    tolerate(
        Errno.EEXIST,
        switch (type) {
          case Flags.S_IFLNK ->
              Libc.SYMLINKAT.tryCall(tree.literal(linkTarget), cwdFd, tree.name(path));
          case Flags.S_IFDIR -> Libc.MKDIRAT.tryCall(cwdFd, tree.name(path), 0700);
          default ->
              Libc.SYSCALL.tryCall(Flags.SYS_MKNODAT, cwdFd, tree.name(path), type | 0600, 0);
        });
    if (type != Flags.S_IFLNK) {
      Libc.CHMOD.call(tree.name(path), mode);
    }
  }

  private static void tolerate(int errno, long result) {
    if (result < 0 && result != -errno) {
      throw new Errno((int) -result);
    }
  }
}
