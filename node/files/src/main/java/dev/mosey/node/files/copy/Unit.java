package dev.mosey.node.files.copy;

import dev.mosey.policy.files.ExportScope;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Files that are valid only together: a git directory, or a database with its side files. If both
 * machines have changed any of them, neither version is mixed with the other.
 *
 * @param path the directory, or the main file
 */
record Unit(String path, boolean isRepository) {
  private static final String GIT = ".git";

  /** The main file, and SQLite's and DuckDB's names for their side files. */
  private static final List<String> SUFFIXES = List.of("", "-wal", "-shm", "-journal", ".wal");

  /** Any other file is the main file of a unit, which usually has no further member. */
  static Unit of(Change change) {
    return of(change.isDeletion() ? change.base() : change.incoming());
  }

  static Unit of(Entry entry) {
    String path = entry.path();
    int end = (entry.is(Entry.Type.DIRECTORY) ? path + "/" : path).indexOf(GIT + "/");
    if (end >= 0) {
      return new Unit(path.substring(0, end + GIT.length()), /* isRepository= */ true);
    }
    for (String suffix : SUFFIXES) {
      if (!suffix.isEmpty() && path.endsWith(suffix) && entry.is(Entry.Type.FILE)) {
        String main = path.substring(0, path.length() - suffix.length());
        if (ExportScope.isName(main.substring(main.lastIndexOf('/') + 1))) {
          return new Unit(main, /* isRepository= */ false);
        }
      }
    }
    return new Unit(path, /* isRepository= */ false);
  }

  /** Groups changes by their units, and leaves out new files that have no side files. */
  static Map<Unit, List<Change>> group(Collection<Change> changes) {
    Map<Unit, List<Change>> byUnit = new LinkedHashMap<>();
    changes.forEach(
        change -> byUnit.computeIfAbsent(of(change), _ -> new ArrayList<>()).add(change));
    byUnit.entrySet().removeIf(unit -> unit.getKey().isSingle(unit.getValue()));
    return byUnit;
  }

  private boolean isSingle(List<Change> changes) {
    return !isRepository
        && changes.size() == 1
        && changes.getFirst().path().equals(path)
        && !changes.getFirst().base().is(Entry.Type.FILE);
  }

  /** Even {@code git status} rewrites this file, so a change of it alone splits no repository. */
  String index() {
    return path + "/index";
  }

  /** Returns where a member is if the unit has another path. */
  String relocate(String member, String name) {
    return name + member.substring(path.length());
  }

  /** Returns the paths that the members of a database may have. */
  List<String> databaseFiles() {
    return SUFFIXES.stream().map(path::concat).toList();
  }

  /** Returns paths of the base among which are all members of the units. */
  static List<String> candidatesIn(Base base, Set<Unit> units) {
    return units.stream().anyMatch(Unit::isRepository)
        ? base.paths()
        : units.stream()
            .flatMap(unit -> unit.databaseFiles().stream())
            .filter(base::has)
            .distinct()
            .toList();
  }

  /** Lists the members in a tree that has the unit under the given name, by their own paths. */
  Map<String, Entry> list(Tree tree, String name) throws IOException {
    Map<String, Entry> members = new TreeMap<>();
    Deque<String> remaining = new ArrayDeque<>(isRepository ? List.of(path) : databaseFiles());
    while (!remaining.isEmpty()) {
      String member = remaining.removeLast();
      try {
        Entry entry = tree.describe(relocate(member, name));
        boolean isMember =
            isRepository || member.equals(path)
                ? !entry.is(Entry.Type.ABSENT) && !entry.is(Entry.Type.SPECIAL)
                : entry.is(Entry.Type.FILE);
        if (isMember) {
          members.put(member, entry);
        }
        if (isRepository && entry.is(Entry.Type.DIRECTORY)) {
          tree.list(entry.path())
              .forEach(child -> remaining.add(path + child.substring(name.length())));
        }
      } catch (NoSuchFileException | NotDirectoryException | AccessDeniedException unlisted) {
        // The merge reports a path that it cannot write.
      }
    }
    return members;
  }

  /**
   * Returns the members that the receiver has changed. One that has the incoming version does not
   * count, because an interrupted merge may have written it.
   *
   * @param found the result of {@link #list}
   * @param known a change for each member that the base or the sender has
   */
  static Set<String> changedMembers(Tree tree, Map<String, Entry> found, List<Change> known)
      throws IOException {
    Set<String> changed = new TreeSet<>(found.keySet());
    for (Change change : known) {
      Entry entry = found.getOrDefault(change.path(), Entry.absent(change.path()));
      boolean isExpected = entry.hasStamp(change.base().stamp());
      if (!isExpected) {
        String version = tree.withChecksum(entry).version();
        isExpected =
            version.equals(change.base().version()) || version.equals(change.incoming().version());
      }
      if (isExpected) {
        changed.remove(change.path());
      } else {
        changed.add(change.path());
      }
    }
    return changed;
  }
}
