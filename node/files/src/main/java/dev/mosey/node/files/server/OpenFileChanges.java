package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Reports the changes of a session's open files that inotify misses: writes through a mapping,
 * through a hard link in another directory, or to a deleted file. Only the first store to a clean
 * page changes a file's time, so a file counts as changed for as long as it may be mapped.
 */
final class OpenFileChanges {
  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int SIGURG = 23;
  private static final int PROBES_MAX = 10_000;

  /** By default, Linux has cleaned a page after 35 s. Laptops can be set to wait longer. */
  private static final long DIRTY_MILLIS_MAX = 600_000;

  private record Probe(long modifiedNanos, boolean hasWriter) {}

  private final ExportTree tree;
  private final Consumer<Frame> mount;
  private final Map<Long, Attributes> versions = new HashMap<>();
  private final LinkedHashMap<FileId, Probe> probes = new LinkedHashMap<>();
  private final OpenFiles files;

  OpenFileChanges(ExportTree tree, OpenFiles files, Consumer<Frame> mount) {
    this.tree = tree;
    this.files = files;
    this.mount = mount;
  }

  /**
   * Makes the mount drop its cache of a file that it opens, and returns true, if a mapping may have
   * changed it.
   */
  boolean onOpen(OpenFiles.Handle handle, Attributes version) {
    boolean mayBeMapped = mayBeMapped(handle, version);
    if (mayBeMapped) {
      send(handle, version, /* mayBeMapped= */ true);
    }
    return mayBeMapped;
  }

  /** Reports the files whose size or time has changed. */
  void reportChanged() {
    report(/* includesMapped= */ false);
  }

  /** Also reports the files that may be mapped, because a task has taken a lock. */
  void reportAll() {
    report(/* includesMapped= */ true);
  }

  private void report(boolean includesMapped) {
    Map<Long, Attributes> earlier = new HashMap<>(versions);
    versions.clear();
    Map<FileId, Attributes> current = new HashMap<>();
    for (OpenFiles.Handle handle : files.all()) {
      // Each task of an array has the same hundreds of libraries open.
      Attributes version = current.get(handle.id());
      if (version == null || handle.id().equals(FileId.ANY)) {
        version = tree.find(handle.descriptor().number(), "");
        current.put(handle.id(), version);
      }
      if (version == null || version.isDirectory()) {
        continue;
      }
      Attributes previous = earlier.get(handle.number());
      boolean mayBeMapped = includesMapped && mayBeMapped(handle, version);
      if (mayBeMapped
          || previous == null
          || previous.size() != version.size()
          || previous.modifiedNanos() != version.modifiedNanos()) {
        send(handle, version, mayBeMapped);
      }
      versions.put(handle.number(), version);
    }
  }

  private void send(OpenFiles.Handle handle, Attributes version, boolean mayBeMapped) {
    mount.accept(
        Attributes.write(Frame.of(Notice.FILE_CHANGED), version)
            .put(handle.number())
            .put(mayBeMapped));
  }

  /** Returns whether a program may have had the file mapped for writing since the last call. */
  private boolean mayBeMapped(OpenFiles.Handle handle, Attributes file) {
    Probe previous = probes.get(file.id());
    boolean hadWriter = previous != null && previous.hasWriter();
    boolean isRecent =
        System.currentTimeMillis() - file.modifiedNanos() / 1_000_000 < DIRTY_MILLIS_MAX;
    boolean isNew =
        isRecent && (previous == null || previous.modifiedNanos() != file.modifiedNanos());
    // A mount itself drops the pages of the files that it has open for writing.
    if (handle.attempt() != 0 || file.type() != Flags.S_IFREG || !(hadWriter || isNew)) {
      return false;
    }
    boolean hasWriter = hasWriter(handle.descriptor(), isRecent);
    probes.putLast(file.id(), new Probe(file.modifiedNanos(), hasWriter));
    if (probes.size() > PROBES_MAX) {
      probes.pollFirstEntry();
    }
    return hasWriter || hadWriter;
  }

  /** Linux grants a read lease only if no program has the file open for writing. */
  private boolean hasWriter(Descriptor file, boolean ifUnknown) {
    if (ChangeFeed.isRemote(tree, file)) {
      return false;
    }
    Libc.FCNTL.tryCall(file.number(), F_SETSIG, SIGURG); // SIGIO would terminate the server.
    long result = Libc.FCNTL.tryCall(file.number(), F_SETLEASE, Flags.F_RDLCK);
    if (result == 0) {
      Libc.FCNTL.tryCall(file.number(), F_SETLEASE, Flags.F_UNLCK);
    }
    return result == -Errno.EAGAIN || (result != 0 && ifUnknown);
  }
}
