package dev.mosey.node.files.copy;

import java.nio.file.Files;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds the bytecode of Python modules that the user has deleted. Returning it would bring back
 * their directories, which Python then imports as empty packages.
 */
final class Bytecode {
  private static final String CACHE = "/__pycache__";

  private Bytecode() {}

  /** Returns the paths of the new caches and their files in directories that no longer exist. */
  static Set<String> orphansIn(List<Change> changes, Tree origin) {
    Set<String> returning =
        changes.stream()
            .filter(change -> !change.isDeletion() && !change.looksUnchanged())
            .map(Change::path)
            .collect(Collectors.toSet());
    Predicate<String> isGone =
        path -> !returning.contains(path) && Files.notExists(origin.fileOf(path));
    Set<String> orphans = new HashSet<>();
    for (Change change : changes) {
      String path = change.path();
      int cache = path.lastIndexOf(CACHE);
      String rest = cache < 0 ? "" : path.substring(cache + CACHE.length());
      boolean isCache =
          cache >= 0
              && (rest.isEmpty()
                  ? change.incoming().is(Entry.Type.DIRECTORY)
                  : rest.matches("/[^/]+\\.py[cod]|/[^/]+\\.nb[ci]"));
      if (isCache && isGone.test(path.substring(0, cache))) {
        orphans.add(path);
      }
    }
    return orphans;
  }
}
