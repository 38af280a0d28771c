package dev.mosey.policy.membership;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.NodeRecord;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The durable table that all nodes share, with a row for each node and for each tune. Nodes merge
 * it whenever they meet, and the later change of each row wins. A change is always stamped later
 * than the row that it replaces, whatever the clocks show.
 *
 * @param rows the nodes by name, including forgotten ones
 */
public record ClusterRecord(Map<NodeName, NodeRecord> rows, TuneSet tunes) {
  /** The record of a node that has met nobody. */
  public static final ClusterRecord EMPTY = new ClusterRecord(Map.of(), TuneSet.DEFAULTS);

  /** A home reports at most this many users. */
  public static final int ACTIVE_USERS_MAX = 32;

  /** The content breaks ties, so that the order of merges does not matter. */
  private static final Comparator<NodeRecord> AGE =
      Comparator.comparingLong(NodeRecord::changedAt)
          .thenComparing(row -> row.withTimes(0, 0).toString());

  /** Makes a sorted, immutable copy of the rows. */
  public ClusterRecord {
    rows = Collections.unmodifiableMap(new TreeMap<>(rows));
  }

  /** Returns a node's row, unless the node is unknown or forgotten. */
  public Optional<NodeRecord> node(NodeName name) {
    return Optional.ofNullable(rows.get(name)).filter(row -> !row.forgotten());
  }

  /** Returns the nodes that have not been forgotten, except for the given one. */
  public Map<NodeName, NodeRecord> peersOf(NodeName self) {
    Map<NodeName, NodeRecord> peers = new TreeMap<>(rows);
    peers.values().removeIf(row -> row.forgotten() || row.name().equals(self));
    return peers;
  }

  /**
   * True if a home last reported no unfinished job of the user, or of anyone if that is null.
   * Listings use this to tell an idle machine that is off from a home whose jobs are missing.
   */
  public boolean wasIdle(NodeName home, @Nullable String user) {
    return node(home)
        .map(NodeRecord::activeUsers)
        .filter(users ->
            user == null
                ? users.isEmpty()
                : !users.contains(user) && users.size() < ACTIVE_USERS_MAX)
        .isPresent();
  }

  /** Merges rows from another node. */
  public ClusterRecord merge(Collection<NodeRecord> received) {
    Map<NodeName, NodeRecord> merged = new TreeMap<>(rows);
    received.forEach(row -> merged.merge(row.name(), row, ClusterRecord::later));
    return new ClusterRecord(merged, tunes);
  }

  private static NodeRecord later(NodeRecord first, NodeRecord second) {
    NodeRecord later = AGE.compare(first, second) >= 0 ? first : second;
    return later.withTimes(later.changedAt(), Math.max(first.forgottenAt(), second.forgottenAt()));
  }

  /** Returns a copy with other tunes. */
  public ClusterRecord withTunes(TuneSet newTunes) {
    return new ClusterRecord(rows, newTunes);
  }

  /**
   * Records what is known first-hand about a running node, if its row says otherwise. This also
   * brings back a forgotten node. The times of {@code content} are ignored.
   */
  public ClusterRecord withNode(NodeRecord content, long nowMillis) {
    boolean isRecorded =
        node(content.name())
            .filter(
                row -> row.changedAt() > 0 && row.withTimes(0, 0).equals(content.withTimes(0, 0)))
            .isPresent();
    return isRecorded
        ? this
        : merge(List.of(content.withTimes(stamp(content.name(), nowMillis), 0)));
  }

  /** Adds a row, unless the record has one for that name. */
  public ClusterRecord withNodeIfAbsent(NodeRecord row) {
    return rows.containsKey(row.name()) ? this : merge(List.of(row));
  }

  /** Marks a node as forgotten. Its row stays, so that no older copy can bring the node back. */
  public ClusterRecord forget(NodeName name, long nowMillis) {
    return merge(
        node(name).map(row -> row.withTimes(row.changedAt(), stamp(name, nowMillis))).stream()
            .toList());
  }

  private long stamp(NodeName name, long nowMillis) {
    NodeRecord row = rows.get(name);
    return row == null
        ? nowMillis
        : Math.max(nowMillis, Math.max(row.changedAt(), row.forgottenAt()) + 1);
  }

  /**
   * Returns when each node was forgotten that an earlier record still listed. A node that has
   * returned since is left out, but not one that another has replaced.
   */
  public Map<NodeName, Long> forgottenSince(ClusterRecord earlier) {
    Map<NodeName, Long> forgotten = new TreeMap<>();
    for (NodeRecord row : rows.values()) {
      earlier
          .node(row.name())
          .filter(before -> row.forgottenAt() > before.changedAt())
          .filter(before -> row.forgotten() || !Objects.equals(row.storeId(), before.storeId()))
          .ifPresent(_ -> forgotten.put(row.name(), row.forgottenAt()));
    }
    return forgotten;
  }

  /** Returns a fingerprint of each row, with which a peer finds the rows that differ. */
  public List<Long> fingerprints() {
    return rows.values().stream().map(ClusterRecord::fingerprint).toList();
  }

  /** Returns the rows that a peer with these fingerprints does not have. */
  public List<NodeRecord> rowsBeyond(Collection<Long> fingerprints) {
    Set<Long> known = new HashSet<>(fingerprints);
    return rows.values().stream().filter(row -> !known.contains(fingerprint(row))).toList();
  }

  private static long fingerprint(NodeRecord row) {
    return UUID.nameUUIDFromBytes(row.toString().getBytes(StandardCharsets.UTF_8))
        .getMostSignificantBits();
  }
}
