package dev.mosey.node.files.daemon;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds the paths by which the submitter reaches a named directory through symbolic links. */
final class PathAliases {
  /** The kernel's limit for one lookup. */
  private static final int LINKS_MAX = 40;

  private PathAliases() {}

  /**
   * Maps each such path to its directory; blocks. A link inside an export is left out, because the
   * host sees the link itself.
   *
   * @param namedPaths the paths of {@code --files}
   * @param directories their real paths
   * @param home the submitter's home directory, or null
   * @param realHome its real path, or null if it is not exported
   * @throws IllegalArgumentException if a host could not provide one of the paths
   */
  static SortedMap<String, String> of(
      List<String> namedPaths, List<String> directories, Path home, String realHome) {
    List<String> exportedPaths = new ArrayList<>(directories);
    if (realHome != null) {
      exportedPaths.addAll(List.of(realHome, home.normalize().toString()));
    }
    SortedMap<String, String> candidates = new TreeMap<>();
    for (String path : namedPaths) {
      List<String> forms = forms(UserPath.of(path));
      if (!forms.isEmpty() && directories.contains(forms.getLast())) {
        forms.forEach(form -> candidates.put(form, forms.getLast()));
      }
    }
    SortedMap<String, String> aliases = new TreeMap<>();
    candidates.forEach((alias, directory) -> {
      if (ExportRules.isWithinAny(alias, exportedPaths) || ExportRules.isSystemDirectory(alias)) {
        return;
      }
      if (exportedPaths.stream().anyMatch(other -> directory.startsWith(other + "/"))) {
        throw new IllegalArgumentException(
            alias
                + " is a symbolic link into another exported directory; use the path "
                + directory);
      }
      aliases.put(alias, directory);
      exportedPaths.add(alias);
    });
    return aliases;
  }

  /** Returns a path after each step of resolving its links. The last one is the real path. */
  private static List<String> forms(Path path) {
    List<String> forms = new ArrayList<>();
    try {
      Path form = path;
      for (int links = 0; form != null && links <= LINKS_MAX; links++) {
        // A ".." after a link cannot be removed without resolving the link.
        if (Files.exists(form.normalize()) && Files.isSameFile(form.normalize(), path)) {
          forms.add(form.normalize().toString());
        }
        form = withFirstLinkResolved(form);
      }
    } catch (IOException changedMeanwhile) {
      throw new IllegalArgumentException("cannot resolve the path " + path, changedMeanwhile);
    }
    return forms;
  }

  /** Returns null if the path has no link. */
  private static Path withFirstLinkResolved(Path path) throws IOException {
    int count = path.getNameCount();
    for (int end = 1; end <= count; end++) {
      Path prefix = path.getRoot().resolve(path.subpath(0, end));
      if (Files.isSymbolicLink(prefix)) {
        Path target = prefix.resolveSibling(Files.readSymbolicLink(prefix));
        return end == count ? target : target.resolve(path.subpath(end, count));
      }
    }
    return null;
  }
}
