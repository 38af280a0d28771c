package dev.mosey.node.files.copy;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.text.Sizes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The side of a transfer on the node that stores the copy. Its directory holds:
 *
 * <pre>
 *   root/      the files, under their paths on the origin
 *   views/     each {@link CopyView}
 *   base       see {@link Base}
 *   incoming/  see {@link Staging}
 *   intent     the changes of a complete upload, until they are merged
 * </pre>
 */
final class HomeSide {
  private final String home;
  private final Path directory;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final Consumer<CopyEvent> events;
  private final Tree tree;

  HomeSide(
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
    tree = new Tree(directory.resolve(CopyLayout.ROOT));
  }

  /** Finishes an interrupted merge first, whose missing files would otherwise look deleted. */
  private Base open() throws IOException {
    Path baseFile = directory.resolve("base");
    if (Files.notExists(tree.root())) {
      Files.deleteIfExists(baseFile);
      Files.createDirectory(tree.root());
    }
    Base base = new Base(baseFile);
    if (Files.exists(intent())) {
      try (DataInputStream changes = Wire.buffered(Files.newInputStream(intent()))) {
        commit(Wire.readList(changes, Change::read), base, staging());
      }
    }
    return base;
  }

  private Path intent() {
    return directory.resolve("intent");
  }

  private Staging staging() throws IOException {
    return new Staging(directory.resolve("incoming"));
  }

  void store(CopyRequest.Store limits) throws IOException {
    Base base = open();
    List<Entry> entries = new ArrayList<>();
    List<Change> changes = new ArrayList<>();
    Set<String> listed = new HashSet<>();
    long bytes = 0;
    while (in.readBoolean()) {
      Entry entry = Entry.read(in);
      entries.add(entry);
      listed.add(entry.path());
      bytes += entry.diskBytes();
      if (!entry.hasStamp(base.atOrigin(entry.path()).stamp())) {
        changes.add(new Change(base.inCopy(entry.path()), entry));
      }
    }
    CopyView view = CopyView.read(in);
    List<String> foreign = new ArrayList<>();
    for (String path : base.paths()) {
      if (listed.contains(path)) {
        continue;
      }
      if (limits.isIdle() || view.covers(path)) {
        changes.add(new Change(base.inCopy(path), Entry.absent(path)));
      } else {
        bytes += base.inCopy(path).diskBytes();
        if (listed.contains(Tree.parentOf(path))) {
          foreign.add(path);
        }
      }
    }
    Staging staging = staging();
    requireSpace(bytes, staging.missingBytes(changes), limits, entries, view);
    Wire.writeSuccess(out);
    List<Change> received = staging.receive(changes, in, out, _ -> {});
    List<String> notes = new ArrayList<>();
    if (!received.isEmpty()) {
      FileSystemSync.run(directory);
      if (!limits.isIdle()) {
        received = received.stream().map(change -> markIfRewritten(change, listed)).toList();
      }
      Tree.store(intent(), received, (all, file) -> Wire.writeList(file, all, Change::write));
      notes.addAll(Merge.summarize(commit(received, base, staging), home));
      if (limits.hasJobs()) {
        editWarning(received).ifPresent(notes::add);
      }
    }
    if (limits.hasNewResults()) {
      resultWarning(base, view).ifPresent(notes::add);
    }
    Path viewFile = storeView(view, foreign, limits.isIdle());
    Wire.writeSuccess(out);
    Wire.writeText(out, RawPaths.of(viewFile.toRealPath()));
    out.writeBoolean(limits.isIdle());
    Wire.writeTexts(out, notes.stream().map(FileNames::of).toList());
  }

  /** Must precede the merge, in which deleting one name of a file changes the others' stamps. */
  private Change markIfRewritten(Change change, Set<String> listed) {
    if (change.base().is(Entry.Type.DIRECTORY) && change.incoming().is(Entry.Type.ABSENT)) {
      boolean isOutermost = listed.contains(Tree.parentOf(change.path()));
      return new Change(change.base(), change.incoming(), /* isRewritten= */ false, isOutermost);
    }
    try {
      return new Change(
          change.base(),
          change.incoming(),
          !change.base().is(Entry.Type.ABSENT)
              && tree.describe(change.path()).isRewriteOf(change.base()));
    } catch (IOException parentReplaced) {
      return change;
    }
  }

  /** Users who edit a file between two submissions may expect each job to keep its version. */
  private static Optional<String> editWarning(List<Change> changes) {
    return nameFirst(
            changes.stream()
                .filter(change -> change.base().is(Entry.Type.FILE))
                .filter(change -> !change.base().version().equals(change.incoming().version())))
        .map(
            names ->
                "warning: unfinished jobs now also see the changes to "
                    + names
                    + ", if they use that path");
  }

  /** The user cannot have deleted these files, and may expect the job to start without them. */
  private Optional<String> resultWarning(Base base, CopyView view) throws IOException {
    try (ResultScan scan = new ResultScan(tree, base)) {
      return nameFirst(
              scan.changes().stream()
                  .filter(change -> change.base().is(Entry.Type.ABSENT) || change.isRewritten())
                  .filter(change -> !change.incoming().is(Entry.Type.DIRECTORY))
                  .filter(change -> !change.path().contains(Merge.suffixOf(home)))
                  .filter(change -> !change.path().contains("/__pycache__/"))
                  .filter(change -> view.covers(change.path())))
          .map(
              names ->
                  "warning: the job sees results of earlier jobs that you do not have yet ("
                      + names
                      + "); to start without them, cancel it, run 'mosq wait last', and delete"
                      + " them");
    }
  }

  private static Optional<String> nameFirst(Stream<Change> changes) {
    return Remark.nameFirst(changes.map(Change::path).toList());
  }

  private void requireSpace(
      long bytes, long missingBytes, CopyRequest.Store limits, List<Entry> entries, CopyView view)
      throws CopyException {
    long freeBytes = Math.max(0, directory.toFile().getUsableSpace() - limits.reserveBytes());
    if (bytes <= limits.quotaBytes() && missingBytes <= freeBytes) {
      return;
    }
    long ownBytes = entries.stream().mapToLong(Entry::diskBytes).sum();
    if (missingBytes <= freeBytes && ownBytes <= limits.quotaBytes()) {
      throw new CopyException(
          ("your files do not fit on %s: they need %s, and your earlier jobs use %s of"
                  + " mosd.files.copy-quota (%s)")
              .formatted(
                  home,
                  Sizes.describe(ownBytes),
                  Sizes.describe(bytes - ownBytes),
                  Sizes.describe(limits.quotaBytes())),
          "submit again shortly after those jobs have finished and their results have returned");
    }
    String shortage =
        bytes > limits.quotaBytes()
            ? "they need %s, and mosd.files.copy-quota is %s"
                .formatted(Sizes.describe(bytes), Sizes.describe(limits.quotaBytes()))
            : "they need another %s, and %s is free"
                .formatted(Sizes.describe(missingBytes), Sizes.describe(freeBytes));
    throw new CopyException(
        "your files do not fit on %s: %s; the largest are %s"
            .formatted(home, shortage, LargestDirectories.bySize(entries, view.roots())),
        LargestDirectories.HINT);
  }

  /** Merges an upload, and returns its conflicts. The earlier jobs get them as notes. */
  private List<String> commit(List<Change> changes, Base base, Staging staging) throws IOException {
    Merge merge = new Merge(tree, staging, Merge.Receiver.COPY, home, UnaryOperator.identity());
    merge.apply(changes);
    FileSystemSync.run(directory);
    for (Change change : changes) {
      if (!merge.failures().containsKey(change.path())) {
        // A job's rewrite stays a result, unless the user's version has taken its place.
        boolean staysResult =
            change.isRewritten() && change.incoming().version().equals(change.base().version());
        base.put(
            change.incoming(),
            change.incoming().stamp(),
            staysResult ? change.base().stamp() : merge.stampOf(change.path()));
      }
    }
    base.save();
    Files.delete(intent());
    Tree.sync(directory);
    staging.clear();
    if (!merge.failures().isEmpty()) {
      throw new CopyException(
          home + " cannot store " + merge.failures().values().iterator().next(),
          "leave the file out with --no-copy");
    }
    if (!merge.conflicts().isEmpty()) {
      Remark.toEvents(
              Kind.NOTE, merge.conflicts(), loadViews().values(), all -> Merge.summarize(all, home))
          .forEach(events);
    }
    return Remark.texts(merge.conflicts());
  }

  /** An idle home has dropped the files of other views, so their jobs cannot be retried. */
  private Path storeView(CopyView uploaded, List<String> foreign, boolean isIdle)
      throws IOException {
    List<CopyView> others = new ArrayList<>();
    for (Map.Entry<Path, CopyView> other : loadViews().entrySet()) {
      if (isIdle && !uploaded.includes(other.getValue())) {
        Files.delete(other.getKey());
      } else {
        others.add(other.getValue());
      }
    }
    CopyView view = uploaded.beside(others, foreign);
    Path file = directory.resolve(CopyLayout.VIEWS).resolve(view.name());
    if (Files.notExists(file)) {
      Tree.store(file, view, CopyView::write);
      Tree.sync(directory);
    }
    return file;
  }

  void offer(long sinceMillis) throws IOException {
    new ResultOffer(home, tree, open(), in, out, events).run(loadViews().values(), sinceMillis);
  }

  private Map<Path, CopyView> loadViews() throws IOException {
    Map<Path, CopyView> views = new HashMap<>();
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(Files.createDirectories(directory.resolve(CopyLayout.VIEWS)))) {
      for (Path file : files) {
        if (!file.toString().endsWith(".new")) {
          views.put(file, CopyView.load(file));
        }
      }
    }
    return views;
  }
}
