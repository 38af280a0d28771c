package dev.mosey.node.store.disk;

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
 *     a restore or with an empty directory, because {@code NodeStore.open} raises it to the current
 *     time
 * @param location the directory's location when its node last joined a cluster (see {@link
 *     DataDirectory#isRelocated}); empty if written by an older version
 * @param restoredAt the time of a restore from a backup, until {@link DataDirectory#clearRestored}
 *     is called. While it is set, the job records must be opened with a higher epoch that is at
 *     least {@code restoredAt} in Unix seconds, so that two restores of one backup never share an
 *     epoch
 */
public record DataDirectoryIdentity(
    NodeName name,
    String storeId,
    long session,
    Optional<String> location,
    Optional<Instant> restoredAt) {

  /** True if the directory was restored and the job records still need a new epoch. */
  public boolean isRestored() {
    return restoredAt.isPresent();
  }

  DataDirectoryIdentity withSession(long newSession) {
    return new DataDirectoryIdentity(name, storeId, newSession, location, restoredAt);
  }

  DataDirectoryIdentity withLocation(String newLocation) {
    return new DataDirectoryIdentity(name, storeId, session, Optional.of(newLocation), restoredAt);
  }

  public DataDirectoryIdentity withRestoredAt(Instant now) {
    return new DataDirectoryIdentity(name, storeId, session, location, Optional.of(now));
  }

  DataDirectoryIdentity withoutRestored() {
    return new DataDirectoryIdentity(name, storeId, session, location, Optional.empty());
  }

  public String toText() {
    return "name=%s\nstore=%s\nsession=%d\n%s%s"
        .formatted(
            name,
            storeId,
            session,
            location.map(value -> "place=" + value + "\n").orElse(""),
            restoredAt.map(time -> "restored=" + time.getEpochSecond() + "\n").orElse(""));
  }

  public static DataDirectoryIdentity parse(String text, String file) {
    Map<String, String> fields = new HashMap<>();
    text.lines()
        .forEach(line -> {
          int separatorIndex = line.indexOf('=');
          if (separatorIndex > 0) {
            fields.put(line.substring(0, separatorIndex), line.substring(separatorIndex + 1));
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
