package dev.mosey.node.store;

import dev.mosey.protocol.id.NodeName;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Who a data directory is.
 *
 * @param name the node's name
 * @param storeId 16 hex digits, drawn when the directory was created; a restored copy keeps them
 * @param session grows with every start of a node of this name; never repeats, also not after a
 *     restore or with an empty directory: {@link NodeStore#open} keeps it above the clock
 * @param place where the directory was when its node was a member last, see {@link
 *     DataDirectory#isElsewhere}; empty in one that an older version has written
 * @param restoredAt when this directory was brought back from a backup, until {@link
 *     DataDirectory#clearRestored} is called. While it is set, the books must be opened with an
 *     epoch above their own and not below {@code restoredAt} in epoch seconds: two restores of one
 *     backup then never share an epoch
 */
public record DataDirectoryIdentity(
    NodeName name,
    String storeId,
    long session,
    Optional<String> place,
    Optional<Instant> restoredAt) {

  /** Whether the books still have to be given a new epoch. */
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
