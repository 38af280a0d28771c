package dev.mosey.node.files.server;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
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

  /** The files that the next verification cannot vouch for. A full set stands for all files. */
  private final Set<FileId> untracked = new HashSet<>();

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
      untrack(olderFiles.pollFirstEntry().getKey());
    }
  }

  void untrack(FileId file) {
    if (untracked.size() < OLDER_MAX) {
      untracked.add(file);
    }
  }

  /** Compares all files, and appends the reply to {@link Op#VERIFY}. */
  void verify(Consumer<Frame> mount, Frame reply) {
    olderDueMillis = Long.MIN_VALUE;
    report(mount);
    reply.put((long) recentFiles.size() + olderFiles.size()).put(untracked.size() >= OLDER_MAX);
    untracked.forEach(file -> file.write(reply));
    untracked.clear();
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
      untrack(version.attributes().id());
      return true;
    }
    boolean hasChanged = !currentAttributes.isSameVersion(version.attributes());
    if (hasChanged) {
      untrack(currentAttributes.id());
      mount.accept(Attributes.write(Frame.of(Notice.FILE_CHANGED), currentAttributes));
    }
    return hasChanged;
  }
}
