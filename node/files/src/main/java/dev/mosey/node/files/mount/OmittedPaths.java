package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * For a copy of version 0.4.0, which fetches nothing, notices when a task uses a path that its
 * submitter has, but did not copy. The kernel must not cache such a name or listing, or only the
 * first task would be noticed.
 */
@NullMarked
final class OmittedPaths {
  private static final int PER_ATTEMPT_MAX = 20;

  private final List<Frame> reports = new ArrayList<>();
  private Set<String> paths = Set.of();

  void set(Collection<String> omitted) {
    paths = Set.copyOf(omitted);
  }

  /** Returns true if the name was omitted. It can exist because of another job. */
  boolean onLookup(FuseRequest request, Inode directory, String name, boolean exists) {
    if (paths.isEmpty()) {
      return false;
    }
    String parent = directory.path();
    String path = parent + "/" + name;
    boolean isOmitted = paths.contains(path) || (!exists && paths.contains(parent + "/*"));
    if (isOmitted) {
      report(request.attempt, path, Control.OMITTED);
    }
    return isOmitted;
  }

  boolean isIncomplete(Inode directory) {
    return !paths.isEmpty() && paths.contains(directory.path() + "/");
  }

  /** Records that a task reads a directory for which {@link #isIncomplete} is true. */
  void onListing(@Nullable Attempt attempt, Inode directory) {
    report(attempt, directory.path() + "/", Control.OMITTED);
  }

  private void report(@Nullable Attempt attempt, String path, Control kind) {
    if (attempt != null
        && attempt.omittedPaths.size() < PER_ATTEMPT_MAX
        && attempt.omittedPaths.add(path)) {
      reports.add(Frame.of(kind).put(attempt.key.toString()).put(FileNames.displayName(path)));
    }
  }

  /** Reports a path that a task goes without, in a copy that fetches files. */
  void onSkipped(Attempt attempt, String path) {
    report(attempt, path, Control.SKIPPED);
  }

  /** Returns the messages for the daemon that have arisen since the last call. */
  List<Frame> takeReports() {
    List<Frame> taken = List.copyOf(reports);
    reports.clear();
    return taken;
  }
}
