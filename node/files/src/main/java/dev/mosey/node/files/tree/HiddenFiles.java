package dev.mosey.node.files.tree;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Finds the other names under which hidden files could be reached. */
public final class HiddenFiles {
  private static final int DEPTH = 3;
  private static final int ENTRIES_MAX = 500;

  private HiddenFiles() {}

  /**
   * Adds the real paths of hidden paths that lead through symbolic links, and the targets of links
   * among keys, as dotfile managers create them.
   */
  public static List<String> withRealPaths(List<String> hiddenPaths, List<String> exports) {
    Set<String> paths = new LinkedHashSet<>(hiddenPaths);
    for (String path : hiddenPaths) {
      String realPath = realPath(path);
      paths.add(realPath);
      if (path.endsWith("/.ssh") || path.endsWith("/.gnupg")) {
        for (String file : filesIn(List.of(realPath))) {
          String target = realPath(file);
          if (!target.equals(file)
              && exports.stream().noneMatch(export -> Path.of(export).startsWith(target))) {
            paths.add(target);
          }
        }
      }
    }
    return List.copyOf(paths);
  }

  private static String realPath(String path) {
    try {
      return Path.of(path).toRealPath().toString();
    } catch (IOException | InvalidPathException missing) {
      return path;
    }
  }

  /** Returns the paths of the files near the top of the hidden paths. */
  public static List<String> filesIn(List<String> hiddenPaths) {
    List<String> files = new ArrayList<>();
    for (String path : hiddenPaths) {
      try (Stream<Path> descendants = Files.walk(Path.of(path), DEPTH)) {
        descendants.limit(ENTRIES_MAX).forEach(file -> files.add(file.toString()));
      } catch (IOException | UncheckedIOException | InvalidPathException unreadable) {
        // The files that were found so far still count.
      }
    }
    return files;
  }
}
