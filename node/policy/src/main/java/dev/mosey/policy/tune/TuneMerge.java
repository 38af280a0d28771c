package dev.mosey.policy.tune;

import dev.mosey.protocol.load.TuneSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Combines the tunes of two nodes, which may have been changed while the nodes were apart. For each
 * tune, the later change wins. Tunes that then contradict each other take their values from the
 * side that changed one of them last.
 */
public final class TuneMerge {
  private TuneMerge() {}

  /**
   * The outcome of a merge.
   *
   * @param overridden the tunes whose latest change was dropped because of a contradiction
   */
  public record Result(TuneSet tunes, Set<String> overridden) {}

  /** Returns the same result for either order of the arguments. */
  public static Result merge(TuneSet first, TuneSet second) {
    if (first.equals(second)) {
      return new Result(first, Set.of());
    }
    boolean isFirstNewer =
        first.beats(second)
            || (!second.beats(first) && first.toString().compareTo(second.toString()) > 0);
    TuneSet newer = isFirstNewer ? first : second;
    TuneSet older = isFirstNewer ? second : first;
    Map<String, String> values = new TreeMap<>(newer.values());
    Map<String, Long> changedAt = new TreeMap<>(newer.changedAt());
    older
        .changedAt()
        .forEach((name, millis) -> {
          if (millis > changedAt.getOrDefault(name, 0L)) {
            changedAt.put(name, millis);
            values.compute(name, (_, _) -> older.values().get(name));
          }
        });

    Set<String> overridden = new TreeSet<>();
    if (newer.changedAt().isEmpty()) {
      // Releases before 0.4 record no times, so their higher version wins whole.
      adopt(newer, Set.copyOf(changedAt.keySet()), values, changedAt);
    } else {
      Set<String> conflict = conflictIn(values);
      TuneSet winner = lastChange(older, conflict) > lastChange(newer, conflict) ? older : newer;
      while (overridden.addAll(adopt(winner, conflict, values, changedAt))) {
        conflict = conflictIn(values);
      }
    }
    // A higher version makes older releases adopt the combination.
    return new Result(
        values.equals(newer.values())
            ? new TuneSet(newer.version(), newer.by(), newer.user(), values, changedAt)
            : new TuneSet(newer.version() + 1, /* by= */ null, /* user= */ null, values, changedAt),
        overridden);
  }

  private static Set<String> conflictIn(Map<String, String> values) {
    return new Tunes(new TuneSet(0, /* by= */ null, values)).findConflict();
  }

  private static long lastChange(TuneSet side, Set<String> names) {
    return names.stream()
        .mapToLong(name -> side.changedAt().getOrDefault(name, 0L))
        .max()
        .orElse(0);
  }

  /** Takes tunes from one side as new changes, and returns those whose value differed. */
  private static Set<String> adopt(
      TuneSet side, Set<String> names, Map<String, String> values, Map<String, Long> changedAt) {
    Set<String> changed = new TreeSet<>(names);
    changed.removeIf(name -> Objects.equals(values.get(name), side.values().get(name)));
    for (String name : changed) {
      values.compute(name, (_, _) -> side.values().get(name));
      changedAt.merge(name, 1L, Long::sum);
    }
    return changed;
  }
}
