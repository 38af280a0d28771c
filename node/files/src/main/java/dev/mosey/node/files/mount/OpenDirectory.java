package dev.mosey.node.files.mount;

import java.io.File;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** A directory that an attempt has open. Finds its {@code flock} lock in {@code /proc}. */
final class OpenDirectory {
  enum Lock {
    NONE,
    SHARED,
    EXCLUSIVE
  }

  final Attempt attempt;
  final Inode inode;

  /** By FUSE handle, the thread that opened the directory. */
  final Map<Long, Integer> openers = new HashMap<>();

  /** Holds {@link #homeLock} on the home; null without a lock. */
  Handle homeHandle;

  Lock homeLock = Lock.NONE;
  boolean isLocking;
  long contendedSinceMillis;

  private final List<String> descriptorPaths = new ArrayList<>();

  OpenDirectory(Attempt attempt, Inode inode) {
    this.attempt = attempt;
    this.inode = inode;
  }

  void onHandlesChanged() {
    descriptorPaths.clear();
  }

  /**
   * Returns the lock that the attempt holds in this host's kernel. If no descriptor can be found,
   * the lock counts as unchanged.
   *
   * @param thread a thread that may have inherited the descriptor, or 0
   */
  Lock localLock(Procfs procfs, int thread) {
    String descriptions = describe(procfs);
    if (descriptorPaths.size() < openers.size()) {
      Set<Integer> threads = new HashSet<>(openers.values());
      threads.add(thread);
      descriptorPaths.clear();
      for (int candidate : threads) {
        String directory = "/proc/" + candidate + "/fdinfo/";
        for (String name : Objects.requireNonNullElse(new File(directory).list(), new String[0])) {
          descriptorPaths.add(directory + name);
        }
      }
      descriptions = describe(procfs);
    }
    int end =
        descriptions.indexOf(":" + Long.toUnsignedString(inode.attributes.id().inode()) + " 0 EOF");
    if (end < 0) {
      return descriptorPaths.isEmpty() ? homeLock : Lock.NONE;
    }
    return descriptions.substring(descriptions.lastIndexOf('\n', end), end).contains("WRITE")
        ? Lock.EXCLUSIVE
        : Lock.SHARED;
  }

  /** Reads the descriptors, and forgets those of other files. Before Linux 5.14, all are kept. */
  private String describe(Procfs procfs) {
    String inodeLine = "\nino:\t" + Long.toUnsignedString(inode.attributes.id().inode()) + "\n";
    StringBuilder descriptions = new StringBuilder();
    for (Iterator<String> paths = descriptorPaths.iterator(); paths.hasNext(); ) {
      String text = procfs.read(paths.next());
      if (text.isEmpty() || (text.contains("\nino:") && !text.contains(inodeLine))) {
        paths.remove();
      } else {
        descriptions.append(text);
      }
    }
    return descriptions.toString();
  }
}
