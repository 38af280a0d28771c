package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Page;
import java.util.ArrayList;
import java.util.List;

/**
 * Display options for lists, which are kept when the user changes pages.
 *
 * @param panels the metric of each node panel, from top to bottom
 * @param away whether unreachable nodes are shown
 * @param nodes the sort order of nodes
 * @param processes the sort order of tasks
 * @param reversed whether the sort order is reversed
 */
record ListOptions(
    List<BarMetric> panels, boolean away, SortOrder nodes, SortOrder processes, boolean reversed) {
  private static final int PANELS_MOST = 3;

  /** A new panel shows the first of these metrics that is not shown yet. */
  private static final List<BarMetric> FURTHER =
      List.of(BarMetric.BOTH, BarMetric.MEMORY, BarMetric.SLOTS, BarMetric.SPEED);

  ListOptions {
    panels = List.copyOf(panels);
  }

  /** Returns the defaults: one panel, all nodes, and the API's order. */
  static ListOptions first(BarMetric display) {
    return new ListOptions(List.of(display), true, SortOrder.GIVEN, SortOrder.GIVEN, false);
  }

  SortOrder order(Page page) {
    return page == Page.NODES ? nodes : SortOrder.of(page).isEmpty() ? SortOrder.GIVEN : processes;
  }

  /** Returns a copy with the page's next sort order. */
  ListOptions nextOrder(Page page) {
    return page == Page.NODES
        ? new ListOptions(panels, away, nodes.next(page), processes, false)
        : new ListOptions(panels, away, nodes, processes.next(page), false);
  }

  ListOptions turned() {
    return new ListOptions(panels, away, nodes, processes, !reversed);
  }

  ListOptions withAway(boolean shown) {
    return new ListOptions(panels, shown, nodes, processes, reversed);
  }

  /** Returns a copy in which the last panel shows the given metric. */
  ListOptions with(BarMetric other) {
    List<BarMetric> changed = new ArrayList<>(panels);
    changed.set(changed.size() - 1, other);
    return new ListOptions(changed, away, nodes, processes, reversed);
  }

  /** Returns a copy with one more panel, or null if the maximum has been reached. */
  ListOptions split() {
    if (panels.size() == PANELS_MOST) {
      return null;
    }
    List<BarMetric> more = new ArrayList<>(panels);
    FURTHER.stream().filter(display -> !panels.contains(display)).findFirst().ifPresent(more::add);
    return new ListOptions(more, away, nodes, processes, reversed);
  }

  /** Returns a copy without the last panel, unless that is the only one. */
  ListOptions closed() {
    return panels.size() == 1
        ? this
        : new ListOptions(panels.subList(0, panels.size() - 1), away, nodes, processes, reversed);
  }
}
