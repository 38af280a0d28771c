package dev.mosey.node.files.copy;

import dev.mosey.node.files.tree.HiddenFiles;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportRules;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Lists the files of a {@link Selection}, and the names next to them that stay behind. */
final class OriginScan {
  static final int ENTRIES_MAX = 500_000;

  /** The omitted paths must fit into one message to a mount. */
  private static final int OMITTED_BYTES_MAX = 1 << 20;

  private static final int READ_ALL = 0444;

  private final Tree tree = new Tree(Path.of("/"));
  private final Selection selection;
  private final DataOutputStream out;
  private final Set<String> roots;
  private final Set<String> excluded;
  private final Set<String> hidden;

  /** The ancestors of the roots and the probed directories, with the latter. */
  private final NavigableSet<String> ancestors = new TreeSet<>();

  /** The hidden files that have further names. */
  private final Set<Object> hiddenFileKeys = new HashSet<>();

  private final List<Entry> entries = new ArrayList<>();
  private final List<String> omitted = new ArrayList<>();
  private final List<String> unreadable = new ArrayList<>();
  private int omittedBytes;

  /** Scans the files, and sends each entry at once, so that the home works at the same time. */
  OriginScan(Selection selection, DataOutputStream out) throws IOException {
    this.out = out;
    this.selection = selection;
    roots = Set.copyOf(selection.roots());
    excluded = Set.copyOf(selection.excluded());
    hidden = new TreeSet<>(withRealPaths(selection.hidden(), selection.roots()));
    Stream.concat(roots.stream().map(Tree::parentOf), selection.probed().stream())
        .flatMap(path -> Stream.iterate(path, name -> !name.isEmpty(), Tree::parentOf))
        .forEach(ancestors::add);
    for (String file : HiddenFiles.filesIn(hidden.stream().map(FileNames::text).toList())) {
      Path path = Path.of(file);
      if (Files.isRegularFile(path) && !Files.getAttribute(path, "unix:nlink").equals(1)) {
        hiddenFileKeys.add(Files.getAttribute(path, "fileKey"));
      }
    }
    visitAncestor("");
    out.writeBoolean(false);
  }

  /** Adds the places to which the hidden paths lead through symbolic links. */
  static List<String> withRealPaths(List<String> hidden, List<String> roots) {
    return HiddenFiles.withRealPaths(
            hidden.stream().map(FileNames::text).toList(),
            roots.stream().map(FileNames::text).toList())
        .stream()
        .map(FileNames::of)
        .toList();
  }

  List<Entry> entries() {
    return entries;
  }

  /** Returns the paths that stay behind because the user may not read them. */
  List<String> unreadable() {
    return unreadable;
  }

  CopyView view() {
    return new CopyView(
        selection.roots(),
        selection.excluded(),
        List.copyOf(hidden),
        omitted,
        /* concealed= */ List.of());
  }

  /** Visits a directory that is copied only because of some paths inside it. */
  private void visitAncestor(String directory) throws IOException {
    NavigableSet<String> children = new TreeSet<>();
    Stream.concat(roots.stream(), ancestors.stream())
        .filter(path -> Tree.parentOf(path).equals(directory))
        .forEach(children::add);
    for (String child : children) {
      if (roots.contains(child)) {
        visit(child);
      } else {
        visitIfAncestor(child);
      }
    }
    if (ExportRules.isWithinAny(directory, selection.exported())) {
      try {
        omitEntries(
            directory,
            tree.list(directory).stream()
                .filter(path -> !children.contains(path) && isReported(path))
                .toList());
      } catch (AccessDeniedException unlisted) {
        omitted.addAll(List.of(directory + "/", directory + "/*"));
      }
    }
  }

  private void visitIfAncestor(String path) throws IOException {
    Entry entry = tree.describe(path);
    if (entry.is(Entry.Type.DIRECTORY) && !hidden.contains(path)) {
      // In the copy, the user owns the directory, and needs the owner's permissions.
      add(ExportRules.isWithinAny(path, selection.exported()) ? entry : Tree.directory(path, 0755));
      visitAncestor(path);
    }
  }

  private boolean isReported(String path) {
    String target = path;
    try {
      if (Files.isSymbolicLink(tree.fileOf(path))) {
        target = RawPaths.of(tree.fileOf(path).toRealPath());
      }
    } catch (IOException dangling) {
      return false;
    }
    return !hidden.contains(path) && !ExportRules.isWithinAny(target, selection.unreported());
  }

  private void omitEntries(String directory, List<String> paths) {
    if (!paths.isEmpty()) {
      omitted.add(directory + "/");
      int bytes = paths.stream().mapToInt(path -> 2 * path.length()).sum();
      if (omittedBytes + bytes > OMITTED_BYTES_MAX) {
        omitted.add(directory + "/*");
      } else {
        omittedBytes += bytes;
        omitted.addAll(paths);
      }
    }
  }

  private void omit(String path) throws CopyException {
    omittedBytes += 2 * path.length();
    if (omittedBytes > OMITTED_BYTES_MAX + OMITTED_BYTES_MAX / 2) {
      throw new CopyException(
          "too many files cannot be read, such as " + FileNames.displayName(path),
          "leave their directory out with --no-copy");
    }
    omitted.add(path);
  }

  private void visit(String path) throws IOException {
    if (hidden.contains(path) || path.endsWith(Selection.PARTIAL_FILE)) {
      return;
    }
    try {
      Entry entry = tree.describe(path);
      if (entry.is(Entry.Type.DIRECTORY)) {
        List<String> children = tree.list(path);
        add(entry);
        visitChildren(children);
      } else if (entry.is(Entry.Type.LINK) || (entry.is(Entry.Type.FILE) && mayCopy(entry))) {
        add(entry);
      } else if (!entry.is(Entry.Type.ABSENT)) {
        omit(path);
        if (entry.is(Entry.Type.FILE) && !Files.isReadable(tree.fileOf(path))) {
          unreadable.add(path);
        }
      }
    } catch (AccessDeniedException denied) {
      omit(path);
      unreadable.add(path);
    } catch (NoSuchFileException deletedMeanwhile) {
      // The job would not find it on the origin either.
    }
  }

  private void visitChildren(List<String> children) throws IOException {
    for (String child : children) {
      if (roots.contains(child) || !excluded.contains(child)) {
        visit(child);
      } else if (ancestors.contains(child)) {
        visitIfAncestor(child);
      } else {
        omit(child);
      }
    }
  }

  /** If an ACL denies a file that its mode allows to all, the upload fails and names the file. */
  private boolean mayCopy(Entry file) throws IOException {
    return ((file.mode() & READ_ALL) == READ_ALL || Files.isReadable(tree.fileOf(file.path())))
        && (hiddenFileKeys.isEmpty()
            || !hiddenFileKeys.contains(
                Files.getAttribute(
                    tree.fileOf(file.path()), "fileKey", LinkOption.NOFOLLOW_LINKS)));
  }

  private void add(Entry entry) throws IOException {
    if (entries.size() == ENTRIES_MAX) {
      throw new CopyException(
          "the job needs more than %,d files; most are in %s"
              .formatted(ENTRIES_MAX, LargestDirectories.byCount(entries, selection.roots())),
          LargestDirectories.HINT);
    }
    entries.add(entry);
    out.writeBoolean(true);
    entry.write(out);
  }
}
