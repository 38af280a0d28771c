package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.wire.FileNames;
import java.util.HashMap;
import java.util.Map;
import java.util.function.UnaryOperator;

/**
 * Shows each path that the home hides, such as {@code ~/.ssh}, as a symbolic link to the host's own
 * copy. A task therefore uses the same credentials as it would without the mount.
 */
final class HiddenNames {
  private final InodeTable inodes;
  private final HomeLink home;
  private final Attempts attempts;
  private final UnaryOperator<String> hostPath;
  private final Map<String, Inode> links = new HashMap<>();

  /** The operator maps a path to where tasks find the host's own file of that name. */
  HiddenNames(InodeTable inodes, HomeLink home, Attempts attempts, UnaryOperator<String> hostPath) {
    this.inodes = inodes;
    this.home = home;
    this.attempts = attempts;
    this.hostPath = hostPath;
  }

  /** Returns the link for a name that the home does not list, or null if it is simply missing. */
  Inode find(FuseRequest request, Inode directory, String name) {
    for (String path : home.hiddenPaths()) {
      if (path.endsWith(name) && path.equals(directory.path() + "/" + name)) {
        Attempt attempt = attempts.of(request.pid);
        // Mosey's own commands are meant to find the host's key and daemon.
        if (attempt != null && !name.equals("mosey")) {
          attempt.hiddenPath = FileNames.displayName(path);
        }
        return links.computeIfAbsent(path, this::create);
      }
    }
    return null;
  }

  boolean isLink(Inode inode) {
    return inode.attributes.type() == Flags.S_IFLNK && links.containsValue(inode);
  }

  private Inode create(String path) {
    Inode link = inodes.addSynthetic(Flags.S_IFLNK | 0777, hostPath.apply(path));
    link.lookups = 1; // Keeps the link in the table when the kernel forgets it.
    return link;
  }
}
