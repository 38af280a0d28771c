package dev.mosey.node.files.copy;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.id.Sha256;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Sends the results in a copy to the origin, and records in the base which of them it has. */
final class ResultOffer {
  private static final int NAMES_MAX = 5;

  private final String home;
  private final Tree tree;
  private final Base base;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final Consumer<CopyEvent> events;
  private final Map<String, Coverage> views;
  private final CopyRequest.Offer task;

  /** The offered files that a task has open for writing. */
  private final Set<String> openFiles = new HashSet<>();

  /** The offered paths that must stay as they were found until they have been sent. */
  private final Map<String, Entry> closedFiles = new HashMap<>();

  /** The changes that wait until a task has closed a file. */
  private final List<Change> held = new ArrayList<>();

  /** The withheld deletions of jobs that have gone without a path. */
  private final List<Change> doubtful = new ArrayList<>();

  private final List<Change> offered = new ArrayList<>();

  /** The changes to uploaded paths that the origin does not accept. */
  private final List<Change> withheld = new ArrayList<>();

  /** The withheld deletions of files that a job has moved out of the roots. */
  private final List<Change> movedOut = new ArrayList<>();

  /** The names of the new files outside the roots. */
  private final List<String> strays = new ArrayList<>();

  ResultOffer(
      Session session, Tree tree, Base base, Map<String, Coverage> views, CopyRequest.Offer task) {
    this.home = session.home();
    this.tree = tree;
    this.base = base;
    this.in = session.in();
    this.out = session.out();
    this.events = session.events();
    this.views = views;
    this.task = task;
  }

  void run() throws IOException {
    ResultScope scope = ResultScope.read(in);
    List<String> hidden = Wire.readTexts(in);
    try (ResultScan scan = new ResultScan(tree, base)) {
      List<Entry> remaining = new ArrayList<>();
      for (Change change : scan.changes()) {
        boolean isHidden = ExportRules.isWithinAny(change.path(), hidden);
        if (!isHidden && (scope.isUnlimited() || isReturnable(change, scope))) {
          offered.add(change);
          scan.makeReadable(change.incoming());
          continue;
        }
        boolean isRecent =
            change.incoming().is(Entry.Type.FILE)
                && scan.changedMillis(change.path()) >= task.sinceMillis();
        if (isRecent) {
          remaining.add(change.incoming());
        }
        if (!isHidden && isReplacement(change)) {
          withheld.add(change);
        } else if (!isHidden && isRecent && !change.path().contains("/.cache/")) {
          strays.add(FileNames.displayName(change.path()));
        }
      }
      if (!scope.isUnlimited()) {
        withholdMoves(remaining, scan);
        withholdDoubtfulDeletions();
        holdOpenFiles();
      }
      // Programs create hidden files all the time, but one may be the archive of a lost version.
      if (offered.stream().noneMatch(ResultOffer::replacesContent)) {
        Set<String> targets = linkTargets();
        strays.removeIf(path -> path.contains("/.") && !Tree.isWithinAny(path, targets));
      }
      Wire.writeSuccess(out);
      List<Change> context = scope.mergesUnits() ? unchangedMembers(scope, hidden) : List.of();
      Wire.writeList(
          out, Stream.concat(offered.stream(), context.stream()).toList(), Change::write);
      out.flush();
      ContentSender sender = new ContentSender(tree, out, this::isIntact);
      sender.serve(in, _ -> _ -> {});
      Acknowledgement acknowledgement = Acknowledgement.read(in);
      reportNotes(acknowledgement, scope.roots());
      reportProblems(acknowledgement, sender.failures());
      settle(acknowledgement, sender.contents());
    }
    Wire.writeSuccess(out);
  }

  /**
   * A job that has gone without a path may have taken good files for broken ones. The files that
   * git or SQLite delete from a {@link Unit} are part of its update, so those deletions return.
   */
  private void withholdDoubtfulDeletions() throws IOException {
    List<Coverage> doubtfulViews =
        task.doubtfulViews().stream().map(views::get).filter(Objects::nonNull).toList();
    for (Change change : doubtfulViews.isEmpty() ? List.<Change>of() : offered) {
      if (change.isDeletion()
          && doubtfulViews.stream().anyMatch(view -> view.stateOf(change.path()).isKnown())
          && !exists(Unit.of(change).path())) {
        doubtful.add(change);
      }
    }
    offered.removeAll(Set.copyOf(doubtful));
    withheld.addAll(doubtful);
  }

  /** Returns the display names of the paths at which the offered links point. */
  private Set<String> linkTargets() {
    return offered.stream()
        .map(Change::incoming)
        .filter(entry -> entry.is(Entry.Type.LINK))
        .map(link -> RawPaths.toPath(link.path()).resolveSibling(RawPaths.toPath(link.content())))
        .map(target -> FileNames.displayName(RawPaths.of(target.normalize())))
        .collect(Collectors.toSet());
  }

  private boolean exists(String path) throws IOException {
    try {
      return !tree.describe(path).is(Entry.Type.ABSENT);
    } catch (NotDirectoryException parentReplaced) {
      return false;
    }
  }

  /** An unfinished file returns only if it replaces nothing, and belongs to no {@link Unit}. */
  private void holdOpenFiles() throws IOException {
    if (!task.hasJobs()) {
      return;
    }
    offered.stream()
        .filter(change -> change.incoming().is(Entry.Type.FILE))
        .map(Change::path)
        .filter(tree::isOpenForWriting)
        .forEach(openFiles::add);
    Map<Unit, List<Change>> byUnit = offered.stream().collect(Collectors.groupingBy(Unit::of));
    for (Map.Entry<Unit, List<Change>> unit : byUnit.entrySet()) {
      List<Change> changes = unit.getValue();
      Change first = changes.getFirst();
      boolean isNewFile =
          changes.size() == 1
              && first.path().equals(unit.getKey().path())
              && (first.base().is(Entry.Type.ABSENT) || first.has(Change.Flag.CONTINUES));
      if (isNewFile) {
        continue;
      }
      if (changes.stream().map(Change::path).anyMatch(openFiles::contains)) {
        held.addAll(changes);
      } else {
        changes.forEach(change -> closedFiles.put(change.path(), change.incoming()));
      }
    }
    offered.removeAll(Set.copyOf(held));
  }

  /** A task may open a file after the scan. The next return then sends it. */
  private boolean isIntact(String path) throws IOException {
    Entry found = closedFiles.get(path);
    if (found == null) {
      return true;
    }
    if (tree.isOpenForWriting(path) || !exists(path)) {
      return false;
    }
    Entry current = tree.describe(path);
    return current.size() == found.size() && current.modifiedNanos() == found.modifiedNanos();
  }

  /** Returns what the origin needs to know about the units that have changes. */
  private List<Change> unchangedMembers(ResultScope scope, List<String> hidden) {
    Set<Unit> units = Unit.group(offered).keySet();
    Set<String> changed =
        Stream.concat(offered.stream(), withheld.stream())
            .map(Change::path)
            .collect(Collectors.toSet());
    return Unit.candidatesIn(base, units).stream()
        .map(base::atOrigin)
        .filter(entry -> !changed.contains(entry.path()) && units.contains(Unit.of(entry)))
        .filter(entry -> scope.rootOf(entry.path()) != null)
        .filter(entry -> !ExportRules.isWithinAny(entry.path(), hidden))
        .map(entry -> new Change(entry, entry, Set.of(Change.Flag.CONTEXT)))
        .toList();
  }

  /** Deleting a file whose new name does not return would leave its only version on the home. */
  private void withholdMoves(List<Entry> remaining, ResultScan scan) throws IOException {
    Set<Long> sizes =
        offered.stream()
            .filter(ResultOffer::deletesContent)
            .map(change -> change.base().size())
            .collect(Collectors.toSet());
    Set<String> checksums = new HashSet<>();
    for (Entry entry : remaining) {
      if (sizes.contains(entry.size())) {
        scan.makeReadable(entry);
        try {
          checksums.add(Sha256.ofFile(tree.fileOf(entry.path())));
        } catch (NoSuchFileException deletedMeanwhile) {
          // The job has not kept it either.
        }
      }
    }
    Predicate<Change> isMove =
        change -> deletesContent(change) && checksums.contains(change.base().content());
    offered.stream().filter(isMove).forEach(movedOut::add);
    offered.removeIf(isMove);
    withheld.addAll(movedOut);
  }

  private static boolean deletesContent(Change change) {
    return (change.isDeletion() || change.incoming().is(Entry.Type.LINK))
        && change.base().is(Entry.Type.FILE)
        && change.base().size() > 0;
  }

  private static boolean replacesContent(Change change) {
    return deletesContent(change) || (change.isRewritten() && change.base().size() > 0);
  }

  /** The loss of a whole root is never passed on, because it may be damage to the copy. */
  private boolean isReturnable(Change change, ResultScope scope) throws IOException {
    String path = change.path();
    String root = scope.rootOf(path);
    if (root == null || root.equals(path)) {
      return root != null && Collector.mayChangeRoot(change);
    }
    return !change.incoming().is(Entry.Type.ABSENT) || tree.describe(root).is(Entry.Type.DIRECTORY);
  }

  /** True if a job has deleted an uploaded path, or given it another type or target. */
  private static boolean isReplacement(Change change) {
    return !change.base().is(Entry.Type.ABSENT) && !Collector.mayChangeRoot(change);
  }

  private void reportNotes(Acknowledgement acknowledgement, List<String> roots) {
    Remark.toEvents(
            Kind.NOTE, acknowledgement.conflicts(), views, texts -> Merge.summarize(texts, home))
        .forEach(events);
    List<Remark> lostRoots =
        namesOf(withheld.stream().filter(change -> roots.contains(change.path())));
    Remark.toEvents(Kind.NOTE, lostRoots, views, ResultOffer::describeLoss).forEach(events);
    Remark.toEvents(Kind.NOTE, namesOf(movedOut.stream()), views, ResultOffer::describeMove)
        .forEach(events);
    Remark.toEvents(Kind.NOTE, namesOf(doubtful.stream()), views, ResultOffer::describeDoubt)
        .forEach(events);
    List<Remark> open = namesOf(held.stream().filter(change -> openFiles.contains(change.path())));
    Remark.toEvents(Kind.HELD, open, views, ResultOffer::describeHeld).forEach(events);
    if (!strays.isEmpty()) {
      events.accept(
          CopyEvent.of(
              Kind.NOTE,
              "%s stayed on %s, outside the copied directories; use 'mosq results ID --to DIR'"
                  .formatted(enumerate(strays), home)));
    }
  }

  private static List<Remark> namesOf(Stream<Change> changes) {
    return changes
        .map(Change::path)
        .sorted()
        .map(path -> new Remark(path, FileNames.displayName(path)))
        .toList();
  }

  private static List<String> describeMove(List<String> names) {
    return List.of(
        "the job moved %s out of the copied directories, so yours was kept"
            .formatted(enumerate(names)));
  }

  private static List<String> describeDoubt(List<String> names) {
    return List.of(
        "a job went without a path, so the deletion of %s did not return"
            .formatted(enumerate(names)));
  }

  private static List<String> describeHeld(List<String> names) {
    return List.of(
        "a running task is writing %s, which will return when it is closed"
            .formatted(enumerate(names)));
  }

  private static List<String> describeLoss(List<String> names) {
    return List.of(
        "the job deleted or replaced %s; yours was kept, because only changes inside it return"
            .formatted(enumerate(names)));
  }

  private static String enumerate(List<String> names) {
    return String.join(", ", names.subList(0, Math.min(names.size(), NAMES_MAX)))
        + (names.size() > NAMES_MAX ? " and " + (names.size() - NAMES_MAX) + " more" : "");
  }

  private void reportProblems(Acknowledgement acknowledgement, List<Remark> unread) {
    List<Remark> problems =
        Stream.concat(acknowledgement.problems().stream(), unread.stream()).toList();
    Remark.toEvents(Kind.PROBLEM, problems, views, ResultOffer::firstProblem).forEach(events);
  }

  private static List<String> firstProblem(List<String> texts) {
    return List.of(
        texts.getFirst() + (texts.size() == 1 ? "" : " (and " + (texts.size() - 1) + " more)"));
  }

  private void settle(Acknowledgement acknowledgement, Map<String, ContentSender.Content> contents)
      throws IOException {
    for (Change change : offered) {
      Long originStamp = acknowledgement.stamps().get(change.path());
      Entry sent = change.incoming();
      if (originStamp != null) {
        ContentSender.Content content =
            contents.getOrDefault(
                sent.path(), new ContentSender.Content(sent.size(), sent.content()));
        boolean isOpen =
            openFiles.contains(sent.path())
                && (change.base().is(Entry.Type.ABSENT) || change.has(Change.Flag.CONTINUES));
        base.put(
            sent.withContent(content.size(), content.sha256()),
            originStamp,
            isOpen ? Base.STILL_OPEN : sent.stamp());
      }
    }
    // The two sides no longer agree on these paths, so the next upload must send them again.
    withheld.forEach(change -> base.remove(change.path()));
    if (!acknowledgement.stamps().isEmpty() || !withheld.isEmpty()) {
      // A result that a power cut took from the copy would later look deleted.
      tree.flush(acknowledgement.stamps().keySet().stream().filter(base::has).toList());
      base.save();
    }
  }
}
