package dev.mosey.node.files.tree;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.MountTable;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.ExportScope;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The file systems that are mounted below the exports. Only one thread may call {@link #update}.
 */
public final class NestedMounts implements AutoCloseable {

  private static final short POLLPRI = 2;

  private final List<String> exports;
  private final NativeBuffer pollEntry = new NativeBuffer(64);
  private final Descriptor table;
  private Map<String, String> linesByPath = Map.of();
  private volatile Map<Long, String> remotePathsById = Map.of();

  public NestedMounts(List<String> directories) {
    exports = directories.stream().map(FileNames::of).toList();
    table =
        new Descriptor((int) Libc.OPEN.call(pollEntry.putName(MountTable.FILE), Flags.O_RDONLY));
    pollEntry.bytes().putInt(0, table.number()).putShort(4, POLLPRI);
    read();
  }

  /**
   * Returns the mount points that have changed since the last call. inotify does not report them.
   */
  public Set<String> update() {
    if (Libc.POLL.call(pollEntry.address(), 1, 0) == 0) {
      return Set.of();
    }
    Map<String, String> previous = linesByPath;
    read();
    Set<String> paths = new HashSet<>(previous.keySet());
    paths.addAll(linesByPath.keySet());
    paths.removeIf(path -> Objects.equals(previous.get(path), linesByPath.get(path)));
    return paths;
  }

  /** Returns the innermost mount point above a path that may stall, or null. */
  public String remoteMountOf(String path) {
    String innermost = null;
    for (String mountPoint : remotePathsById.values()) {
      if (ExportScope.isWithin(path, mountPoint)
          && (innermost == null || mountPoint.length() > innermost.length())) {
        innermost = mountPoint;
      }
    }
    return innermost;
  }

  /** Returns the mount points that may stall, by mount id. */
  public Map<Long, String> remotePathsById() {
    return remotePathsById;
  }

  private void read() {
    MountTable mounts;
    try {
      mounts = MountTable.read();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    linesByPath = new HashMap<>();
    Map<Long, String> remotePaths = new HashMap<>();
    for (MountTable.Entry mount : mounts.entries()) {
      String path = mount.rawPath();
      if (exports.stream().anyMatch(export -> path.startsWith(export + "/"))) {
        linesByPath.merge(path, mount.line(), String::concat);
        if (mount.kind().mayStall()) {
          remotePaths.put(mount.id(), path);
        }
      }
    }
    remotePathsById = remotePaths;
  }

  @Override
  public void close() {
    table.close();
  }
}
