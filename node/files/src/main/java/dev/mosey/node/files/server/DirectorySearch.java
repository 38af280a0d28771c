package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Target;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/**
 * One search for a directory that has moved, outward from its former place. A descriptor would
 * follow the directory, but one for each cached directory would prevent unmounting disks.
 */
final class DirectorySearch {
  /** The session's other requests wait meanwhile. */
  private static final long MILLIS_MAX = 1_000;

  private static final int DT_DIR = 4;

  private final ExportTree tree;
  private final Set<String> seen;
  private final Deque<String> queue = new ArrayDeque<>();
  private final NativeBuffer entries = new NativeBuffer(32 << 10);
  private final long deadlineMillis = FileServer.now() + MILLIS_MAX;

  DirectorySearch(ExportTree tree, Collection<String> skippedPaths) {
    this.tree = tree;
    this.seen = new HashSet<>(skippedPaths);
  }

  /** Returns the new path, or "" if none is found in time. */
  String find(Target former) {
    addParentOf(former.path());
    while (!queue.isEmpty() && FileServer.now() < deadlineMillis) {
      String path = queue.remove();
      addParentOf(path);
      try (Descriptor directory =
          tree.open(Flags.AT_FDCWD, path, Flags.O_RDONLY | Flags.O_DIRECTORY, 0)) {
        Attributes found = tree.describe(directory);
        if (found.id().equals(former.id())) {
          return path;
        }
        addSubdirectories(directory, path, former.id());
      } catch (Errno unreadable) {
        // The host could not reach the directory there either.
      }
    }
    return "";
  }

  private void addParentOf(String path) {
    String parent = path.substring(0, path.lastIndexOf('/'));
    if (isNew(parent)) {
      queue.add(parent);
    }
  }

  private boolean isNew(String path) {
    return tree.scope().allows(path) && seen.add(path);
  }

  private void addSubdirectories(Descriptor directory, String path, FileId wanted) {
    ByteBuffer bytes = entries.bytes();
    long size = 1;
    while (size > 0 && FileServer.now() < deadlineMillis) {
      size =
          Libc.SYSCALL.call(
              Flags.SYS_GETDENTS64, directory.number(), entries.address(), bytes.capacity());
      for (int offset = 0; offset < size; offset += bytes.getShort(offset + 16)) {
        String child =
            bytes.get(offset + 18) == DT_DIR ? path + "/" + entries.nameAt(offset + 19) : "";
        if (!isNew(child)) {
          continue;
        }
        // The upper bits of an id also depend on the device.
        if (bytes.getInt(offset) == (int) wanted.inode()) {
          queue.addFirst(child);
        } else {
          queue.add(child);
        }
      }
    }
  }
}
