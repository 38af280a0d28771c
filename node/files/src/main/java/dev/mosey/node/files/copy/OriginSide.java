package dev.mosey.node.files.copy;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.text.Sizes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The side of a transfer on the user's machine. It talks to a {@link HomeSide}. */
final class OriginSide {
  /** In a fetch, holds the results from outside the working directory, under their full paths. */
  private static final String OUTSIDE_DIRECTORY = "/outside-working-directory";

  private static final long PROGRESS_NANOS = 100_000_000;

  private final String home;
  private final Path directory;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final Consumer<CopyEvent> events;
  private final Tree tree = new Tree(Path.of("/"));
  private long doneBytes;
  private long reportedNanos;

  OriginSide(
      String home,
      Path directory,
      DataInputStream in,
      DataOutputStream out,
      Consumer<CopyEvent> events) {
    this.home = home;
    this.directory = directory;
    this.in = in;
    this.out = out;
    this.events = events;
  }

  void upload(Selection selection) throws IOException {
    OriginScan scan = new OriginScan(selection, out);
    scan.view().write(out);
    out.flush();

    Wire.requireSuccess(in);
    ContentSender sender = new ContentSender(tree, out);
    sender.serve(in, this::progress);

    Wire.requireSuccess(in);
    if (!sender.failures().isEmpty()) {
      throw new CopyException(
          "cannot read " + sender.failures().getFirst().text(),
          "leave the file out with --no-copy");
    }
    List<Entry> files = scan.entries().stream().filter(entry -> entry.is(Entry.Type.FILE)).toList();
    String summary =
        "copied %,d %s (%s) to %s; %s had to be sent"
            .formatted(
                files.size(),
                files.size() == 1 ? "file" : "files",
                Sizes.describe(files.stream().mapToLong(Entry::size).sum()),
                home,
                Sizes.describe(sender.sentBytes()));
    events.accept(
        CopyEvent.of(Kind.STORED, FileNames.text(Wire.readText(in)), in.readBoolean(), summary));
    Remark.nameFirst(scan.unreadable())
        .map("warning: did not copy %s, because you have no read permission"::formatted)
        .ifPresent(warning -> events.accept(CopyEvent.of(Kind.NOTE, warning)));
    Wire.readTexts(in)
        .forEach(note -> events.accept(CopyEvent.of(Kind.NOTE, FileNames.text(note))));
  }

  private LongConsumer progress(long totalBytes) {
    events.accept(CopyEvent.of(Kind.PROGRESS, 0, totalBytes));
    doneBytes = 0;
    reportedNanos = System.nanoTime();
    return bytes -> {
      doneBytes += bytes;
      if (doneBytes >= totalBytes || System.nanoTime() - reportedNanos > PROGRESS_NANOS) {
        reportedNanos = System.nanoTime();
        events.accept(CopyEvent.of(Kind.PROGRESS, Math.min(doneBytes, totalBytes), totalBytes));
      }
    };
  }

  void collect(Selection selection) throws IOException {
    List<String> hidden = OriginScan.withRealPaths(selection.hidden(), selection.roots());
    ExportScope scope = new ExportScope(selection.roots(), hidden);
    List<Remark> problems = new ArrayList<>();
    Map<String, Boolean> isIntactByRoot = new HashMap<>();
    List<Change> accepted = new ArrayList<>();
    for (Change change : requestResults(selection.roots(), hidden)) {
      String problem = findObstacle(change, scope, isIntactByRoot);
      if (problem == null) {
        accepted.add(change);
      } else {
        problems.add(new Remark(change.path(), problem));
      }
    }
    Staging staging = new Staging(directory.resolve("incoming"));
    List<Change> received = List.of();
    try {
      received = receive(accepted, staging).stream().map(Change::asResult).toList();
    } catch (CopyException e) {
      problems.add(new Remark("", e.reason() + "; " + e.hint()));
    }
    Merge merge = merge(tree, staging, received, UnaryOperator.identity());
    for (Map.Entry<String, Boolean> root : isIntactByRoot.entrySet()) {
      if (root.getValue()) {
        FileSystemSync.run(tree.fileOf(root.getKey()));
      }
    }
    merge.failures().forEach((path, text) -> problems.add(new Remark(path, text)));
    Map<String, Long> stamps = new TreeMap<>();
    received.stream()
        .map(Change::path)
        .filter(path -> !merge.failures().containsKey(path))
        .forEach(path -> stamps.put(path, merge.stampOf(path)));
    new Acknowledgement(stamps, merge.conflicts(), problems).write(out);
    out.flush();
    Wire.requireSuccess(in);
  }

  /** Returns why a result is not accepted, or null. The home's own checks are not trusted. */
  private @Nullable String findObstacle(
      Change change, ExportScope scope, Map<String, Boolean> isIntactByRoot) {
    String path = change.path();
    String root = outermostRoot(path, scope.directories());
    if (root == null
        || !scope.allows(path)
        || !change.base().path().equals(path)
        || change.incoming().is(Entry.Type.SPECIAL)
        || (change.incoming().is(Entry.Type.LINK) && scope.containsHidden(path))
        || (path.equals(root) && !mayChangeRoot(change))) {
      return FileNames.displayName(path) + " is outside the files that were handed over";
    }
    boolean isFile = path.equals(root) && !change.incoming().is(Entry.Type.DIRECTORY);
    String checked = isFile ? Tree.parentOf(root) : root;
    return isIntactByRoot.computeIfAbsent(checked, this::isRealDirectory)
        ? null
        : FileNames.displayName(checked)
            + " is no longer a directory; move it back, or create it again";
  }

  static @Nullable String outermostRoot(String path, List<String> roots) {
    return roots.stream()
        .filter(root -> ExportScope.isWithin(path, root))
        .min(Comparator.comparingInt(String::length))
        .orElse(null);
  }

  /** A root keeps its type, and one that is a link keeps its target. */
  static boolean mayChangeRoot(Change change) {
    return change.base().is(change.incoming().type()) && !change.incoming().is(Entry.Type.LINK);
  }

  private boolean isRealDirectory(String path) {
    try {
      Path file = tree.fileOf(path);
      return Files.isDirectory(file) && file.toRealPath().equals(file);
    } catch (IOException unreachable) {
      return false;
    }
  }

  /** Leaves the results on the home, and overwrites nothing. */
  void fetch(CopyRequest.Fetch fetch) throws IOException {
    String cwd = fetch.workingDirectory();
    Map<String, String> unchanged = new HashMap<>();
    List<Change> wanted = new ArrayList<>();
    for (Change change : requestResults(List.of(), List.of())) {
      String path = change.path();
      if (!change.incoming().is(Entry.Type.ABSENT)
          && !ExportScope.isWithin(cwd, path)
          && new ExportScope(List.of(""), List.of()).allows(path)) {
        unchanged.put(path, change.isRewritten() ? "" : change.base().version());
        wanted.add(new Change(Entry.absent(path), change.incoming()));
      }
    }
    Staging staging = new Staging(directory.resolve("fetched"));
    Path destination = Files.createDirectories(RawPaths.toPath(fetch.destination())).toRealPath();
    Merge merge =
        merge(
            new Tree(destination),
            staging,
            receive(wanted, staging).stream()
                .filter(change -> !change.incoming().version().equals(unchanged.get(change.path())))
                .toList(),
            path ->
                ExportScope.isWithin(path, cwd)
                    ? path.substring(cwd.length())
                    : OUTSIDE_DIRECTORY + path);
    FileSystemSync.run(destination);
    new Acknowledgement(Map.of(), List.of(), List.of()).write(out);
    out.flush();
    Wire.requireSuccess(in);
    merge.conflicts().forEach(note -> events.accept(CopyEvent.of(Kind.NOTE, note.text())));
    if (!merge.failures().isEmpty()) {
      throw new CopyException(
          "cannot save " + merge.failures().values().iterator().next(), "choose another directory");
    }
  }

  /** Without roots, all results are offered. */
  private List<Change> requestResults(List<String> roots, List<String> hidden) throws IOException {
    Wire.writeTexts(out, roots);
    Wire.writeTexts(out, hidden);
    out.flush();
    Wire.requireSuccess(in);
    return Wire.readList(in, Change::read);
  }

  private List<Change> receive(List<Change> changes, Staging staging) throws IOException {
    long bytes =
        changes.stream()
            .filter(change -> change.incoming().is(Entry.Type.FILE))
            .mapToLong(change -> change.incoming().size())
            .sum();
    return staging.receive(changes, in, out, progress(bytes));
  }

  private Merge merge(
      Tree target, Staging staging, List<Change> changes, UnaryOperator<String> destination)
      throws IOException {
    Merge merge = new Merge(target, staging, Merge.Receiver.ORIGIN, home, destination);
    if (!changes.isEmpty()) {
      FileSystemSync.run(directory);
      merge.apply(changes);
    }
    if (merge.failures().isEmpty() && !staging.hasFailed()) {
      staging.clear();
    }
    events.accept(CopyEvent.of(Kind.CHANGED, merge.changedFiles()));
    return merge;
  }
}
