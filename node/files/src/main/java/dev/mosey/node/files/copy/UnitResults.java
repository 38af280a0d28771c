package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Decides on the origin where the results in each {@link Unit} go: under its own name if the user
 * has not changed it, and otherwise, complete, under a name with the conflict's suffix.
 */
final class UnitResults {
  private final Tree tree;
  private final String home;
  private final List<Change> context;
  private final Map<String, String> destinations = new HashMap<>();
  private final List<Remark> conflicts = new ArrayList<>();
  private final List<String> discarded = new ArrayList<>();

  /** Takes the unchanged members that the home has listed. */
  UnitResults(Tree tree, String home, List<Change> context) {
    this.tree = tree;
    this.home = home;
    this.context = context;
  }

  String destinationOf(String path) {
    return destinations.getOrDefault(path, path);
  }

  List<Remark> conflicts() {
    return conflicts;
  }

  /** Returns the deletions that need not be applied. */
  List<String> discarded() {
    return discarded;
  }

  /** Returns the changes to apply in place of the received ones. */
  List<Change> place(List<Change> received) throws IOException {
    Map<String, Change> placed = new LinkedHashMap<>();
    received.forEach(change -> placed.put(change.path(), change));
    List<Change> all = Stream.concat(received.stream(), context.stream()).toList();
    for (Map.Entry<Unit, List<Change>> unit : Unit.group(all).entrySet()) {
      if (unit.getValue().stream().anyMatch(Change::changesContent)) {
        place(unit.getKey(), unit.getValue(), placed);
      }
    }
    return List.copyOf(placed.values());
  }

  private void place(Unit unit, List<Change> known, Map<String, Change> placed) throws IOException {
    for (int number = 0; ; number++) {
      String name = number == 0 ? unit.path() : Merge.otherName(unit.path(), home, number);
      Map<String, Entry> found = unit.list(tree, name);
      if (number == 0 && !unit.isRepository() && isOnlyMainFile(unit, known, found)) {
        return;
      }
      if (found.isEmpty() || Unit.changedMembers(tree, found, known).isEmpty()) {
        known.forEach(
            change -> destinations.put(change.path(), unit.relocate(change.path(), name)));
        if (found.isEmpty()) {
          createWhole(known, placed);
        }
        if (number > 0) {
          report(unit, name, known);
        }
        return;
      }
      if (known.stream()
          .filter(Change::changesContent)
          .map(Change::path)
          .allMatch(unit.index()::equals)) {
        destinations.put(unit.index(), Merge.otherName(unit.index(), home, 1));
        return;
      }
    }
  }

  private static boolean isOnlyMainFile(Unit unit, List<Change> known, Map<String, Entry> found) {
    return Stream.concat(known.stream().map(Change::path), found.keySet().stream())
        .allMatch(unit.path()::equals);
  }

  private void createWhole(List<Change> known, Map<String, Change> placed) {
    for (Change change : known) {
      if (change.isDeletion()) {
        placed.remove(change.path());
        discarded.add(change.path());
      } else {
        placed.put(change.path(), Change.creating(change.incoming()));
      }
    }
  }

  private void report(Unit unit, String name, List<Change> known) {
    conflicts.add(
        known.stream().allMatch(Change::isDeletion)
            ? new Remark(
                unit.path(), Merge.KEPT_FOR_USER.formatted(FileNames.displayName(unit.path())))
            : Merge.conflict(unit.path(), FileNames.displayName(unit.path()), name));
  }
}
