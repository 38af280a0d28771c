package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.ExportScope;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The files and directories that each attempt of a session has changed since its last commit. They
 * are synced one by one if they are few, because {@code syncfs} also waits for other programs'
 * data, and always where {@code syncfs} does not reach the disk.
 */
final class DirtyFiles {
  private static final int FILES_MAX = 32;

  private final ExportTree tree;
  private final Map<Long, Map<FileId, String>> pathsByAttempt = new HashMap<>();
  private final Set<Long> untrackedAttempts = new HashSet<>();
  private final Map<String, Boolean> supportsSyncfsByPath = new HashMap<>();

  DirtyFiles(ExportTree tree) {
    this.tree = tree;
  }

  /** Records a changed file. Null attributes are ignored. */
  void add(long attempt, Attributes file, String path) {
    if (file == null) {
      return;
    }
    Map<FileId, String> paths = pathsByAttempt.computeIfAbsent(attempt, _ -> new LinkedHashMap<>());
    if (file.links() == 0) {
      paths.remove(file.id());
    } else if (paths.size() >= FILES_MAX && supportsSyncfs()) {
      addUnknown(attempt);
    } else if (file.isDirectory() || file.type() == Flags.S_IFREG) {
      paths.put(file.id(), path);
    }
  }

  /** Follows a rename of a directory, so that the files inside can still be synced one by one. */
  void onDirectoryMoved(String from, String to) {
    for (Map<FileId, String> paths : pathsByAttempt.values()) {
      paths.replaceAll((id, path) ->
          ExportScope.isWithin(path, from) ? to + path.substring(from.length()) : path);
    }
  }

  private boolean supportsSyncfs() {
    return tree.fileSystemPaths().stream()
        .allMatch(path -> supportsSyncfsByPath.computeIfAbsent(path, this::supportsSyncfs));
  }

  private boolean supportsSyncfs(String path) {
    try (Descriptor directory = tree.open(new Target(0, path, FileId.ANY), Flags.O_PATH)) {
      return FileSystemSync.isSupported(directory.number());
    } catch (Errno moved) {
      return false;
    }
  }

  /** Makes the attempt's next commit sync whole file systems. */
  void addUnknown(long attempt) {
    untrackedAttempts.add(attempt);
  }

  void forget(long attempt) {
    pathsByAttempt.remove(attempt);
    untrackedAttempts.remove(attempt);
  }

  /**
   * Opens an attempt's files, and returns the steps that sync and close them on another thread. A
   * step that fails appends its path and error number to the reply.
   */
  List<Runnable> prepareCommit(long attempt, Frame reply) {
    List<Runnable> steps = new ArrayList<>();
    if (!untrackedAttempts.contains(attempt) || !supportsSyncfs()) {
      for (Map.Entry<FileId, String> file :
          pathsByAttempt.getOrDefault(attempt, Map.of()).entrySet()) {
        try {
          prepare(Libc.FSYNC, new Target(0, file.getValue(), file.getKey()), steps, reply);
        } catch (Errno movedOrUnreadable) {
          addUnknown(attempt);
        }
      }
    }
    try {
      if (untrackedAttempts.contains(attempt)) {
        for (String path : tree.fileSystemPaths()) {
          prepare(Libc.SYNCFS, new Target(0, path, FileId.ANY), steps, reply);
        }
      }
    } catch (Errno movedOrUnreadable) {
      steps.add(Libc.SYNC::tryCall);
    }
    forget(attempt);
    return steps;
  }

  private void prepare(Libc function, Target target, List<Runnable> steps, Frame reply) {
    Descriptor file = tree.open(target, Flags.O_RDONLY);
    Runnable step =
        () -> {
          long errno = -function.tryCall(file.number());
          file.close();
          // Some file systems cannot sync directories.
          if (errno != 0 && errno != Errno.EINVAL) {
            reply.put(target.path()).put(errno);
          }
        };
    steps.add(step);
    // NFS renames an open file instead of deleting it, which would fail the task's next rmdir.
    // Too many open files would use up the server's descriptors.
    if (function == Libc.FSYNC && (steps.size() > FILES_MAX || ChangeFeed.isRemote(tree, file))) {
      steps.removeLast().run();
    }
  }
}
