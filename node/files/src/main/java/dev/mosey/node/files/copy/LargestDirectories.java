package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.text.Sizes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/** Names the entries of the copied directories that are most worth leaving out. */
final class LargestDirectories {
  static final String HINT = "leave directories out with --no-copy DIR, or with MOSEY_NO_COPY";

  private static final int NAMES_MAX = 3;

  private LargestDirectories() {}

  static String bySize(List<Entry> entries, List<String> roots) {
    return describe(entries, Set.copyOf(roots), Entry::diskBytes, Sizes::describe);
  }

  static String byCount(List<Entry> entries, List<String> roots) {
    return describe(entries, Set.copyOf(roots), _ -> 1, count -> "%,d".formatted(count));
  }

  private static String describe(
      List<Entry> entries,
      Set<String> roots,
      ToLongFunction<Entry> weight,
      LongFunction<String> format) {
    Map<String, Long> totals = new HashMap<>();
    for (Entry entry : entries) {
      String path = entry.path();
      while (!path.isEmpty() && !roots.contains(Tree.parentOf(path))) {
        path = Tree.parentOf(path);
      }
      totals.merge(path.isEmpty() ? entry.path() : path, weight.applyAsLong(entry), Long::sum);
    }
    return totals.entrySet().stream()
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .limit(NAMES_MAX)
        .map(total ->
            FileNames.displayName(total.getKey()) + " (" + format.apply(total.getValue()) + ")")
        .collect(Collectors.joining(", "));
  }
}
