package dev.mosey.node.files.undo;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.FileNames;
import java.io.File;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Checks that a task's changes can be undone, and undoes single records. */
final class Rollback {
  private final ExportTree tree;
  private final NativeBuffer data = new NativeBuffer(UndoRecorder.DATA_BYTES);
  private final NativeBuffer arguments = new NativeBuffer(32);
  private final Map<String, Attributes> expected = new LinkedHashMap<>();

  /** A change through one name of a file shows under its other names too. */
  private final Map<FileId, Attributes> versions = new HashMap<>();

  private final Set<String> created = new HashSet<>();
  private String obstacle;

  Rollback(ExportTree tree) {
    this.tree = tree;
  }

  /** Adds a record to the check. Records must be added in the order in which they were written. */
  void consider(UndoRecord record) {
    switch (record.kind()) {
      case STATE -> {
        Attributes file = record.attributes();
        expected.put(record.path(), file);
        if (file != null) {
          versions.put(file.id(), file);
        }
      }
      case OBSTACLE -> obstacle = obstacle == null ? record.text() : obstacle;
      case REMOVE -> created.add(record.path());
      default -> {}
    }
  }

  /** Returns why the added records must not be undone, or null. */
  String obstacle() {
    if (obstacle != null) {
      return obstacle;
    }
    for (Map.Entry<String, Attributes> left : expected.entrySet()) {
      if (!isUnchanged(left.getKey(), left.getValue())) {
        return UndoRecorder.anotherWriter(left.getKey());
      }
    }
    return null;
  }

  private boolean isUnchanged(String path, Attributes left) {
    Attributes now = tree.find(Flags.AT_FDCWD, path);
    if (left == null || now == null) {
      return left == null && now == null;
    }
    if (!now.isSameFile(left)) {
      return false;
    }
    if (!now.isDirectory()) {
      return now.isSameVersion(versions.get(left.id()));
    }
    String[] entries =
        created.contains(path) ? new File(FileNames.text(path)).list() : new String[0];
    return entries != null
        && Stream.of(entries)
            .allMatch(name -> expected.containsKey(path + "/" + FileNames.of(name)));
  }

  void undo(UndoRecord record) {
    int here = Flags.AT_FDCWD;
    switch (record.kind()) {
      case DATA, SIZE -> restore(record);
      case MODE -> Libc.CHMOD.call(tree.name(record.path()), record.number());
      case REMOVE -> {
        int flags = record.number() == Flags.S_IFDIR ? Flags.AT_REMOVEDIR : 0;
        tolerate(Errno.ENOENT, Libc.UNLINKAT.attempt(here, tree.name(record.path()), flags));
      }
      case CREATE -> create(record.path(), (int) record.number(), record.text());
      case RENAME -> {
        long from = tree.name(record.path());
        tolerate(
            Errno.ENOENT,
            Libc.RENAMEAT2.attempt(here, from, here, tree.otherName(record.text()), 0));
      }
      case LINK -> {
        long existing = tree.otherName(record.text());
        tolerate(
            Errno.EEXIST, Libc.LINKAT.attempt(here, existing, here, tree.name(record.path()), 0));
      }
      case STATE, OBSTACLE -> {}
    }
  }

  /** A file may have been made read-only while the task had it open for writing. */
  private void restore(UndoRecord record) {
    Attributes now = tree.find(Flags.AT_FDCWD, record.path());
    boolean isReadOnly = now != null && (now.access() & Flags.W_OK) == 0;
    if (isReadOnly) {
      Libc.CHMOD.call(tree.name(record.path()), now.mode() | 0200);
    }
    try (Descriptor file = tree.open(Flags.AT_FDCWD, record.path(), Flags.O_WRONLY, 0)) {
      if (record.kind() == UndoRecord.Kind.DATA) {
        write(file, record.number(), record.data());
      } else {
        Libc.FTRUNCATE.call(file.number(), record.number());
        arguments.bytes().putLong(0, 0).putLong(8, Flags.UTIME_OMIT);
        arguments.bytes().putLong(16, Math.floorDiv(record.nanos(), 1_000_000_000));
        arguments.bytes().putLong(24, Math.floorMod(record.nanos(), 1_000_000_000));
        // Only the owner may set a timestamp. For any other user the file just looks modified.
        Libc.UTIMENSAT.attempt(Flags.AT_FDCWD, tree.name(record.path()), arguments.address(), 0);
      }
    }
    if (isReadOnly) {
      Libc.CHMOD.call(tree.name(record.path()), now.mode());
    }
  }

  private void write(Descriptor file, long offset, ByteBuffer bytes) {
    int length = bytes.remaining();
    data.bytes().put(0, bytes, 0, length);
    for (long done = 0; done < length; ) {
      arguments.bytes().putLong(0, data.address() + done).putLong(8, length - done);
      done += Libc.PWRITEV2.call(file.number(), arguments.address(), 1, offset + done, 0);
    }
  }

  private void create(String path, int mode, String linkTarget) {
    int here = Flags.AT_FDCWD;
    int type = mode & Flags.S_IFMT;
    tolerate(
        Errno.EEXIST,
        switch (type) {
          case Flags.S_IFLNK ->
              Libc.SYMLINKAT.attempt(tree.otherName(linkTarget), here, tree.name(path));
          case Flags.S_IFDIR -> Libc.MKDIRAT.attempt(here, tree.name(path), 0700);
          default -> Libc.SYSCALL.attempt(Flags.SYS_MKNODAT, here, tree.name(path), type | 0600, 0);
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
