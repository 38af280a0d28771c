package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Receives the origin's changes into a copy, so that a crash at any point loses nothing. */
final class Intake {
  private final Session session;
  private final Tree tree;
  private final Base base;
  private final Views views;
  private final Staging staging;
  private final Path intent;
  private final Map<String, Entry> listed = new LinkedHashMap<>();
  private final Set<String> unlisted = new HashSet<>();

  /** The listed entries that may differ from the base. */
  private final List<Change> listedChanges = new ArrayList<>();

  /** The units of which the job's version must make way for the user's. */
  private final List<Unit> displaced = new ArrayList<>();

  private final List<Remark> conflicts = new ArrayList<>();

  /** Finishes an interrupted merge, whose missing files would otherwise look deleted. */
  Intake(Session session, Tree tree, Base base, Views views) throws IOException {
    this.session = session;
    this.tree = tree;
    this.base = base;
    this.views = views;
    intent = session.directory().resolve("intent");
    if (Files.exists(intent)) {
      try (DataInputStream changes = Wire.buffered(Files.newInputStream(intent))) {
        commit(Wire.readList(changes, Change::read), newStaging());
      }
    }
    staging = newStaging();
  }

  private Staging newStaging() throws IOException {
    return new Staging(session.directory().resolve("incoming"));
  }

  /** Reads the entries of an {@link OriginScan}, and compares them while the origin scans. */
  Map<String, Entry> readEntries() throws IOException {
    unlisted.addAll(base.paths());
    while (session.in().readBoolean()) {
      Entry entry = Entry.read(session.in());
      listed.put(entry.path(), entry);
      unlisted.remove(entry.path());
      if (!entry.hasStamp(base.atOrigin(entry.path()).stamp())) {
        listedChanges.add(new Change(base.inCopy(entry.path()), entry));
      }
    }
    return listed;
  }

  /** Returns the paths of the base that the origin has not listed. */
  Set<String> unlisted() {
    return unlisted;
  }

  /** Returns the changes for the entries that are still listed, and for the deleted paths. */
  List<Change> changesWith(Collection<String> deleted) {
    return Stream.concat(
            listedChanges.stream().filter(change -> listed.containsKey(change.path())),
            deleted.stream().map(path -> new Change(base.inCopy(path), Entry.absent(path))))
        .toList();
  }

  long missingBytes(List<Change> changes) {
    return staging.missingBytes(changes);
  }

  /** Returns the sentences about conflicts. */
  List<String> conflicts() {
    return Remark.texts(conflicts);
  }

  /**
   * Receives and merges the changes, and returns them with their checksums.
   *
   * @param hasResults false if no job has changed the copy since the last return
   */
  List<Change> receive(List<Change> changes, boolean hasResults) throws IOException {
    Wire.writeSuccess(session.out());
    List<Change> received =
        staging.receive(
            changes, session.in(), session.out(), _ -> {}, all -> hasResults ? review(all) : all);
    if (received.isEmpty()) {
      return received;
    }
    staging.flush();
    for (Unit unit : displaced) {
      moveAside(unit);
    }
    if (hasResults) {
      received = received.stream().map(this::markIfRewritten).toList();
    }
    Tree.store(intent, received, (all, file) -> Wire.writeList(file, all, Change::write));
    commit(received, staging);
    return received;
  }

  /** Asks for the user's whole version of each unit that a job has changed too. */
  private List<Change> review(List<Change> received) throws IOException {
    Map<Unit, List<Change>> changed = Unit.group(received);
    changed.values().removeIf(changes -> changes.stream().noneMatch(Change::changesContent));
    if (changed.isEmpty()) {
      return received;
    }
    Map<String, Change> byPath = new LinkedHashMap<>();
    received.forEach(change -> byPath.put(change.path(), change));
    for (String path : Unit.candidatesIn(base, changed.keySet())) {
      Entry agreed = base.inCopy(path);
      List<Change> known = byPath.containsKey(path) ? null : changed.get(Unit.of(agreed));
      if (known != null && listed.containsKey(path)) {
        known.add(new Change(agreed, agreed));
      }
    }
    for (Map.Entry<Unit, List<Change>> unit : changed.entrySet()) {
      if (isChangedByJob(unit.getKey(), unit.getValue())) {
        displaced.add(unit.getKey());
        for (Change change : unit.getValue()) {
          Change sent = byPath.remove(change.path());
          if (!change.isDeletion()) {
            Entry entry = sent == null ? listed.get(change.path()) : sent.incoming();
            byPath.put(change.path(), Change.creating(Objects.requireNonNull(entry)));
          }
        }
      }
    }
    return List.copyOf(byPath.values());
  }

  private boolean isChangedByJob(Unit unit, List<Change> known) throws IOException {
    Map<String, Entry> found = unit.list(tree, unit.path());
    boolean hasSeveralFiles =
        Stream.concat(known.stream().map(Change::path), found.keySet().stream())
            .anyMatch(path -> !path.equals(unit.path()));
    return hasSeveralFiles
        && Unit.changedMembers(tree, found, known).stream()
            .anyMatch(path -> !path.equals(unit.index()));
  }

  /** Forgets the unit first, because a crash would otherwise leave it looking deleted. */
  private void moveAside(Unit unit) throws IOException {
    base.paths().stream()
        .filter(path -> Unit.of(base.inCopy(path)).equals(unit))
        .forEach(base::remove);
    base.save();
    Set<String> members = unit.list(tree, unit.path()).keySet();
    for (int number = 1; !members.isEmpty(); number++) {
      String name = Merge.otherName(unit.path(), session.home(), number);
      if (!listed.containsKey(name) && unit.list(tree, name).isEmpty()) {
        for (String member : unit.isRepository() ? Set.of(unit.path()) : members) {
          Files.move(tree.fileOf(member), tree.fileOf(unit.relocate(member, name)));
        }
        conflicts.add(Merge.conflict(unit.path(), FileNames.displayName(unit.path()), name));
        return;
      }
    }
  }

  /** Must precede the merge, in which deleting one name of a file changes the others' stamps. */
  private Change markIfRewritten(Change change) {
    if (change.base().is(Entry.Type.DIRECTORY) && change.isDeletion()) {
      boolean isOutermost = listed.containsKey(Tree.parentOf(change.path()));
      return change.with(Change.Flag.DISPLACES_RESULTS, isOutermost);
    }
    try {
      return change.with(
          Change.Flag.REWRITTEN,
          !change.base().is(Entry.Type.ABSENT)
              && tree.describe(change.path()).isRewriteOf(change.base()));
    } catch (IOException parentReplaced) {
      return change;
    }
  }

  /** The earlier jobs get the conflicts as notes. */
  private void commit(List<Change> changes, Staging staged) throws IOException {
    String home = session.home();
    Merge merge =
        new Merge(
            tree, staged, Merge.Receiver.COPY, home, UnaryOperator.identity(), Merge.Backup.NONE);
    merge.apply(changes);
    for (Change change : changes) {
      if (!merge.failures().containsKey(change.path())) {
        // A job's rewrite stays a result, unless the user's version has taken its place.
        boolean staysResult = change.isRewritten() && !change.changesContent();
        base.put(
            change.incoming(),
            change.incoming().stamp(),
            staysResult ? change.base().stamp() : merge.stampOf(change.path()));
      }
    }
    base.save();
    Files.delete(intent);
    Tree.sync(session.directory());
    staged.clear();
    if (!merge.failures().isEmpty()) {
      throw new CopyException(
          home + " cannot store " + merge.failures().values().iterator().next(),
          "leave the file out with --no-copy");
    }
    conflicts.addAll(merge.conflicts());
    if (!conflicts.isEmpty()) {
      Remark.toEvents(
              CopyEvent.Kind.NOTE, conflicts, views.byName(), all -> Merge.summarize(all, home))
          .forEach(session.events());
    }
  }
}
