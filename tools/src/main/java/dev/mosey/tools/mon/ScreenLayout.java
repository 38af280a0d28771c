package dev.mosey.tools.mon;

import java.util.ArrayList;
import java.util.List;

/** Allocates screen rows to lists and computes their scroll positions. */
final class ScreenLayout {
  private ScreenLayout() {}

  /**
   * Returns the first visible row of a list, so that the selected row is as close to the middle as
   * possible.
   */
  static int first(int rows, int chosen, int room) {
    return Math.clamp(chosen - room / 2, 0, Math.max(0, rows - room));
  }

  /**
   * Divides rows with max-min fairness: each list gets its request or an equal share of the
   * remainder.
   *
   * @param wanted the number of rows that each list requests
   */
  static List<Integer> share(int room, List<Integer> wanted) {
    List<Integer> given = new ArrayList<>(wanted);
    int left = Math.max(0, room);
    boolean[] settled = new boolean[wanted.size()];
    int open = wanted.size();
    boolean changed = true;
    while (changed && open > 0) {
      changed = false;
      int fair = left / open;
      for (int i = 0; i < wanted.size(); i++) {
        if (!settled[i] && wanted.get(i) <= fair) {
          settled[i] = true;
          left -= wanted.get(i);
          open--;
          changed = true;
        }
      }
    }
    for (int i = 0; i < wanted.size(); i++) {
      if (!settled[i]) {
        int part = left / open;
        given.set(i, part);
        left -= part;
        open--;
      }
    }
    return given;
  }
}
