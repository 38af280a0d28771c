package dev.mosey.policy.tune;

import dev.mosey.protocol.load.TuneSet;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Combines the tunes of two nodes, which may have been changed while the nodes were apart. For each
 * tune, the later change wins.
 */
public final class TuneMerge {
  private TuneMerge() {}

  /** Returns the same result for either order of the arguments. */
  public static TuneSet merge(TuneSet first, TuneSet second) {
    if (first.equals(second)) {
      return first;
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
        .forEach(
            (name, millis) -> {
              if (millis > changedAt.getOrDefault(name, 0L)) {
                changedAt.put(name, millis);
                values.compute(name, (_, _) -> older.values().get(name));
              }
            });

    // A higher version makes older releases adopt the combination.
    TuneSet combined =
        new TuneSet(newer.version() + 1, /* by= */ null, /* user= */ null, values, changedAt);
    if (!values.equals(newer.values())
        && !newer.changedAt().isEmpty()
        && new Tunes(combined).isConsistent()) {
      return combined;
    }
    // The newer version also prevails if it comes from an older release, which records no times.
    changedAt.replaceAll(
        (name, millis) ->
            Objects.equals(values.get(name), newer.values().get(name)) ? millis : millis + 1);
    return new TuneSet(newer.version(), newer.by(), newer.user(), newer.values(), changedAt);
  }
}
