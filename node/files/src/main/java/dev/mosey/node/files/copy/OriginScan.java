package dev.mosey.node.files.copy;

import dev.mosey.node.files.tree.HiddenFiles;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.files.PathPatterns;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists the files of a {@link Selection}, and the names next to them that stay behind. */
final class OriginScan {
  static final int ENTRIES_MAX = 500_000;

  /** A home of version 0.4.0 sends the omitted paths to a mount in one message. */
  private static final int OMITTED_BYTES_MAX = 1 << 20;

  /** In the base environment of conda, these hold the other environments and the downloads. */
  static final List<String> CONDA_EXTRAS = List.of("/envs", "/pkgs");

  private static final int READ_ALL = 0444;

  private final Tree tree = new Tree(Path.of("/"));
  private final Selection selection;
  private final boolean canFetch;
  private final DataOutputStream out;
  private final Set<String> roots;
  private final Set<String> named;
  private final PathPatterns patterns;
  private final Set<String> hidden;

  /** The hidden files that have further names. */
  private final Set<Object> hiddenFileKeys = new HashSet<>();

  private final Map<String, Entry> entries = new LinkedHashMap<>();
  private final Set<String> fetched = new TreeSet<>();

  /** The directories that were listed only because of some paths inside them. */
  private final Set<String> partial = new TreeSet<>();

  /** The entries of complete directories that stay behind. */
  private final Set<String> skipped = new TreeSet<>();

  private final Set<String> excluded;
  private final List<String> unreadable = new ArrayList<>();
  private final List<String> excludedByUser = new ArrayList<>();
  private final Deque<Entry> links = new ArrayDeque<>();
  private int omittedBytes;

  /** Scans the roots, and sends each entry at once, so that the home works at the same time. */
  OriginScan(Selection selection, boolean canFetch, DataOutputStream out) throws IOException {
    this.out = out;
    this.selection = selection;
    this.canFetch = canFetch;
    roots = new TreeSet<>(selection.roots());
    named = Set.copyOf(selection.excluded());
    excluded = new TreeSet<>(named);
    patterns = new PathPatterns(selection.patterns());
    hidden = new HashSet<>(withRealPaths(selection.hidden(), selection.roots()));
    for (String file : HiddenFiles.filesIn(hidden.stream().map(FileNames::text).toList())) {
      Path path = Path.of(file);
      if (Files.isRegularFile(path) && !Files.getAttribute(path, "unix:nlink").equals(1)) {
        hiddenFileKeys.add(Files.getAttribute(path, "fileKey"));
      }
    }
    for (String root : roots) {
      if (!isComplete(root) && addDirectory(Tree.parentOf(root))) {
        visit(root);
      }
    }
    for (String directory : selection.probed()) {
      addDirectory(directory);
    }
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

  Collection<Entry> entries() {
    return entries.values();
  }

  /** Returns the paths that stay behind because the user may not read them. */
  List<String> unreadable() {
    return unreadable;
  }

  /** Returns the entries of copied directories that the user's exclusions have matched. */
  List<String> excludedByUser() {
    return excludedByUser;
  }

  /** Returns a link that has been listed since the last call, or null. */
  @Nullable Entry nextLink() {
    return links.poll();
  }

  /** Follows no link in the last component. */
  Entry describe(String path) throws IOException {
    Entry listed = entries.get(path);
    return listed == null ? tree.describe(path) : listed;
  }

  boolean isComplete(String path) {
    return entries.containsKey(path) && !partial.contains(path);
  }

  /** True if the path may be added to the roots. */
  boolean mayFetch(String path) throws IOException {
    return new ExportScope(selection.exported(), List.of()).allows(path)
        && !Tree.isWithinAny(path, hidden)
        && !isExcluded(path)
        && isReported(path);
  }

  private boolean isExcluded(String path) throws IOException {
    for (String at = path; !at.isEmpty() && !roots.contains(at); at = Tree.parentOf(at)) {
      if (isExcludedByName(at)) {
        return true;
      }
    }
    return false;
  }

  /** Looks only at the last component. */
  boolean isExcludedByName(String path) throws IOException {
    if (named.contains(path) || patterns.isEmpty()) {
      return named.contains(path);
    }
    boolean isFileMatch = patterns.matches(path, /* isDirectory= */ false);
    return isFileMatch == patterns.matches(path, /* isDirectory= */ true)
        ? isFileMatch
        : isFileMatch != describe(path).is(Entry.Type.DIRECTORY);
  }

  /** Adds a file, or a directory with its content, for which {@link #mayFetch} is true. */
  void addTree(String path) throws IOException {
    if (!isComplete(path) && addDirectory(Tree.parentOf(path))) {
      visit(path);
      if (isComplete(path)) {
        fetched.add(path);
      }
    }
  }

  /** Adds a directory without its entries. Returns false if it is no real directory. */
  boolean addDirectory(String path) throws IOException {
    if (!path.isEmpty() && !entries.containsKey(path)) {
      if (hidden.contains(path) || !addDirectory(Tree.parentOf(path))) {
        return false;
      }
      Entry entry = tree.describe(path);
      if (!entry.is(Entry.Type.DIRECTORY)) {
        return false;
      }
      // In the copy, the user owns the directory, and needs the owner's permissions.
      add(isExported(path) ? entry : Tree.directory(path, 0755));
      partial.add(path);
    }
    return path.isEmpty() || describe(path).is(Entry.Type.DIRECTORY);
  }

  private boolean isExported(String path) {
    return ExportRules.isWithinAny(path, selection.exported());
  }

  /** Ends the list of entries, and returns its description. */
  CopyView finish() throws IOException {
    Set<String> omitted = new TreeSet<>(skipped);
    omitted.removeIf(entries::containsKey);
    omittedBytes = sizeOf(omitted);
    if (canFetch ? omitted.size() > ENTRIES_MAX : omittedBytes > OMITTED_BYTES_MAX / 2) {
      throw new CopyException(
          "too many single files stay behind, such as "
              + FileNames.displayName(omitted.iterator().next()),
          "leave their directory out with --no-copy");
    }
    omittedBytes = canFetch ? 0 : omittedBytes;
    for (String directory : partial) {
      if (isExported(directory)) {
        omitted.addAll(omittedFrom(directory));
      }
    }
    out.writeBoolean(false);
    return new CopyView(
        selection.roots(),
        List.copyOf(excluded),
        hidden.stream().sorted().toList(),
        List.copyOf(omitted),
        /* concealed= */ List.of(),
        canFetch
            ? new CopyView.Cache(List.copyOf(fetched), selection.patterns(), List.of())
            : null);
  }

  private static int sizeOf(Collection<String> paths) {
    return paths.stream().mapToInt(path -> 2 * path.length()).sum();
  }

  private List<String> omittedFrom(String directory) throws IOException {
    List<String> unlisted =
        List.of(directory + "/", directory + (canFetch ? Coverage.UNLISTED : "/*"));
    List<String> paths;
    try {
      paths = tree.list(directory);
    } catch (AccessDeniedException denied) {
      return unlisted;
    }
    paths.removeIf(entries::containsKey);
    if (omittedBytes + sizeOf(paths) > OMITTED_BYTES_MAX) {
      return unlisted;
    }
    paths.removeIf(path -> !isReported(path));
    omittedBytes += sizeOf(paths);
    for (String path : paths) {
      if (isExcludedByName(path)) {
        excluded.add(path);
      }
    }
    if (canFetch || !paths.isEmpty()) {
      paths.add(directory + "/");
    }
    return paths;
  }

  private boolean isReported(String path) {
    String target = path;
    try {
      if (Files.isSymbolicLink(tree.fileOf(path))) {
        target = RawPaths.of(tree.fileOf(path).toRealPath());
      }
    } catch (IOException dangling) {
      // A task can still read the link itself.
    }
    return !hidden.contains(path) && !ExportRules.isWithinAny(target, selection.unreported());
  }

  private void visit(String path) throws IOException {
    if (hidden.contains(path) || path.endsWith(Selection.PARTIAL_FILE) || isComplete(path)) {
      return;
    }
    try {
      Entry entry = tree.describe(path);
      if (entry.is(Entry.Type.DIRECTORY)) {
        List<String> children = tree.list(path);
        add(entry);
        partial.remove(path);
        visitChildren(path, children);
      } else if (entry.is(Entry.Type.LINK) || (entry.is(Entry.Type.FILE) && mayCopy(entry))) {
        add(entry);
      } else if (!entry.is(Entry.Type.ABSENT)) {
        exclude(path);
        if (entry.is(Entry.Type.FILE) && !Files.isReadable(tree.fileOf(path))) {
          unreadable.add(path);
        }
      }
    } catch (AccessDeniedException denied) {
      exclude(path);
      unreadable.add(path);
    } catch (NoSuchFileException deletedMeanwhile) {
      // The job would not find it on the origin either.
    }
  }

  private void visitChildren(String directory, List<String> children) throws IOException {
    boolean isConda = Collections.binarySearch(children, directory + "/conda-meta") >= 0;
    for (String child : children) {
      if (roots.contains(child)) {
        visit(child);
      } else if (isExcludedByName(child)) {
        exclude(child);
        excludedByUser.add(child);
      } else if (isConda && CONDA_EXTRAS.contains(child.substring(directory.length()))) {
        skipped.add(child);
        if (!canFetch) {
          excluded.add(child);
        }
      } else {
        visit(child);
      }
    }
  }

  private void exclude(String path) {
    skipped.add(path);
    excluded.add(path);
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
      List<String> trees = Stream.concat(roots.stream(), partial.stream()).toList();
      throw new CopyException(
          "the job needs more than %,d files; most are in %s"
              .formatted(
                  ENTRIES_MAX,
                  LargestDirectories.byCount(
                      List.copyOf(entries()), roots.isEmpty() ? trees : selection.roots())),
          LargestDirectories.HINT);
    }
    if (entries.putIfAbsent(entry.path(), entry) == null) {
      out.writeBoolean(true);
      entry.write(out);
      if (entry.is(Entry.Type.LINK)) {
        links.add(entry);
      }
    }
  }
}
