package dev.mosey.node.files.copy;

import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.files.Need;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Adds what tasks need to an {@link OriginScan}, together with what they will probably need next. A
 * wrong guess costs only time, because a task gets every other path when it asks for it.
 */
final class Prefetch {
  /** A directory up to this size is sent whole when a task looks for it. */
  private static final long TREE_BYTES = 256L << 20;

  private static final int TREE_ENTRIES = 50_000;

  /** The targets of links may take this multiple of one tree's size. */
  private static final int LINKED_TREES = 8;

  private static final int LINK_DEPTH_MAX = 40;

  /** The remaining allowance for files that no task has asked for. */
  private static final class Budget {
    long bytes;
    long entries;

    Budget(int trees) {
      bytes = trees * TREE_BYTES;
      entries = (long) trees * TREE_ENTRIES;
    }

    boolean isSpent() {
      return bytes <= 0 || entries <= 0;
    }
  }

  private final Tree tree = new Tree(Path.of("/"));
  private final OriginScan scan;
  private final List<String> exported;
  private final boolean isEnabled;
  private final Set<String> hiddenPaths = new TreeSet<>();

  /** Unless it is enabled, only the needed paths are added. */
  Prefetch(OriginScan scan, List<String> exported, boolean isEnabled) {
    this.scan = scan;
    this.exported = exported;
    this.isEnabled = isEnabled;
  }

  /** Returns the hidden paths that have been added, and that therefore accept results. */
  Set<String> hiddenPaths() {
    return hiddenPaths;
  }

  void run(List<Need> needs) throws IOException {
    for (Need need : needs) {
      try {
        if (scan.mayFetch(need.path()) && scan.addDirectory(Tree.parentOf(need.path()))) {
          add(need);
        }
      } catch (AccessDeniedException | NoSuchFileException | NotDirectoryException unavailable) {
        // The home treats the path as excluded.
      }
    }
    Budget budget = new Budget(isEnabled ? LINKED_TREES : 0);
    for (Entry link = scan.nextLink(); link != null && !budget.isSpent(); link = scan.nextLink()) {
      try {
        addTarget(link, budget);
      } catch (FileSystemException unusable) {
        // A task would get an error on the origin too.
      }
    }
  }

  private void add(Need need) throws IOException {
    String path = need.path();
    Budget budget = new Budget(isEnabled ? 1 : 0);
    if (!exported.contains(path)) {
      accept(path);
    }
    switch (need.kind()) {
      case NAME -> addEntry(path, budget);
      case NEIGHBORS -> {
        addEntry(path, budget);
        addNeighbors(path, budget);
      }
      case LISTING -> addEntries(path, budget);
      case TREE -> {
        scan.addTree(path);
        for (String extra : OriginScan.CONDA_EXTRAS) {
          if (scan.addDirectory(path) && scan.mayFetch(path + extra)) {
            scan.addTree(path + extra);
          }
        }
      }
    }
  }

  private void accept(String path) {
    if (Need.isHidden(path, exported) && !Tree.isWithinAny(path, hiddenPaths)) {
      hiddenPaths.add(path);
    }
  }

  /** A task may import from an environment hours later, so that is sent whole at any size. */
  private void addEntry(String path, Budget budget) throws IOException {
    String environment = isEnabled ? environmentOf(path) : null;
    if (environment != null && scan.mayFetch(environment)) {
      accept(environment);
      scan.addTree(environment);
    } else if (!scan.describe(path).is(Entry.Type.DIRECTORY) || fits(path, budget)) {
      scan.addTree(path);
    } else {
      scan.addDirectory(path);
    }
  }

  /** Returns the innermost conda or virtual environment that has the path, or null. */
  private @Nullable String environmentOf(String path) {
    for (String at = path; !at.isEmpty() && !exported.contains(at); at = Tree.parentOf(at)) {
      if (Files.exists(tree.fileOf(at + "/pyvenv.cfg"))) {
        return at;
      }
      if (Files.exists(tree.fileOf(at + "/conda-meta"))) {
        return ExportRules.isWithinAny(path.substring(at.length()), OriginScan.CONDA_EXTRAS)
            ? null
            : at;
      }
    }
    return null;
  }

  private void addNeighbors(String path, Budget budget) throws IOException {
    String directory = Tree.parentOf(path);
    if (exported.contains(directory) || Need.isHidden(directory, exported)) {
      return;
    }
    List<String> paths = tree.list(directory);
    Collections.rotate(paths, -paths.indexOf(path));
    for (String neighbor : paths) {
      if (!budget.isSpent() && scan.mayFetch(neighbor) && fits(neighbor, budget)) {
        scan.addTree(neighbor);
      }
    }
  }

  private void addEntries(String directory, Budget budget) throws IOException {
    if (!scan.addDirectory(directory)) {
      scan.addTree(directory); // It has been replaced by a file or link.
      return;
    }
    for (String path : tree.list(directory)) {
      if (!scan.mayFetch(path)) {
        continue;
      }
      boolean isPrivate = exported.contains(directory) && Need.isHidden(path, exported);
      if (!scan.describe(path).is(Entry.Type.DIRECTORY) || (!isPrivate && fits(path, budget))) {
        accept(path);
        scan.addTree(path);
      } else {
        scan.addDirectory(path);
      }
    }
  }

  /** Charges the budget for a tree if it fits. Otherwise charges it only for the search. */
  private boolean fits(String path, Budget budget) throws IOException {
    long bytes = 0;
    Deque<String> remaining = new ArrayDeque<>(List.of(path));
    while (!remaining.isEmpty()) {
      if (budget.isSpent()) {
        return false;
      }
      String next = remaining.removeLast();
      try {
        if (!scan.isComplete(next) && !scan.isExcludedByName(next)) {
          Entry entry = tree.describe(next);
          bytes += entry.diskBytes();
          budget.entries--;
          remaining.addAll(entry.is(Entry.Type.DIRECTORY) ? tree.list(next) : List.of());
        }
      } catch (AccessDeniedException | NoSuchFileException notSent) {
        // The scan leaves it out.
      }
      if (bytes > budget.bytes) {
        return false;
      }
    }
    budget.bytes -= bytes;
    return true;
  }

  private void addTarget(Entry link, Budget budget) throws IOException {
    String target = resolve(link);
    if (target == null || exported.contains(target) || scan.isComplete(target)) {
      return;
    }
    String path = installationOf(target);
    if (!scan.mayFetch(path)) {
      return;
    }
    boolean isAbove = ExportScope.isWithin(link.path(), path);
    if (!isAbove && fits(path, budget)) {
      accept(path);
      scan.addTree(path);
    } else {
      scan.addDirectory(path);
    }
  }

  /** A program in {@code PREFIX/bin} usually needs {@code PREFIX/lib}. */
  private String installationOf(String path) {
    String directory = Tree.parentOf(path);
    String prefix = directory.endsWith("/bin") ? Tree.parentOf(directory) : "";
    return !prefix.isEmpty()
            && !exported.contains(prefix)
            && !prefix.endsWith("/.local")
            && Files.isDirectory(tree.fileOf(prefix + "/lib"))
        ? prefix
        : path;
  }

  /** Adds the links on the way to a link's target. Returns null if that does not exist. */
  private @Nullable String resolve(Entry link) throws IOException {
    String at = Tree.parentOf(link.path());
    Deque<String> names = new ArrayDeque<>(List.of(link.path().substring(at.length() + 1)));
    for (int depth = 0; !names.isEmpty(); ) {
      String name = names.removeFirst();
      if (!ExportScope.isName(name)) {
        at = name.equals("..") && !at.isEmpty() ? Tree.parentOf(at) : at;
        continue;
      }
      Entry entry = scan.describe(at + "/" + name);
      if (entry.is(Entry.Type.ABSENT) || (entry.is(Entry.Type.LINK) && ++depth > LINK_DEPTH_MAX)) {
        return null;
      }
      if (!entry.is(Entry.Type.LINK)) {
        at = entry.path();
        continue;
      }
      if (!scan.isComplete(entry.path()) && scan.mayFetch(entry.path())) {
        scan.addTree(entry.path());
      }
      at = entry.content().startsWith("/") ? "" : at;
      List.of(entry.content().split("/", -1)).reversed().forEach(names::addFirst);
    }
    return at.isEmpty() ? null : at;
  }
}
