package dev.mosey.node.files.tree;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The directory below which a session finds its exports: the machine's root, or that of a copy.
 *
 * @param prefix precedes each absolute path on the disk, with one character for each byte
 * @param omitted the paths that were not copied, as in {@code CopyView}
 * @param concealed the paths of other submissions, which are among the session's hidden paths
 */
@NullMarked
public record ExportRoot(
    String prefix, List<String> omitted, Set<String> concealed, @Nullable CopyQuota quota) {
  public static final ExportRoot MACHINE = unrestricted("");

  /** Returns a root without a quota, and without paths that tasks must be warned of. */
  public static ExportRoot unrestricted(String prefix) {
    return new ExportRoot(prefix, List.of(), Set.of(), /* quota= */ null);
  }

  public boolean isCopy() {
    return !prefix.isEmpty();
  }

  /** Accounts for a write, and throws if it exceeds a quota. */
  public void charge(long bytes) {
    if (quota != null) {
      quota.charge(bytes);
    }
  }

  String onDisk(String name) {
    return isCopy() && name.startsWith("/") && !name.startsWith("/proc/self/fd/")
        ? prefix + name
        : name;
  }

  String fromDisk(String path) {
    return path.startsWith(prefix) ? path.substring(prefix.length()) : path;
  }
}
