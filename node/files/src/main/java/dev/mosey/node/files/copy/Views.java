package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportScope;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The files of a copy's {@link CopyView}s, which decide how long the copy keeps each path. */
final class Views {
  /** An idle copy keeps the files of other submissions for this long. */
  private static final Duration LIFETIME = Duration.ofDays(7);

  private final Path directory;
  private final Map<String, Coverage> byName = new TreeMap<>();

  Views(Path copy) throws IOException {
    directory = Files.createDirectories(copy.resolve(CopyLayout.VIEWS));
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        if (!file.toString().endsWith(".new")) {
          byName.put(String.valueOf(file.getFileName()), new Coverage(CopyView.load(file)));
        }
      }
    }
  }

  Map<String, Coverage> byName() {
    return byName;
  }

  /** Returns the views that are too old, or that have a path which the upload must not have. */
  Set<String> expiredFor(CopyView upload, Base base) throws IOException {
    List<String> unwanted =
        Stream.concat(upload.excluded().stream(), upload.hidden().stream())
            .filter(base::has)
            .toList();
    Coverage coverage = new Coverage(upload);
    Instant oldest = Instant.now().minus(LIFETIME);
    Set<String> expired = new HashSet<>();
    for (Map.Entry<String, Coverage> view : byName.entrySet()) {
      if (Files.getLastModifiedTime(directory.resolve(view.getKey())).toInstant().isBefore(oldest)
          || unwanted.stream()
              .anyMatch(path ->
                  !coverage.stateOf(path).isKnown() && view.getValue().stateOf(path).isKnown())) {
        expired.add(view.getKey());
      }
    }
    return expired;
  }

  /** Returns those of the paths that a view besides the given ones has, with their ancestors. */
  Set<String> heldExceptBy(Set<String> names, Collection<String> paths) {
    List<Coverage> others =
        byName.entrySet().stream()
            .filter(view -> !names.contains(view.getKey()))
            .map(Map.Entry::getValue)
            .toList();
    Set<String> held = new HashSet<>();
    for (String path : paths) {
      if (others.stream().anyMatch(view -> view.stateOf(path).isKnown())) {
        for (String at = path; !at.isEmpty() && held.add(at); ) {
          at = Tree.parentOf(at);
        }
      }
    }
    return held;
  }

  /** Returns the views that would lose one of the paths. */
  Set<String> holdersOf(Collection<String> paths) {
    return byName.entrySet().stream()
        .filter(view -> paths.stream().anyMatch(path -> view.getValue().stateOf(path).isKnown()))
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  /** True if a submission has named the path, or a path inside it. */
  boolean isNamed(String path) {
    return byName.values().stream()
        .flatMap(view -> view.view().roots().stream())
        .anyMatch(root -> ExportScope.isWithin(root, path) || ExportScope.isWithin(path, root));
  }

  /** The jobs of a deleted view cannot be retried without another upload. */
  void delete(Set<String> names) throws IOException {
    for (String name : names) {
      Files.delete(directory.resolve(name));
      byName.remove(name);
    }
    if (!names.isEmpty()) {
      FileSystemSync.syncDirectory(directory);
    }
  }

  /**
   * Returns the view's file. Submissions share one, and thus their mounts, until a fetch has added
   * paths to it, which a later submission has not brought up to date.
   */
  Path store(CopyView view) throws IOException {
    for (int salt = 0; ; salt++) {
      Path file = directory.resolve(view.name(salt));
      Coverage stored = byName.get(view.name(salt));
      if (stored == null) {
        Tree.store(file, view, CopyView::write);
        Tree.sync(Objects.requireNonNull(directory.getParent()));
        return file;
      }
      if (stored.view().equals(view)) {
        return Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      }
    }
  }

  void replace(String name, CopyView view) throws IOException {
    Tree.store(directory.resolve(name), view, CopyView::write);
  }
}
