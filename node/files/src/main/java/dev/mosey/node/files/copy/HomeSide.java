package dev.mosey.node.files.copy;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.text.Sizes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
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
  private static final int NAMES_MAX = 3;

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
    Wire.writeSuccess(out);
    out.flush();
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
    CopyView view = CopyView.read(in);
    List<Entry> entries = Wire.readList(in, Entry::read);
    List<Change> changes = new ArrayList<>();
    Set<String> listed = new HashSet<>();
    long bytes = 0;
    for (Entry entry : entries) {
      listed.add(entry.path());
      bytes += entry.diskBytes();
      if (!entry.hasStamp(base.atOrigin(entry.path()).stamp())) {
        changes.add(new Change(base.inCopy(entry.path()), entry));
      }
    }
    for (String path : base.paths()) {
      if (listed.contains(path)) {
        continue;
      }
      if (limits.isIdle() || view.covers(path)) {
        changes.add(new Change(base.inCopy(path), Entry.absent(path)));
      } else {
        bytes += base.inCopy(path).diskBytes();
      }
    }
    Staging staging = staging();
    requireSpace(bytes, staging.missingBytes(changes), limits, entries, view);
    Wire.writeSuccess(out);
    List<Change> received = staging.receive(changes, in, out, _ -> {});
    List<String> notes = new ArrayList<>();
    if (!received.isEmpty()) {
      Tree.syncFileSystem(directory);
      Tree.store(intent(), received, (all, file) -> Wire.writeList(file, all, Change::write));
      notes.addAll(summarize(commit(received, base, staging)));
      if (limits.hasJobs()) {
        editWarning(received).ifPresent(notes::add);
      }
    }
    Path viewFile = storeView(view, limits.isIdle());
    Wire.writeSuccess(out);
    Wire.writeText(out, RawPaths.of(viewFile.toRealPath()));
    out.writeBoolean(limits.isIdle());
    Wire.writeTexts(out, notes.stream().map(FileNames::of).toList());
  }

  /** Users who edit a file between two submissions may expect each job to keep its version. */
  private static Optional<String> editWarning(List<Change> changes) {
    List<String> edited =
        changes.stream()
            .filter(change -> change.base().is(Entry.Type.FILE))
            .filter(change -> !change.base().version().equals(change.incoming().version()))
            .map(change -> FileNames.displayName(change.path()))
            .toList();
    return edited.stream()
        .findFirst()
        .map(
            first ->
                "your unfinished jobs now also see the changes to "
                    + first
                    + (edited.size() == 1 ? "" : " and " + (edited.size() - 1) + " more files"));
  }

  private void requireSpace(
      long bytes, long missingBytes, CopyRequest.Store limits, List<Entry> entries, CopyView view)
      throws CopyException {
    long freeBytes = Math.max(0, directory.toFile().getUsableSpace() - limits.reserveBytes());
    if (bytes <= limits.quotaBytes() && missingBytes <= freeBytes) {
      return;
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

  /** Merges an upload, and returns its conflicts. */
  private List<String> commit(List<Change> changes, Base base, Staging staging) throws IOException {
    Merge merge = new Merge(tree, staging, Merge.Receiver.COPY, home, UnaryOperator.identity());
    merge.apply(changes);
    Tree.syncFileSystem(directory);
    for (Change change : changes) {
      if (!merge.failures().containsKey(change.path())) {
        base.put(change.incoming(), change.incoming().stamp(), merge.stampOf(change.path()));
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
    return merge.conflicts();
  }

  /** An idle home has dropped the files of other views, so their jobs cannot be retried. */
  private Path storeView(CopyView uploaded, boolean isIdle) throws IOException {
    List<CopyView> others = new ArrayList<>();
    for (Path otherFile : viewFiles()) {
      CopyView other = CopyView.load(otherFile);
      if (isIdle && !uploaded.includes(other)) {
        Files.delete(otherFile);
      } else {
        others.add(other);
      }
    }
    CopyView view = uploaded.beside(others);
    Path file = directory.resolve(CopyLayout.VIEWS).resolve(view.name());
    if (Files.notExists(file)) {
      Tree.store(file, view, CopyView::write);
      Tree.sync(directory);
    }
    return file;
  }

  void offer(long sinceMillis) throws IOException {
    Base base = open();
    List<String> originRoots = Wire.readTexts(in);
    List<String> hidden = Wire.readTexts(in);
    boolean isFetch = originRoots.isEmpty();
    List<String> roots = isFetch ? rootsOfViews() : originRoots;
    try (ResultScan scan = new ResultScan(tree, base)) {
      List<Change> offered = new ArrayList<>();
      List<String> strays = new ArrayList<>();
      for (Change change : scan.changes()) {
        String path = change.path();
        if (ExportRules.isWithinAny(path, hidden)) {
          continue;
        }
        if (isReturnable(change, roots) || (isFetch && isStray(change))) {
          offered.add(change);
        } else if (isStray(change) && scan.changedMillis(path) >= sinceMillis) {
          strays.add(FileNames.displayName(path));
        }
      }
      Wire.writeSuccess(out);
      Wire.writeList(out, offered, Change::write);
      out.flush();
      ContentSender sender = new ContentSender(tree, out);
      sender.serve(in, _ -> _ -> {});
      Acknowledgement acknowledgement = Acknowledgement.read(in);
      report(acknowledgement, strays, sender.failures());
      settle(offered, acknowledgement, sender, base);
    }
    Wire.writeSuccess(out);
  }

  private List<Path> viewFiles() throws IOException {
    try (Stream<Path> files =
        Files.list(Files.createDirectories(directory.resolve(CopyLayout.VIEWS)))) {
      return files.filter(file -> !file.toString().endsWith(".new")).toList();
    }
  }

  private List<String> rootsOfViews() throws IOException {
    Set<String> roots = new HashSet<>();
    for (Path file : viewFiles()) {
      roots.addAll(CopyView.load(file).roots());
    }
    return List.copyOf(roots);
  }

  /** The loss of a whole root is never passed on, because it may be damage to the copy. */
  private boolean isReturnable(Change change, List<String> roots) throws IOException {
    String path = change.path();
    String root = OriginSide.outermostRoot(path, roots);
    if (root == null || root.equals(path)) {
      return root != null && OriginSide.mayChangeRoot(change);
    }
    return !change.incoming().is(Entry.Type.ABSENT) || tree.describe(root).is(Entry.Type.DIRECTORY);
  }

  /** Hidden files outside the roots are the caches and settings that programs create. */
  private static boolean isStray(Change change) {
    return change.incoming().is(Entry.Type.FILE) && !change.path().contains("/.");
  }

  private void report(Acknowledgement acknowledgement, List<String> strays, List<String> unread) {
    summarize(acknowledgement.conflicts())
        .forEach(conflict -> events.accept(CopyEvent.of(Kind.NOTE, conflict)));
    if (!strays.isEmpty()) {
      events.accept(
          CopyEvent.of(
              Kind.NOTE,
              "%s%s stayed on %s, outside the copied directories; use 'mosq results --to DIR'"
                  .formatted(
                      strays.getFirst(),
                      strays.size() == 1 ? "" : " and " + (strays.size() - 1) + " more files",
                      home)));
    }
    List<String> problems =
        Stream.concat(acknowledgement.problems().stream(), unread.stream()).toList();
    if (!problems.isEmpty()) {
      events.accept(
          CopyEvent.of(
              Kind.PROBLEM,
              problems.getFirst()
                  + (problems.size() == 1 ? "" : " (and " + (problems.size() - 1) + " more)")));
    }
  }

  private List<String> summarize(List<String> conflicts) {
    List<String> notes = new ArrayList<>(conflicts.stream().limit(NAMES_MAX).toList());
    if (conflicts.size() > NAMES_MAX) {
      notes.add(
          "there were %d more such conflicts; look for files named *.from-%s*"
              .formatted(conflicts.size() - NAMES_MAX, home));
    }
    return notes;
  }

  private void settle(
      List<Change> offered, Acknowledgement acknowledgement, ContentSender sender, Base base)
      throws IOException {
    for (Change change : offered) {
      Long originStamp = acknowledgement.stamps().get(change.path());
      Entry sent = change.incoming();
      if (originStamp != null) {
        String content = sender.checksums().getOrDefault(sent.path(), sent.content());
        base.put(sent.withContent(sent.size(), content), originStamp, sent.stamp());
      }
    }
    if (!acknowledgement.stamps().isEmpty()) {
      // A result that a power cut took from the copy would later look deleted.
      Tree.syncFileSystem(directory);
      base.save();
    }
  }
}
