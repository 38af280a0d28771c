package dev.mosey.protocol.load;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import java.util.TreeMap;

/**
 * A version of the cluster-wide tunes. The higher version wins a conflict, and the higher node name
 * breaks a tie.
 *
 * @param version increases with every change
 * @param by the node at which the change was made; null for the defaults
 * @param user the user who made the change; null if unknown
 * @param values the tunes that differ from their defaults, by name
 * @param changedAt when each tune was last set or reset, in epoch milliseconds; lets nodes combine
 *     changes that were made apart. Older versions omit it
 */
public record TuneSet(
    long version,
    NodeName by,
    String user,
    Map<String, String> values,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, Long> changedAt) {
  /** The initial version, in which every tune has its default. */
  public static final TuneSet DEFAULTS = new TuneSet(0, /* by= */ null, Map.of());

  /** Creates a version whose author is unknown. */
  public TuneSet(long version, NodeName by, Map<String, String> values) {
    this(version, by, /* user= */ null, values);
  }

  /** Creates a version without the times of its changes. */
  public TuneSet(long version, NodeName by, String user, Map<String, String> values) {
    this(version, by, user, values, Map.of());
  }

  /** Makes a sorted, immutable copy of the values. */
  public TuneSet {
    values = java.util.Collections.unmodifiableMap(new TreeMap<>(values));
    changedAt =
        changedAt == null
            ? Map.of()
            : java.util.Collections.unmodifiableMap(new TreeMap<>(changedAt));
  }

  /** True if this version supersedes {@code other}. */
  public boolean beats(TuneSet other) {
    if (version != other.version) {
      return version > other.version;
    }
    return by != null && (other.by == null || by.compareTo(other.by) > 0);
  }
}
