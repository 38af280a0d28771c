package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.Need;
import dev.mosey.policy.text.Sizes;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The side of a transfer on the node that stores the copy. Its directory holds:
 *
 * <pre>
 *   root/      the files, under their paths on the origin
 *   views/     see {@link Views}
 *   base       see {@link Base}
 *   uses/      see {@link HomeOnlyFiles}
 *   incoming/  see {@link Staging}
 *   intent     the changes of a complete upload, until they are merged
 * </pre>
 */
final class HomeSide {
  private final Session session;
  private final String home;
  private final Tree tree;
  private final Base base;
  private final Views views;
  private final Intake intake;
  private final Map<String, Boolean> isNamedByPath = new HashMap<>();

  HomeSide(Session session) throws IOException {
    this.session = session;
    home = session.home();
    tree = new Tree(session.directory().resolve(CopyLayout.ROOT));
    Path baseFile = session.directory().resolve("base");
    if (Files.notExists(tree.root())) {
      Files.deleteIfExists(baseFile);
      Files.createDirectory(tree.root());
    }
    base = new Base(baseFile);
    views = new Views(session.directory());
    intake = new Intake(session, tree, base, views);
  }

  void offer(CopyRequest.Offer task) throws IOException {
    new ResultOffer(session, tree, base, views.byName(), task).run();
  }

  void store(CopyRequest.Store task) throws IOException {
    Map<String, Entry> listed = intake.readEntries();
    CopyView uploaded = CopyView.read(session.in(), task.canFetch());
    ResultScope scope = task.canFetch() ? ResultScope.read(session.in()) : null;
    Coverage coverage = new Coverage(uploaded);
    List<String> deleted = new ArrayList<>();
    Set<String> foreign = new TreeSet<>();
    for (String path : intake.unlisted()) {
      (isDeleted(path, coverage, listed, task) ? deleted : foreign).add(path);
    }
    long missingBytes = intake.missingBytes(intake.changesWith(deleted));
    Set<String> dropped =
        task.isIdle() ? toDrop(foreign, uploaded, bytesOf(listed), missingBytes, task) : Set.of();
    foreign.removeAll(dropped);
    requireSpace(task.space(), listed, bytesOf(foreign), missingBytes, uploaded.roots());
    views.delete(views.holdersOf(dropped));
    deleted.addAll(dropped);
    List<Change> received =
        intake.receive(intake.changesWith(deleted), /* hasResults= */ !task.isIdle());
    List<String> notes = new ArrayList<>(Merge.summarize(intake.conflicts(), home));
    if (!task.unfinishedJobs().isEmpty()) {
      editWarning(received).ifPresent(notes::add);
    }
    if (task.hasNewResults()) {
      resultWarning(coverage, scope).ifPresent(notes::add);
    }
    List<String> concealed =
        foreign.stream()
            .filter(path -> listed.containsKey(Tree.parentOf(path)))
            .filter(path -> !ExportRules.isWithinAny(path, uploaded.hidden()))
            .filter(path -> !task.canFetch() || !coverage.stateOf(path).isLacking())
            .toList();
    Path viewFile = views.store(uploaded.with(concealed, cacheOf(coverage, scope, task)));
    Wire.writeSuccess(session.out());
    Wire.writeText(session.out(), RawPaths.of(viewFile.toRealPath()));
    session.out().writeBoolean(task.isIdle());
    Wire.writeTexts(session.out(), notes.stream().map(FileNames::of).toList());
  }

  /**
   * True if the user has deleted an unlisted path. The roots of another submission stay while its
   * job or results may need them, because the user may only have moved the project.
   */
  private boolean isDeleted(
      String path, Coverage upload, Map<String, Entry> listed, CopyRequest.Store task) {
    Coverage.State state = upload.stateOf(path);
    if (state != Coverage.State.NEW || task.isIdle()) {
      return state.isKnown();
    }
    String outermost = path;
    while (!listed.containsKey(Tree.parentOf(outermost)) && !Tree.parentOf(outermost).isEmpty()) {
      outermost = Tree.parentOf(outermost);
    }
    return !isNamedByPath.computeIfAbsent(outermost, views::isNamed);
  }

  /**
   * Returns the paths of other submissions that an idle copy gives up. It keeps them only while
   * they leave half of the space to the new job's fetches and results.
   */
  private Set<String> toDrop(
      Set<String> foreign,
      CopyView upload,
      long ownBytes,
      long missingBytes,
      CopyRequest.Store task)
      throws IOException {
    Set<String> dropped = new HashSet<>(foreign);
    if (task.canFetch()) {
      Set<String> expired = views.expiredFor(upload, base);
      Set<String> kept = expired.isEmpty() ? foreign : views.heldExceptBy(expired, foreign);
      long keptBytes = bytesOf(kept);
      if (keptBytes <= (task.space().quotaBytes() - ownBytes) / 2
          && keptBytes <= freeBytes(task.space()) - missingBytes) {
        dropped.removeAll(kept);
        views.delete(expired);
      }
    }
    return dropped;
  }

  private CopyView.@Nullable Cache cacheOf(
      Coverage upload, @Nullable ResultScope scope, CopyRequest.Store task) throws IOException {
    CopyView.Cache cache = upload.view().cache();
    if (cache == null || scope == null) {
      return null;
    }
    Set<String> directories = new TreeSet<>(upload.partialDirectories());
    views.byName().values().forEach(view -> directories.addAll(view.partialDirectories()));
    List<String> homeOnly = new ArrayList<>();
    for (String directory : directories) {
      try {
        tree.list(directory).stream()
            .filter(path -> !base.has(path) && scope.rootOf(path) == null)
            .forEach(homeOnly::add);
      } catch (FileSystemException changedByJob) {
        // No task finds a file there either.
      }
    }
    List<String> stale =
        new HomeOnlyFiles(session.directory()).retire(homeOnly, task.unfinishedJobs());
    return new CopyView.Cache(cache.fetched(), cache.patterns(), stale);
  }

  /** Changes only paths that the view lacks, so that its jobs see no later edits of the others. */
  void extend(CopyRequest.Extend task) throws IOException {
    Coverage before = views.byName().get(task.view());
    CopyView.Cache cache = before == null ? null : before.view().cache();
    if (before == null || cache == null) {
      throw new CopyException(home + " no longer has the job's files", "submit the job again");
    }
    List<Need> needs = task.needs().stream().filter(before::lacks).map(before::widen).toList();
    DataOutputStream out = session.out();
    Wire.writeSuccess(out);
    CopyRequest.writeNeeds(out, needs);
    Wire.writeTexts(out, before.view().excluded());
    Wire.writeTexts(out, cache.patterns());
    Wire.writeTexts(out, before.view().hidden());
    out.writeBoolean(task.prefetches());
    out.flush();
    Map<String, Entry> listed = intake.readEntries();
    Coverage scan = new Coverage(CopyView.read(session.in(), /* hasCache= */ true));
    Coverage after = new Coverage(before.refine(scan, listed.keySet(), needs));
    Predicate<String> isAdded =
        path -> before.stateOf(path) == Coverage.State.MISSING && after.stateOf(path).isKnown();
    listed.keySet().removeIf(isAdded.negate());
    Map<Boolean, List<String>> unlisted =
        base.paths().stream()
            .filter(path -> !listed.containsKey(path))
            .collect(Collectors.partitioningBy(isAdded));
    List<Change> changes = intake.changesWith(unlisted.getOrDefault(true, List.of()));
    requireSpace(
        task.space(),
        listed,
        bytesOf(unlisted.getOrDefault(false, List.of())),
        intake.missingBytes(changes),
        needs.stream().map(Need::path).toList());
    List<Change> received = intake.receive(changes, /* hasResults= */ true);
    requireAll(changes, received);
    views.replace(task.view(), after.view());
    Wire.writeSuccess(out);
  }

  /** A file that the origin could not read, or has just deleted, must not look absent. */
  private static void requireAll(List<Change> changes, List<Change> received) throws CopyException {
    Set<String> paths = received.stream().map(Change::path).collect(Collectors.toSet());
    for (Change change : changes) {
      if (!change.isDeletion() && !paths.contains(change.path())) {
        throw new CopyException(
            "cannot read " + FileNames.displayName(change.path()),
            "leave the file out with --no-copy");
      }
    }
  }

  /** Users who edit a file between two submissions may expect each job to keep its version. */
  private static Optional<String> editWarning(List<Change> changes) {
    return nameFirst(
            changes.stream()
                .filter(change -> change.base().is(Entry.Type.FILE) && change.changesContent()))
        .map(names ->
            "warning: unfinished jobs now also see the changes to "
                + names
                + ", if they use that path");
  }

  /** The user cannot have deleted these files, and may expect the job to start without them. */
  private Optional<String> resultWarning(Coverage view, @Nullable ResultScope scope)
      throws IOException {
    try (ResultScan scan = new ResultScan(tree, base)) {
      return nameFirst(
              scan.changes().stream()
                  .filter(change -> change.base().is(Entry.Type.ABSENT) || change.isRewritten())
                  .filter(change -> !change.incoming().is(Entry.Type.DIRECTORY))
                  .filter(change -> !change.path().contains(Merge.suffixOf(home)))
                  .filter(change -> !change.path().contains("/__pycache__/"))
                  .filter(change ->
                      scope == null
                          ? view.view().covers(change.path())
                          : mayUse(view, change.path()) && scope.rootOf(change.path()) != null))
          .map(names ->
              "warning: the job sees results of earlier jobs that you do not have yet ("
                  + names
                  + "); to start without them, cancel it, run 'mosq wait last', and delete"
                  + " them");
    }
  }

  /** A project that the origin no longer has is unlikely to matter to another one's job. */
  private boolean mayUse(Coverage view, String path) {
    Coverage.State state = view.stateOf(path);
    return state == Coverage.State.NEW ? !views.isNamed(path) : state.isKnown();
  }

  private static Optional<String> nameFirst(Stream<Change> changes) {
    return Remark.nameFirst(changes.map(Change::path).toList());
  }

  private static long bytesOf(Map<String, Entry> entries) {
    return entries.values().stream().mapToLong(Entry::diskBytes).sum();
  }

  private long bytesOf(Collection<String> paths) {
    return paths.stream().mapToLong(path -> base.inCopy(path).diskBytes()).sum();
  }

  private long freeBytes(CopyRequest.Space space) {
    return Math.max(0, session.directory().toFile().getUsableSpace() - space.reserveBytes());
  }

  private void requireSpace(
      CopyRequest.Space space,
      Map<String, Entry> entries,
      long otherBytes,
      long missingBytes,
      List<String> roots)
      throws CopyException {
    long freeBytes = freeBytes(space);
    long ownBytes = bytesOf(entries);
    long bytes = ownBytes + otherBytes;
    if (bytes <= space.quotaBytes() && missingBytes <= freeBytes) {
      return;
    }
    if (missingBytes <= freeBytes && ownBytes <= space.quotaBytes()) {
      throw new CopyException(
          ("your files do not fit on %s: they need %s, and your earlier jobs use %s of"
                  + " mosd.files.copy-quota (%s)")
              .formatted(
                  home,
                  Sizes.describe(ownBytes),
                  Sizes.describe(otherBytes),
                  Sizes.describe(space.quotaBytes())),
          "submit again shortly after those jobs have finished and their results have returned");
    }
    String shortage =
        bytes > space.quotaBytes()
            ? "they need %s, and mosd.files.copy-quota is %s"
                .formatted(Sizes.describe(bytes), Sizes.describe(space.quotaBytes()))
            : "they need another %s, and %s is free"
                .formatted(Sizes.describe(missingBytes), Sizes.describe(freeBytes));
    throw new CopyException(
        "your files do not fit on %s: %s; the largest are %s"
            .formatted(
                home, shortage, LargestDirectories.bySize(List.copyOf(entries.values()), roots)),
        LargestDirectories.HINT);
  }
}
