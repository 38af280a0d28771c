package dev.mosey.tools.mon;

import java.util.ArrayList;
import java.util.List;

/** How the rows of a screen are given out. */
final class ScreenLayout {
  private ScreenLayout() {}

  /**
   * Where to begin a list that may be longer than its room, so that the chosen row is in the
   * middle, or as near to it as the ends allow.
   */
  static int first(int rows, int chosen, int room) {
    return Math.clamp(chosen - room / 2, 0, Math.max(0, rows - room));
  }

  /**
   * Shares rows out: each list gets what it wants, or a fair part of what is left.
   *
   * @param wanted how many rows each would like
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
