package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.FileNames;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Shows each path that the home hides, such as {@code ~/.ssh}, as a symbolic link to the host's own
 * copy. A task therefore uses the same credentials as it would without the mount. If the host has
 * no copy, tasks can create one that lasts as long as the mount.
 */
final class HiddenNames {
  private final InodeTable inodes;
  private final HomeLink home;

  private final UnaryOperator<String> hostPath;
  private final Map<String, Inode> links = new HashMap<>();
  private final Map<String, Inode> redirections = new HashMap<>();
  private Path scratchDirectory;

  /** The operator maps a path to where tasks find the host's own file of that name. */
  HiddenNames(InodeTable inodes, HomeLink home, UnaryOperator<String> hostPath) {
    this.inodes = inodes;
    this.home = home;

    this.hostPath = hostPath;
  }

  /** Returns the link for a name that the home does not list, or null if it is simply missing. */
  Inode find(FuseRequest request, Inode directory, String name) {
    String path = hiddenPath(directory, name);
    if (path == null) {
      return redirections.isEmpty() ? null : redirections.get(directory.path() + "/" + name);
    }
    // Mosey's own commands are meant to find the host's key and daemon.
    if (request.attempt != null
        && !name.equals("mosey")
        && !name.endsWith("history")
        && !path.contains("/.cache/")) {
      request.attempt.hiddenPath = FileNames.displayName(path);
    }
    if (!links.containsKey(path) && new File(FileNames.text(path)).exists()) {
      addLink(path, hostPath.apply(path));
    }
    return links.get(path);
  }

  /** Shows a path that the home does not list as a link to another path of this host. */
  void redirect(String path, String target) {
    addLink(path, hostPath.apply(target));
    redirections.put(path, links.get(path));
  }

  /** Creates a hidden path on this host. Returns false if the name is not hidden. */
  boolean create(Inode directory, String name, boolean isDirectory) {
    String path = hiddenPath(directory, name);
    if (path == null) {
      return false;
    }
    try {
      if (scratchDirectory == null) {
        scratchDirectory = Files.createTempDirectory("mosey-hidden-");
        Runtime.getRuntime().addShutdownHook(new Thread(this::deleteScratchDirectory));
      }
      Path target = scratchDirectory.resolve(Integer.toString(links.size()));
      addLink(path, (isDirectory ? Files.createDirectory(target) : target).toString());
      return true;
    } catch (IOException e) {
      throw new Errno(Errno.EIO);
    }
  }

  private void deleteScratchDirectory() {
    try (Stream<Path> files = Files.walk(scratchDirectory)) {
      files.toList().reversed().forEach(file -> file.toFile().delete());
    } catch (IOException | UncheckedIOException e) {
      System.err.println("mosey: cannot delete " + scratchDirectory + ": " + e.getMessage());
    }
  }

  private String hiddenPath(Inode directory, String name) {
    for (String path : home.hiddenPaths()) {
      if (path.endsWith(name) && path.equals(directory.path() + "/" + name)) {
        return path;
      }
    }
    return null;
  }

  boolean isLink(Inode inode) {
    return inode.attributes.type() == Flags.S_IFLNK && links.containsValue(inode);
  }

  private void addLink(String path, String target) {
    Inode link = inodes.addSynthetic(Flags.S_IFLNK | 0777, target);
    link.lookups = 1; // Keeps the link in the table when the kernel forgets it.
    links.put(path, link);
  }
}
