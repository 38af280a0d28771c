package dev.mosey.tools.mon;

import java.util.List;

/**
 * The metric that the node bars show. The keys are the same as in MOSIX; pressing a key again
 * cycles through its group.
 */
enum BarMetric {
  ALL("load, memory and slots"),
  LOAD("load"),
  FROZEN("load of frozen processes"),
  BOTH("load + frozen"),
  MEMORY("memory in use"),
  SWAP("swap in use"),
  SLOTS("utilisation: slots in use"),
  USABLE("utilisability: usable time, not stalled on memory"),
  SPEED("speed");

  private static final List<List<BarMetric>> GROUPS =
      List.of(
          List.of(ALL),
          List.of(BOTH, LOAD, FROZEN),
          List.of(MEMORY, SWAP),
          List.of(SLOTS, USABLE),
          List.of(SPEED));
  private static final String GROUP_KEYS = "almus";

  private final String title;

  BarMetric(String title) {
    this.title = title;
  }

  String title() {
    return title;
  }

  /** Returns the metric that a key switches to, or null if the key selects no metric. */
  BarMetric nextForKey(String key) {
    int group = key.length() == 1 ? GROUP_KEYS.indexOf(key) : -1;
    if (group < 0) {
      return null;
    }
    List<BarMetric> metrics = GROUPS.get(group);
    return metrics.get((metrics.indexOf(this) + 1) % metrics.size());
  }
}
