package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Page;
import java.util.ArrayList;
import java.util.List;

/**
 * Display options for lists, which are kept when the user changes pages.
 *
 * @param panels the metric of each node panel, from top to bottom
 * @param showsUnreachable whether unreachable nodes are shown
 * @param nodeOrder the sort order of nodes
 * @param taskOrder the sort order of tasks
 * @param isReversed whether the sort order is reversed
 */
record ListOptions(
    List<BarMetric> panels,
    boolean showsUnreachable,
    SortOrder nodeOrder,
    SortOrder taskOrder,
    boolean isReversed) {
  private static final int PANELS_MAX = 3;

  /** A new panel shows the first of these metrics that is not shown yet. */
  private static final List<BarMetric> NEW_PANEL_METRICS =
      List.of(BarMetric.BOTH, BarMetric.MEMORY, BarMetric.SLOTS, BarMetric.SPEED);

  ListOptions {
    panels = List.copyOf(panels);
  }

  /** Returns the defaults: one panel, all nodes, and the API's order. */
  static ListOptions initial(BarMetric metric) {
    return new ListOptions(
        List.of(metric),
        /* showsUnreachable= */ true,
        SortOrder.DEFAULT,
        SortOrder.DEFAULT,
        /* isReversed= */ false);
  }

  SortOrder order(Page page) {
    return page == Page.NODES
        ? nodeOrder
        : SortOrder.availableFor(page).isEmpty() ? SortOrder.DEFAULT : taskOrder;
  }

  /** Returns a copy with the page's next sort order. */
  ListOptions withNextOrder(Page page) {
    return page == Page.NODES
        ? new ListOptions(
            panels, showsUnreachable, nodeOrder.next(page), taskOrder, /* isReversed= */ false)
        : new ListOptions(
            panels, showsUnreachable, nodeOrder, taskOrder.next(page), /* isReversed= */ false);
  }

  ListOptions toggleReversed() {
    return new ListOptions(panels, showsUnreachable, nodeOrder, taskOrder, !isReversed);
  }

  ListOptions withUnreachableNodes(boolean isShown) {
    return new ListOptions(panels, isShown, nodeOrder, taskOrder, isReversed);
  }

  /** Returns a copy in which the last panel shows the given metric. */
  ListOptions withMetric(BarMetric metric) {
    List<BarMetric> newPanels = new ArrayList<>(panels);
    newPanels.set(newPanels.size() - 1, metric);
    return new ListOptions(newPanels, showsUnreachable, nodeOrder, taskOrder, isReversed);
  }

  /** Returns a copy with one more panel, or null if the maximum has been reached. */
  ListOptions withNewPanel() {
    if (panels.size() == PANELS_MAX) {
      return null;
    }
    List<BarMetric> newPanels = new ArrayList<>(panels);
    NEW_PANEL_METRICS.stream()
        .filter(metric -> !panels.contains(metric))
        .findFirst()
        .ifPresent(newPanels::add);
    return new ListOptions(newPanels, showsUnreachable, nodeOrder, taskOrder, isReversed);
  }

  /** Returns a copy without the last panel, unless that is the only one. */
  ListOptions withoutLastPanel() {
    return panels.size() == 1
        ? this
        : new ListOptions(
            panels.subList(0, panels.size() - 1),
            showsUnreachable,
            nodeOrder,
            taskOrder,
            isReversed);
  }
}
