package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.text.Sizes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Takes the results of a {@link ResultOffer} on the user's machine. */
final class Collector {
  /** In a fetch, holds the results from outside the working directory, under their full paths. */
  private static final String OUTSIDE_DIRECTORY = "/outside-working-directory";

  private final Session session;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final Tree tree = new Tree(Path.of("/"));
  private final List<Remark> problems = new ArrayList<>();
  private final Map<String, Boolean> isIntactByDirectory = new HashMap<>();

  Collector(Session session) {
    this.session = session;
    in = session.in();
    out = session.out();
  }

  void collect(CopyRequest.Collect task) throws IOException {
    ResultScope scope = task.scope();
    List<String> hidden = OriginScan.withRealPaths(task.hidden(), scope.roots());
    List<Change> offered = requestResults(scope, hidden);
    Set<String> orphans = Bytecode.orphansIn(offered, tree);
    List<Change> accepted = new ArrayList<>();
    List<Change> context = new ArrayList<>();
    for (Change change : offered) {
      if (orphans.contains(change.path())) {
        continue;
      }
      String problem = findObstacle(change, scope, hidden);
      if (problem == null) {
        (change.has(Change.Flag.CONTEXT) ? context : accepted).add(change);
      } else if (!change.looksUnchanged()) {
        problems.add(new Remark(change.path(), problem));
      }
    }
    Staging staging = new Staging(session.directory().resolve("incoming"));
    UnitResults units = new UnitResults(tree, session.home(), context);
    List<Change> received = List.of();
    Map<String, Long> stamps = new TreeMap<>();
    try {
      received =
          receive(accepted, staging, all -> units.place(wholeUnits(all, accepted))).stream()
              .map(Change::asResult)
              .toList();
      Stream.concat(orphans.stream(), units.discarded().stream())
          .forEach(path -> stamps.put(path, Entry.NO_STAMP));
    } catch (CopyException e) {
      problems.add(new Remark("", e.reason() + "; " + e.hint()));
    }
    Trash trash = new Trash(Tree.providePrivateDirectory(task.trash()), session.home());
    List<Change> applied = fittingIn(trash, task, received, units);
    Merge merge = merge(tree, staging, applied, units::destinationOf, trash::keep);
    if (merge.failures().isEmpty() && !staging.hasFailed() && applied.size() == received.size()) {
      staging.clear();
    }
    merge.failures().forEach((path, text) -> problems.add(new Remark(path, text)));
    applied.stream()
        .map(Change::path)
        .filter(path -> !merge.failures().containsKey(path))
        .forEach(path -> stamps.put(path, merge.stampOf(path)));
    List<Remark> conflicts =
        Stream.concat(units.conflicts().stream(), merge.conflicts().stream()).toList();
    problems.stream()
        .findFirst()
        .ifPresent(problem -> session.report(CopyEvent.Kind.PROBLEM, problem.text()));
    acknowledge(new Acknowledgement(stamps, conflicts, problems));
  }

  /** Leaves out the units of which the home has withdrawn a file. */
  private static List<Change> wholeUnits(List<Change> received, List<Change> requested) {
    Set<String> paths = received.stream().map(Change::path).collect(Collectors.toSet());
    Set<Unit> incomplete =
        requested.stream()
            .filter(change -> !paths.contains(change.path()))
            .map(Unit::of)
            .collect(Collectors.toSet());
    return received.stream().filter(change -> !incomplete.contains(Unit.of(change))).toList();
  }

  private void acknowledge(Acknowledgement acknowledgement) throws IOException {
    acknowledgement.write(out);
    out.flush();
    Wire.requireSuccess(in);
  }

  /** Holds back all results in a root if the files that they replace do not fit into the trash. */
  private List<Change> fittingIn(
      Trash trash, CopyRequest.Collect task, List<Change> changes, UnitResults units)
      throws IOException {
    Map<String, List<Change>> byRoot = new TreeMap<>();
    changes.forEach(change ->
        byRoot
            .computeIfAbsent(
                Objects.requireNonNull(task.scope().rootOf(change.path())), _ -> new ArrayList<>())
            .add(change));
    List<Change> fitting = new ArrayList<>();
    Long freeBytes = null;
    for (List<Change> group : byRoot.values()) {
      List<Change> replacing =
          group.stream().filter(change -> replacesFile(change, units)).toList();
      long bytes = replacing.stream().mapToLong(change -> change.base().diskBytes()).sum();
      if (bytes > 0) {
        freeBytes =
            freeBytes == null ? Math.max(0, task.trashBytes() - trash.usedBytes()) : freeBytes;
        if (bytes > freeBytes) {
          reportFullTrash(replacing, bytes, freeBytes);
          continue;
        }
        freeBytes -= bytes;
      }
      fitting.addAll(group);
    }
    return fitting;
  }

  /** Only a file that has the agreed content is ever replaced. */
  private boolean replacesFile(Change change, UnitResults units) {
    return change.base().is(Entry.Type.FILE)
        && !change.has(Change.Flag.CONTINUES)
        && change.changesContent()
        && !change.base().content().equals(Change.NO_CONTENT)
        && Files.exists(tree.fileOf(units.destinationOf(change.path())), LinkOption.NOFOLLOW_LINKS);
  }

  private void reportFullTrash(List<Change> replacing, long bytes, long freeBytes) {
    List<String> paths =
        replacing.stream()
            .sorted(Comparator.comparingLong(change -> -change.base().size()))
            .map(Change::path)
            .toList();
    String text =
        ("they replace %s (%s), but the trash has only %s left; run 'mosq trash --empty', move"
                + " those files away, or raise mosd.files.trash-size")
            .formatted(
                Remark.nameFirst(paths).orElseThrow(),
                Sizes.describe(bytes),
                Sizes.describe(freeBytes));
    paths.forEach(path -> problems.add(new Remark(path, text)));
  }

  /** Returns why a result is not accepted, or null. The home's own checks are not trusted. */
  private @Nullable String findObstacle(Change change, ResultScope scope, List<String> hidden) {
    String path = change.path();
    String root = scope.rootOf(path);
    ExportScope allowed = new ExportScope(List.of(""), hidden);
    if (root == null
        || !allowed.allows(path)
        || !change.base().path().equals(path)
        || change.incoming().is(Entry.Type.SPECIAL)
        || (change.incoming().is(Entry.Type.LINK) && allowed.containsHidden(path))
        || (path.equals(root) && !mayChangeRoot(change))) {
      return FileNames.displayName(path) + " is outside the files that were handed over";
    }
    boolean isFile = path.equals(root) && !change.incoming().is(Entry.Type.DIRECTORY);
    String checked = isFile ? Tree.parentOf(root) : root;
    return isIntactByDirectory.computeIfAbsent(checked, this::isRealDirectory)
        ? null
        : FileNames.displayName(checked)
            + " is no longer a directory; move it back, or create it again";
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
    for (Change change : requestResults(ResultScope.unlimited(), List.of())) {
      String path = change.path();
      if (!change.isDeletion()
          && !ExportScope.isWithin(cwd, path)
          && new ExportScope(List.of(""), List.of()).allows(path)) {
        unchanged.put(path, change.isRewritten() ? "" : change.base().version());
        wanted.add(Change.creating(change.incoming()));
      }
    }
    Staging staging = new Staging(session.directory().resolve("fetched"));
    Path destination = Files.createDirectories(RawPaths.toPath(fetch.destination())).toRealPath();
    Merge merge =
        merge(
            new Tree(destination),
            staging,
            receive(wanted, staging, received -> received).stream()
                .filter(change -> !change.incoming().version().equals(unchanged.get(change.path())))
                .toList(),
            path ->
                ExportScope.isWithin(path, cwd)
                    ? path.substring(cwd.length())
                    : OUTSIDE_DIRECTORY + path,
            Merge.Backup.NONE);
    if (merge.failures().isEmpty()) {
      staging.clear();
    }
    acknowledge(new Acknowledgement(Map.of(), List.of(), List.of()));
    merge.conflicts().forEach(note -> session.report(CopyEvent.Kind.NOTE, note.text()));
    if (!merge.failures().isEmpty()) {
      throw new CopyException(
          "cannot save " + merge.failures().values().iterator().next(), "choose another directory");
    }
  }

  private List<Change> requestResults(ResultScope scope, List<String> hidden) throws IOException {
    scope.write(out);
    Wire.writeTexts(out, hidden);
    out.flush();
    Wire.requireSuccess(in);
    return Wire.readList(in, Change::read);
  }

  private List<Change> receive(List<Change> changes, Staging staging, Staging.Review review)
      throws IOException {
    long bytes =
        changes.stream()
            .filter(change -> change.incoming().is(Entry.Type.FILE))
            .mapToLong(change -> change.incoming().size())
            .sum();
    return staging.receive(changes, in, out, session.progress(bytes), review);
  }

  private Merge merge(
      Tree target,
      Staging staging,
      List<Change> changes,
      UnaryOperator<String> destination,
      Merge.Backup backup)
      throws IOException {
    Merge merge =
        new Merge(target, staging, Merge.Receiver.ORIGIN, session.home(), destination, backup);
    staging.flush();
    merge.apply(changes);
    session.report(CopyEvent.Kind.CHANGED, merge.changedFiles());
    return merge;
  }
}
