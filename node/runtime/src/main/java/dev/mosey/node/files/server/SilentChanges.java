package dev.mosey.node.files.server;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Finds changes that inotify does not report: writes through a mapping, or through a hard link in
 * another directory. When a task starts, the files that its host has read are compared again.
 */
final class SilentChanges {
  private static final int RECENT_MAX = 256;
  private static final int OTHERS_MAX = 50_000;
  private static final long RECENT_MILLIS = 3_600_000;
  private static final long OTHERS_INTERVAL_MILLIS = 10_000;

  private record Seen(String path, Attributes attributes) {}

  private final ExportTree tree;

  /** Files that were modified recently. They are compared at every start. */
  private final LinkedHashMap<FileId, Seen> recent = new LinkedHashMap<>();

  private final LinkedHashMap<FileId, Seen> others = new LinkedHashMap<>();
  private long othersDueMillis = Long.MIN_VALUE;

  SilentChanges(ExportTree tree) {
    this.tree = tree;
  }

  /** Remembers the version of a file that the host is about to cache. */
  void remember(String path, Attributes file) {
    boolean isRecent = System.currentTimeMillis() - file.modified() / 1_000_000 < RECENT_MILLIS;
    (isRecent ? others : recent).remove(file.id());
    (isRecent ? recent : others).putLast(file.id(), new Seen(path, file));
    if (recent.size() > RECENT_MAX) {
      Map.Entry<FileId, Seen> oldest = recent.pollFirstEntry();
      others.putLast(oldest.getKey(), oldest.getValue());
    }
    if (others.size() > OTHERS_MAX) {
      others.pollFirstEntry();
    }
  }

  /** Reports the files that have changed. The host will open those again, so they are dropped. */
  void report(Consumer<Frame> mount) {
    recent.values().removeIf(seen -> hasChanged(seen, mount));
    if (FileServer.now() >= othersDueMillis) {
      others.values().removeIf(seen -> hasChanged(seen, mount));
      othersDueMillis = FileServer.now() + OTHERS_INTERVAL_MILLIS;
    }
  }

  private boolean hasChanged(Seen seen, Consumer<Frame> mount) {
    Attributes now = tree.find(Flags.AT_FDCWD, seen.path());
    if (now == null || !now.isSameFile(seen.attributes())) {
      return true;
    }
    boolean hasChanged = !now.isSameVersion(seen.attributes());
    if (hasChanged) {
      mount.accept(Attributes.write(Frame.of(Notice.FILE_CHANGED), now));
    }
    return hasChanged;
  }
}
