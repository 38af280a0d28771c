package dev.mosey.node.files.server;

import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.wire.Target;
import java.util.LinkedHashMap;

/**
 * Keeps large directories of network file systems open between pages. There, a position may be
 * valid only for the descriptor that returned it.
 */
final class DirectoryScans {
  private static final int SCANS_MAX = 32;

  /** A mount often needs only the first page, and an open directory prevents unmounting. */
  private static final long IDLE_MILLIS = 30_000;

  private record Scan(Descriptor directory, long usedMillis) {}

  private final LinkedHashMap<String, Scan> scans = new LinkedHashMap<>();

  /** Returns the descriptor of an unfinished scan, which the caller then owns; or null. */
  Descriptor take(Target target) {
    Scan scan = scans.remove(keyOf(target));
    return scan == null ? null : scan.directory();
  }

  /** Keeps a duplicate of the descriptor in place of an earlier one. */
  void keep(Target target, Descriptor directory) {
    Descriptor earlier = take(target);
    if (earlier != null) {
      earlier.close();
    }
    scans.put(keyOf(target), new Scan(ParkedLocks.duplicate(directory), FileServer.now()));
    if (scans.size() > SCANS_MAX) {
      closeOldest();
    }
  }

  void closeIdle() {
    while (!scans.isEmpty()
        && FileServer.now() - scans.firstEntry().getValue().usedMillis() > IDLE_MILLIS) {
      closeOldest();
    }
  }

  void close() {
    while (!scans.isEmpty()) {
      closeOldest();
    }
  }

  private void closeOldest() {
    scans.pollFirstEntry().getValue().directory().close();
  }

  private static String keyOf(Target target) {
    return target.id().inode() + target.path();
  }
}
