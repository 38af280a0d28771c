package dev.mosey.node.store;

import dev.mosey.protocol.id.NodeName;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The persistent identity of a data directory.
 *
 * @param name the node's name
 * @param storeId 16 random hex digits, chosen when the directory was created and preserved by a
 *     restore
 * @param session increases with every start of a node with this name. It never repeats, even after
 *     a restore or with an empty directory, because {@link NodeStore#open} raises it to the current
 *     time
 * @param place the directory's location when its node last joined a cluster (see {@link
 *     DataDirectory#isElsewhere}); empty if written by an older version
 * @param restoredAt the time of a restore from a backup, until {@link DataDirectory#clearRestored}
 *     is called. While it is set, the job records must be opened with a higher epoch that is at
 *     least {@code restoredAt} in Unix seconds, so that two restores of one backup never share an
 *     epoch
 */
public record DataDirectoryIdentity(
    NodeName name,
    String storeId,
    long session,
    Optional<String> place,
    Optional<Instant> restoredAt) {

  /** True if the directory was restored and the job records still need a new epoch. */
  public boolean restored() {
    return restoredAt.isPresent();
  }

  DataDirectoryIdentity withSession(long next) {
    return new DataDirectoryIdentity(name, storeId, next, place, restoredAt);
  }

  DataDirectoryIdentity withPlace(String here) {
    return new DataDirectoryIdentity(name, storeId, session, Optional.of(here), restoredAt);
  }

  DataDirectoryIdentity restoredAt(Instant now) {
    return new DataDirectoryIdentity(name, storeId, session, place, Optional.of(now));
  }

  DataDirectoryIdentity withoutRestored() {
    return new DataDirectoryIdentity(name, storeId, session, place, Optional.empty());
  }

  String toText() {
    return "name=%s\nstore=%s\nsession=%d\n%s%s"
        .formatted(
            name,
            storeId,
            session,
            place.map(where -> "place=" + where + "\n").orElse(""),
            restoredAt.map(at -> "restored=" + at.getEpochSecond() + "\n").orElse(""));
  }

  static DataDirectoryIdentity parse(String text, String file) {
    Map<String, String> fields = new HashMap<>();
    text.lines()
        .forEach(
            line -> {
              int equals = line.indexOf('=');
              if (equals > 0) {
                fields.put(line.substring(0, equals), line.substring(equals + 1));
              }
            });
    try {
      String storeId = fields.getOrDefault("store", "");
      if (!storeId.matches("[0-9a-f]{16}")) {
        throw new IllegalArgumentException("missing or invalid store ID");
      }
      return new DataDirectoryIdentity(
          NodeName.of(fields.get("name")),
          storeId,
          Long.parseLong(fields.get("session")),
          Optional.ofNullable(fields.get("place")),
          Optional.ofNullable(fields.get("restored"))
              .map(seconds -> Instant.ofEpochSecond(Long.parseLong(seconds))));
    } catch (RuntimeException e) {
      throw StoreException.corrupt(file, "invalid identity file: " + e.getMessage(), e);
    }
  }
}
