package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Frame;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Renders a cluster snapshot and a view state into a {@link Screen}, without side effects. */
final class ScreenRenderer {
  /** The title, the legend and the footer. */
  private static final int HEADER_FOOTER_ROWS = 3;

  /** The lists below the nodes are omitted if fewer rows are available. */
  private static final int SUMMARY_HEIGHT_MIN = 3;

  /** The minimum useful height of a node panel. */
  private static final int PANEL_HEIGHT_MIN = 5;

  /** A message has at most this many lines after its first. */
  private static final int MESSAGE_WRAPS_MAX = 3;

  private static final List<String> HELP =
      List.of(
          "1 n  nodes   2 p  processes   3 w  pending   4 v  migrations   5  finished",
          "Tab  next list    Enter  open the selected node or process    Esc  back",
          "Up Down PageUp PageDown Home End  (or k j)  select a row or scroll",
          "/  filter rows by text                   g  go to a row by name",
          "o  sort by load, CPU, memory ...         O  reverse the sort order",
          "",
          "a  show load, memory and slots together",
          "l  show load + frozen processes; press again for load, then for frozen",
          "m  show memory in use; press again for swap",
          "u  show slots in use; press again for usable time (not stalled on memory)",
          "s  show CPU speed (1.00 = the standard core)",
          "z  add a panel of bars (l m u s a change the last panel)    e  close it",
          "d  hide or show unreachable nodes",
          "",
          "On a process:  M  migrate   F  freeze   C  continue   X  cancel   L  log",
          "On a node:     E  expel its processes   B  block new work   N  unblock",
          "Each action asks for confirmation; press y to proceed.",
          "",
          "RUN  running processes/slots   AGE  time since last report   TIME  CPU time",
          "h  this help   Ctrl-L  redraw   Ctrl-Z  suspend mon   q  quit");

  private final ClusterSnapshot cluster;
  private final ViewState view;
  private final String pollError;
  private final Instant now;
  private final int width;
  private final int bodyHeight;
  private final boolean isOneShot;
  private final List<JsonValue> items;

  private ScreenRenderer(
      ClusterSnapshot cluster,
      ViewState view,
      String pollError,
      Instant now,
      int width,
      int bodyHeight,
      boolean isOneShot) {
    this.cluster = cluster;
    this.view = view;
    this.pollError = pollError;
    this.now = now;
    this.width = width;
    this.bodyHeight = bodyHeight;
    this.isOneShot = isOneShot;
    this.items = view.items(cluster);
  }

  /**
   * Renders the full screen, with one line for each row of the terminal.
   *
   * @param pollError the reason why the data is stale, or null
   */
  static Screen render(
      ClusterSnapshot cluster,
      ViewState view,
      String pollError,
      Instant now,
      int width,
      int height) {
    int bodyHeight = bodyHeight(height);
    ScreenRenderer renderer =
        new ScreenRenderer(
            cluster, view, pollError, now, width, bodyHeight, /* isOneShot= */ false);
    List<Screen.Line> lines = new ArrayList<>(renderer.renderHeader());
    List<Screen.Line> footer = renderer.renderFooter();
    List<Screen.Line> body = renderer.renderBody();
    // A multi-line message covers the end of the list until the next key press.
    int visibleRows = Math.max(0, bodyHeight + 1 - footer.size());
    lines.addAll(body.subList(0, Math.min(visibleRows, body.size())));
    while (lines.size() < height - footer.size()) {
      lines.add(new Screen.Line(List.of()));
    }
    lines.addAll(footer);
    return new Screen(lines.subList(Math.max(0, lines.size() - height), lines.size()));
  }

  /**
   * Renders the output of {@code --once}: all nodes, without the footer or trailing blank lines.
   */
  static Screen renderOnce(
      ClusterSnapshot cluster, ViewState view, Instant now, int width, int height) {
    int fullHeight = Math.max(height, cluster.nodes().size() + HEADER_FOOTER_ROWS + 1);
    ScreenRenderer renderer =
        new ScreenRenderer(
            cluster,
            view,
            /* pollError= */ null,
            now,
            width,
            bodyHeight(fullHeight),
            /* isOneShot= */ true);
    List<Screen.Line> lines = new ArrayList<>(renderer.renderHeader());
    lines.addAll(renderer.renderBody());
    while (lines.getLast().spans().isEmpty()) {
      lines.removeLast();
    }
    return new Screen(lines);
  }

  /** Returns the number of lines between the header and the footer. */
  static int bodyHeight(int height) {
    return Math.max(0, height - HEADER_FOOTER_ROWS);
  }

  /** Returns the number of node panels that fit on the screen. */
  static int maxPanels(int height) {
    return Math.max(1, bodyHeight(height) / PANEL_HEIGHT_MIN);
  }

  /** Returns the number of lines of a text page, or 0 for a list. */
  static int textLineCount(ClusterSnapshot cluster, ViewState view) {
    return switch (view.currentFrame().page()) {
      case HELP -> HELP.size();
      case STDOUT, STDERR -> view.currentFrame().logLines().size();
      case TASK ->
          new DetailRenderer(cluster, Instant.EPOCH, 1)
              .renderTask(view.currentFrame().subject())
              .size();
      case NODES, TASKS, QUEUE, MIGRATIONS, FINISHED, NODE -> 0;
    };
  }

  private List<Screen.Line> renderHeader() {
    StringBuilder title = new StringBuilder(" Mosey  ");
    title
        .append(cluster.upNodeCount())
        .append(" of ")
        .append(cluster.nodes().size())
        .append(" nodes up  ");
    for (String state : List.of("running", "moving", "frozen")) {
      long count = cluster.countInState(state);
      if (count > 0 || state.equals("running")) {
        title.append(count).append(' ').append(state).append("  ");
      }
    }
    title.append(cluster.pendingTaskCount()).append(" waiting");
    String sourceText =
        cluster.fetchedAt() == null
            ? "connecting "
            : cluster.node() + " " + Units.formatDuration(snapshotAgeSeconds()) + " ago ";
    Screen.Line titleLine =
        new Screen.LineBuilder(width)
            .put(title.toString())
            .putRightAligned(
                title.length() + 2 + sourceText.length() <= width ? sourceText : "", Style.PLAIN)
            .buildFullWidth(Style.TITLE);
    String viewSummary = describeView();
    int legendWidth = viewSummary.isEmpty() ? width : Math.max(0, width - viewSummary.length() - 2);
    Screen.LineBuilder legendLine = new Screen.LineBuilder(legendWidth).put(" ");
    if (pollError != null) {
      legendLine.put(pollError, Style.BAD);
    } else if (!cluster.notes().isEmpty()) {
      legendLine.put(String.join("; ", cluster.notes()), Style.WARN);
    } else {
      legendLine.put(legend());
    }
    return List.of(
        titleLine,
        new Screen.LineBuilder(width)
            .add(legendLine)
            .putRightAligned(viewSummary, Style.BOLD)
            .build());
  }

  /**
   * Describes the scroll position, filter and sort order. Empty if the whole page is shown in its
   * default order.
   */
  private String describeView() {
    Frame frame = view.currentFrame();
    if (frame.page().isText()) {
      int lineCount = textLineCount(cluster, view);
      int firstLine = Math.min(frame.index(), lineCount - bodyHeight);
      return lineCount <= bodyHeight
          ? ""
          : "lines %d-%d of %d ".formatted(firstLine + 1, firstLine + bodyHeight, lineCount);
    }
    StringBuilder text = new StringBuilder();
    if (!frame.filter().isEmpty()) {
      int totalCount = view.unfilteredItems(cluster).size();
      text.append(
          "/%s: %d of %d ".formatted(Table.printable(frame.filter()), items.size(), totalCount));
    }
    SortOrder order = view.options().order(frame.page());
    boolean isReversed =
        view.options().isReversed() && !SortOrder.availableFor(frame.page()).isEmpty();
    if (order != SortOrder.DEFAULT || isReversed) {
      text.append(order == SortOrder.DEFAULT ? "" : "by " + order.title());
      text.append(isReversed ? " reversed " : " ");
    }
    return text.toString();
  }

  private double snapshotAgeSeconds() {
    return Math.max(0, Units.secondsSince(cluster.fetchedAt().toString(), now));
  }

  private String legend() {
    return switch (view.currentFrame().page()) {
      case NODES -> panel(0).legend();
      case TASKS -> "all processes";
      case QUEUE ->
          cluster.pendingReason() == null
              ? "pending jobs"
              : Table.printable(cluster.pendingReason());
      case FINISHED -> "finished jobs, newest first";
      case MIGRATIONS -> "migrations, newest first";
      case NODE, TASK -> view.currentFrame().subject();
      case STDOUT -> "stdout of " + view.currentFrame().subject();
      case STDERR -> "stderr of " + view.currentFrame().subject();
      case HELP -> "keys";
    };
  }

  private List<Screen.Line> renderFooter() {
    if (view.prompt() != null) {
      return wrapMessage(view.prompt().line());
    }
    if (view.message() != null) {
      return wrapMessage(view.message());
    }
    String keys =
        switch (view.currentFrame().page()) {
          case NODES -> "Enter open  l m u s bars  / filter  E expel  B block  Tab next";
          case TASKS, NODE -> "Enter open  L log  X cancel  M migrate  F freeze  C continue";
          case TASK -> "L log  X cancel  M migrate  F freeze  C continue  Esc back";
          case QUEUE -> "Enter open  X cancel  Tab next list";
          case FINISHED -> "Enter open  L log  Tab next list";
          case MIGRATIONS -> "Enter open  Tab next list";
          case STDOUT -> "L stderr  End follow  X cancel  Esc back";
          case STDERR -> "L stdout  End follow  X cancel  Esc back";
          case HELP -> "Esc back";
        };
    return List.of(new Screen.LineBuilder(width).put(" " + keys + "  h help  q quit").build());
  }

  /** Wraps a message at word boundaries. */
  private List<Screen.Line> wrapMessage(String text) {
    List<Screen.Line> lines = new ArrayList<>();
    StringBuilder line = new StringBuilder();
    for (String word : Table.printable(text).split(" ")) {
      if (!line.isEmpty()
          && line.length() + word.length() + 2 > width
          && lines.size() < MESSAGE_WRAPS_MAX) {
        lines.add(new Screen.LineBuilder(width).put(" " + line, Style.BOLD).build());
        line.setLength(0);
      }
      line.append(line.isEmpty() ? "" : " ").append(word);
    }
    lines.add(new Screen.LineBuilder(width).put(" " + line, Style.BOLD).build());
    return lines;
  }

  private List<Screen.Line> renderBody() {
    Frame frame = view.currentFrame();
    List<String> rows = view.rowIds(items);
    int selectedIndex = rows.isEmpty() ? -1 : frame.selectedIndex(rows);
    ListRenderer listRenderer = new ListRenderer(now, width);
    DetailRenderer detailRenderer = new DetailRenderer(cluster, now, width);
    return switch (frame.page()) {
      case NODES -> renderNodePage(isOneShot ? -1 : selectedIndex);
      case TASKS -> listRenderer.renderTasks(items, selectedIndex, bodyHeight);
      case QUEUE -> listRenderer.renderPendingJobs(items, selectedIndex, bodyHeight);
      case MIGRATIONS -> listRenderer.renderMigrations(items, selectedIndex, bodyHeight);
      case FINISHED -> listRenderer.renderFinishedJobs(items, selectedIndex, bodyHeight);
      case NODE -> detailRenderer.renderNode(frame.subject(), items, selectedIndex, bodyHeight);
      case TASK -> scrollTo(frame.index(), detailRenderer.renderTask(frame.subject()));
      case STDOUT, STDERR ->
          scrollTo(
              frame.index(),
              frame.logLines().stream()
                  .map(line -> new Screen.LineBuilder(width).put(line).build())
                  .toList());
      case HELP ->
          scrollTo(
              frame.index(),
              HELP.stream()
                  .map(line -> new Screen.LineBuilder(width).put("  " + line).build())
                  .toList());
    };
  }

  /** Returns the text from the given line on, without scrolling past the last screenful. */
  private List<Screen.Line> scrollTo(int line, List<Screen.Line> lines) {
    return lines.subList(Math.clamp(line, 0, Math.max(0, lines.size() - bodyHeight)), lines.size());
  }

  private NodeRows panel(int index) {
    return new NodeRows(cluster, view.options().panels().get(index), now, width);
  }

  private List<Screen.Line> renderNodePage(int selectedIndex) {
    List<Screen.Line> lines = new ArrayList<>();
    int panelCount =
        Math.min(view.options().panels().size(), Math.max(1, bodyHeight / PANEL_HEIGHT_MIN));
    List<Integer> requestedRows = new ArrayList<>();
    for (int i = 0; i < panelCount; i++) {
      requestedRows.add(items.size() + (i == 0 ? 1 : 3));
    }
    List<Integer> allocations = ScreenLayout.allocateRows(bodyHeight, requestedRows);
    for (int i = 0; i < panelCount; i++) {
      NodeRows nodeRows = panel(i);
      int listHeight = allocations.get(i) - 1;
      if (i > 0) {
        lines.add(new Screen.Line(List.of()));
        lines.add(new Screen.LineBuilder(width).put(" " + nodeRows.legend()).build());
        listHeight -= 2;
      }
      lines.add(nodeRows.renderHeader());
      lines.addAll(nodeRows.renderRows(items, selectedIndex, listHeight));
    }
    int remainingRows = bodyHeight - lines.size();
    if (remainingRows >= SUMMARY_HEIGHT_MIN) {
      addSummaryLists(lines, remainingRows);
    }
    return lines;
  }

  private void addSummaryLists(List<Screen.Line> lines, int height) {
    List<List<JsonValue>> lists = List.of(cluster.tasks(), cluster.jobs(), cluster.migrations());
    // Each list also needs a blank line and a header. Empty lists get no rows.
    List<Integer> allocations =
        ScreenLayout.allocateRows(
            height, lists.stream().map(list -> list.isEmpty() ? 0 : list.size() + 2).toList());
    ListRenderer listRenderer = new ListRenderer(now, width);
    for (int i = 0; i < lists.size(); i++) {
      int listHeight = allocations.get(i) - 1;
      if (listHeight >= 2) {
        lines.add(new Screen.Line(List.of()));
        lines.addAll(
            switch (i) {
              case 0 -> listRenderer.renderTasks(lists.get(i), -1, listHeight);
              case 1 -> listRenderer.renderPendingJobs(lists.get(i), -1, listHeight);
              default -> listRenderer.renderMigrations(lists.get(i), -1, listHeight);
            });
      }
    }
  }
}
