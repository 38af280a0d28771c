package dev.mosey.node.software.store;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Recovers a system's library directories from the output of {@code ldconfig -p}. */
final class LoaderCache {
  /** The groups are a library's name with its ABI, and its directory. */
  private static final Pattern ENTRY =
      Pattern.compile("(?m)^\t(.*) => (/.*?)(?:/glibc-hwcaps/[^/\\n]+)?/[^/\\n]+$");

  private LoaderCache() {}

  /** Returns the directories in an order in which the same copy of each library comes first. */
  static List<String> directories(String listing) {
    Map<String, String> winnerByLibrary = new HashMap<>();
    Map<String, Set<String>> predecessors = new LinkedHashMap<>();
    for (MatchResult entry : ENTRY.matcher(listing).results().toList()) {
      predecessors
          .computeIfAbsent(entry.group(2), _ -> new LinkedHashSet<>())
          .add(winnerByLibrary.computeIfAbsent(entry.group(1), _ -> entry.group(2)));
    }
    List<String> ordered = new ArrayList<>();
    List.copyOf(predecessors.keySet()).forEach(directory -> add(directory, predecessors, ordered));
    return ordered;
  }

  private static void add(
      String directory, Map<String, Set<String>> predecessors, List<String> ordered) {
    Set<String> earlier = predecessors.remove(directory);
    if (earlier != null) {
      earlier.forEach(other -> add(other, predecessors, ordered));
      ordered.add(directory);
    }
  }
}
