package dev.mosey.policy.software;

import dev.mosey.policy.text.Sizes;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decides whether a snapshot fits into a node's store, and which copies the node deletes. */
public final class StorePolicy {
  private static final long UNUSED_LIFETIME_MILLIS = Duration.ofDays(30).toMillis();

  /** Gives the user time to retry a failed job with the same versions. */
  private static final long SUPERSEDED_LIFETIME_MILLIS = Duration.ofDays(1).toMillis();

  private static final int COPIES_PER_HOME = 3;
  private static final int NAMED_DIRECTORIES = 4;

  /** A stored copy. It is pinned while an unfinished job needs it. */
  public record Copy(String snapshot, String home, long usedMillis, boolean isPinned) {}

  private StorePolicy() {}

  /** Returns the copies that may make room for another, least recently used first. */
  public static List<Copy> evictable(Collection<Copy> copies) {
    return copies.stream()
        .filter(copy -> !copy.isPinned())
        .sorted(Comparator.comparingLong(Copy::usedMillis))
        .toList();
  }

  /** Returns the copies to delete although there is room. */
  public static List<Copy> expired(Collection<Copy> copies, long nowMillis) {
    return evictable(copies).stream()
        .filter(copy -> {
          long newerCount =
              copies.stream()
                  .filter(other ->
                      other.home().equals(copy.home()) && other.usedMillis() > copy.usedMillis())
                  .count();
          return newerCount >= COPIES_PER_HOME
              || nowMillis - copy.usedMillis()
                  > (newerCount == 0 ? UNUSED_LIFETIME_MILLIS : SUPERSEDED_LIFETIME_MILLIS);
        })
        .toList();
  }

  /** Returns why the bytes do not fit, or null if they do. */
  public static @Nullable String shortage(long neededBytes, long quotaLeftBytes, long spareBytes) {
    long availableBytes = Math.max(0, Math.min(quotaLeftBytes, spareBytes));
    return neededBytes <= availableBytes
        ? null
        : "it needs "
            + Sizes.format(neededBytes)
            + ", but "
            + (quotaLeftBytes <= spareBytes ? "mosd.system.quota" : "the disk or its user quota")
            + " leaves only "
            + Sizes.format(availableBytes);
  }

  /** Returns the directory under which a file counts in {@link #nameLargest}. */
  public static String groupOf(String file) {
    int end = 0;
    for (int depth = file.startsWith("/usr/") || file.startsWith("/var/") ? 3 : 2;
        depth > 0 && file.indexOf('/', end + 1) > 0;
        depth--) {
      end = file.indexOf('/', end + 1);
    }
    return file.substring(0, end);
  }

  /** Names the largest directories with their sizes. */
  public static String nameLargest(Map<String, Long> bytesByDirectory) {
    return bytesByDirectory.entrySet().stream()
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .limit(NAMED_DIRECTORIES)
        .map(entry -> entry.getKey() + " (" + Sizes.format(entry.getValue()) + ")")
        .collect(Collectors.joining(", "));
  }
}
