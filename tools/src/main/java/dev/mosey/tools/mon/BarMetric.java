package dev.mosey.tools.mon;

import java.util.List;

/** What the bars of the nodes are of. MOSIX's letters; the same letter again cycles a group. */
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
  private static final String LETTERS = "almus";

  private final String title;

  BarMetric(String title) {
    this.title = title;
  }

  /** What it shows. */
  String title() {
    return title;
  }

  /** What a letter changes this to; null when it is no letter of a display. */
  BarMetric on(String letter) {
    int group = letter.length() == 1 ? LETTERS.indexOf(letter) : -1;
    if (group < 0) {
      return null;
    }
    List<BarMetric> displays = GROUPS.get(group);
    return displays.get((displays.indexOf(this) + 1) % displays.size());
  }
}
