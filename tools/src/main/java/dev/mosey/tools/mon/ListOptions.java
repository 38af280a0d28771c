package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Page;
import java.util.ArrayList;
import java.util.List;

/**
 * How lists are shown, wherever the user goes.
 *
 * @param panels what the bars of the nodes are of: one list of nodes for each, one below the other
 * @param away whether nodes that do not answer are shown
 * @param nodes the order of nodes
 * @param processes the order of processes
 * @param reversed whether orders are upside down
 */
record ListOptions(
    List<BarMetric> panels, boolean away, SortOrder nodes, SortOrder processes, boolean reversed) {
  private static final int PANELS_MOST = 3;

  /** What a further panel shows, unless another does already. */
  private static final List<BarMetric> FURTHER =
      List.of(BarMetric.BOTH, BarMetric.MEMORY, BarMetric.SLOTS, BarMetric.SPEED);

  ListOptions {
    panels = List.copyOf(panels);
  }

  /** One panel, everything shown, in the order in which the node gives it. */
  static ListOptions first(BarMetric display) {
    return new ListOptions(List.of(display), true, SortOrder.GIVEN, SortOrder.GIVEN, false);
  }

  /** The order of a page's list. */
  SortOrder order(Page page) {
    return page == Page.NODES ? nodes : SortOrder.of(page).isEmpty() ? SortOrder.GIVEN : processes;
  }

  /** With the next order of a page's list. */
  ListOptions nextOrder(Page page) {
    return page == Page.NODES
        ? new ListOptions(panels, away, nodes.next(page), processes, false)
        : new ListOptions(panels, away, nodes, processes.next(page), false);
  }

  /** With orders the other way round. */
  ListOptions turned() {
    return new ListOptions(panels, away, nodes, processes, !reversed);
  }

  /** With the nodes that do not answer, or without them. */
  ListOptions withAway(boolean shown) {
    return new ListOptions(panels, shown, nodes, processes, reversed);
  }

  /** With other bars in the last panel. */
  ListOptions with(BarMetric other) {
    List<BarMetric> changed = new ArrayList<>(panels);
    changed.set(changed.size() - 1, other);
    return new ListOptions(changed, away, nodes, processes, reversed);
  }

  /** With one panel more; null when there are as many as there may be. */
  ListOptions split() {
    if (panels.size() == PANELS_MOST) {
      return null;
    }
    List<BarMetric> more = new ArrayList<>(panels);
    FURTHER.stream().filter(display -> !panels.contains(display)).findFirst().ifPresent(more::add);
    return new ListOptions(more, away, nodes, processes, reversed);
  }

  /** Without the last panel, unless it is the only one. */
  ListOptions closed() {
    return panels.size() == 1
        ? this
        : new ListOptions(panels.subList(0, panels.size() - 1), away, nodes, processes, reversed);
  }
}
