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
  private static final int OLDER_MAX = 50_000;
  private static final long RECENT_MILLIS = 3_600_000;
  private static final long OLDER_INTERVAL_MILLIS = 10_000;

  private record CachedVersion(String path, Attributes attributes) {}

  private final ExportTree tree;

  /** Files that were modified recently. They are compared at every start. */
  private final LinkedHashMap<FileId, CachedVersion> recentFiles = new LinkedHashMap<>();

  private final LinkedHashMap<FileId, CachedVersion> olderFiles = new LinkedHashMap<>();
  private long olderDueMillis = Long.MIN_VALUE;

  SilentChanges(ExportTree tree) {
    this.tree = tree;
  }

  /** Remembers the version of a file that the host is about to cache. */
  void remember(String path, Attributes file) {
    boolean isRecent =
        System.currentTimeMillis() - file.modifiedNanos() / 1_000_000 < RECENT_MILLIS;
    (isRecent ? olderFiles : recentFiles).remove(file.id());
    (isRecent ? recentFiles : olderFiles).putLast(file.id(), new CachedVersion(path, file));
    if (recentFiles.size() > RECENT_MAX) {
      Map.Entry<FileId, CachedVersion> oldest = recentFiles.pollFirstEntry();
      olderFiles.putLast(oldest.getKey(), oldest.getValue());
    }
    if (olderFiles.size() > OLDER_MAX) {
      olderFiles.pollFirstEntry();
    }
  }

  /** Reports the files that have changed. The host will open those again, so they are dropped. */
  void report(Consumer<Frame> mount) {
    recentFiles.values().removeIf(version -> hasChanged(version, mount));
    if (FileServer.now() >= olderDueMillis) {
      olderFiles.values().removeIf(version -> hasChanged(version, mount));
      olderDueMillis = FileServer.now() + OLDER_INTERVAL_MILLIS;
    }
  }

  private boolean hasChanged(CachedVersion version, Consumer<Frame> mount) {
    Attributes currentAttributes = tree.find(Flags.AT_FDCWD, version.path());
    if (currentAttributes == null || !currentAttributes.isSameFile(version.attributes())) {
      return true;
    }
    boolean hasChanged = !currentAttributes.isSameVersion(version.attributes());
    if (hasChanged) {
      mount.accept(Attributes.write(Frame.of(Notice.FILE_CHANGED), currentAttributes));
    }
    return hasChanged;
  }
}
