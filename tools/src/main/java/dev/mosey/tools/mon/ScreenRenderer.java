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
  private static final int FRAME = 3;

  /** The lists below the nodes are omitted if fewer rows are available. */
  private static final int BELOW_LEAST = 3;

  /** The minimum useful height of a node panel. */
  private static final int PANEL_LEAST = 5;

  /** A message has at most this many lines after its first. */
  private static final int SAID_MOST = 3;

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
          "On a process:  M  migrate   F  freeze (suspend)   C  continue (resume)",
          "On a node:     E  expel its processes   B  block new work   N  unblock",
          "Each action asks for confirmation; press y to proceed.",
          "",
          "RUN  running processes/slots    AGE  time since the node's last report",
          "h  this help   Ctrl-L  redraw   Ctrl-Z  suspend mon   q  quit");

  private final ClusterSnapshot cluster;
  private final ViewState view;
  private final String problem;
  private final Instant now;
  private final int width;
  private final int room;
  private final boolean once;
  private final List<JsonValue> items;

  private ScreenRenderer(
      ClusterSnapshot cluster,
      ViewState view,
      String problem,
      Instant now,
      int width,
      int room,
      boolean once) {
    this.cluster = cluster;
    this.view = view;
    this.problem = problem;
    this.now = now;
    this.width = width;
    this.room = room;
    this.once = once;
    this.items = view.items(cluster);
  }

  /**
   * Renders the full screen, with one line for each row of the terminal.
   *
   * @param problem the reason why the data is stale, or null
   */
  static Screen screen(
      ClusterSnapshot cluster, ViewState view, String problem, Instant now, int width, int height) {
    int room = room(height);
    ScreenRenderer drawing = new ScreenRenderer(cluster, view, problem, now, width, room, false);
    List<Screen.Line> lines = new ArrayList<>(drawing.head());
    List<Screen.Line> bottom = drawing.bottom();
    List<Screen.Line> body = drawing.body();
    // A multi-line message covers the end of the list until the next key press.
    int left = Math.max(0, room + 1 - bottom.size());
    lines.addAll(body.subList(0, Math.min(left, body.size())));
    while (lines.size() < height - bottom.size()) {
      lines.add(new Screen.Line(List.of()));
    }
    lines.addAll(bottom);
    return new Screen(lines.subList(Math.max(0, lines.size() - height), lines.size()));
  }

  /**
   * Renders the output of {@code --once}: all nodes, without the footer or trailing blank lines.
   */
  static Screen once(ClusterSnapshot cluster, ViewState view, Instant now, int width, int height) {
    int high = Math.max(height, cluster.nodes().size() + FRAME + 1);
    ScreenRenderer drawing = new ScreenRenderer(cluster, view, null, now, width, room(high), true);
    List<Screen.Line> lines = new ArrayList<>(drawing.head());
    lines.addAll(drawing.body());
    while (lines.getLast().spans().isEmpty()) {
      lines.removeLast();
    }
    return new Screen(lines);
  }

  /** Returns the number of lines between the header and the footer. */
  static int room(int height) {
    return Math.max(0, height - FRAME);
  }

  /** Returns the number of node panels that fit on the screen. */
  static int panels(int height) {
    return Math.max(1, room(height) / PANEL_LEAST);
  }

  /** Returns the number of lines of a text page, or 0 for a list. */
  static int length(ClusterSnapshot cluster, ViewState view) {
    return switch (view.top().page()) {
      case HELP -> HELP.size();
      case PROCESS -> new Details(cluster, Instant.EPOCH, 1).process(view.top().subject()).size();
      case NODES, PROCESSES, QUEUE, MOVES, ENDED, NODE -> 0;
    };
  }

  private List<Screen.Line> head() {
    StringBuilder title = new StringBuilder(" Mosey  ");
    title.append(cluster.up()).append(" of ").append(cluster.nodes().size()).append(" nodes up  ");
    for (String state : List.of("running", "moving", "frozen")) {
      long count = cluster.count(state);
      if (count > 0 || state.equals("running")) {
        title.append(count).append(' ').append(state).append("  ");
      }
    }
    title.append(cluster.waiting()).append(" waiting");
    String asked =
        cluster.at() == null
            ? "connecting "
            : cluster.node() + " " + Units.elapsed(age()) + " ago ";
    Screen.Line first =
        new Screen.Writer(width).put(title.toString()).right(asked, Style.PLAIN).all(Style.HEAD);
    String about = about();
    int room = about.isEmpty() ? width : Math.max(0, width - about.length() - 2);
    Screen.Writer second = new Screen.Writer(room).put(" ");
    if (problem != null) {
      second.put(problem, Style.BAD);
    } else if (!cluster.notes().isEmpty()) {
      second.put(String.join("; ", cluster.notes()), Style.WARN);
    } else {
      second.put(legend());
    }
    return List.of(first, new Screen.Writer(width).add(second).right(about, Style.BOLD).done());
  }

  /**
   * Describes the scroll position, filter and sort order. Empty if the whole page is shown in its
   * default order.
   */
  private String about() {
    Frame top = view.top();
    if (top.page().isText()) {
      int lines = length(cluster, view);
      int seen = Math.min(lines - top.index(), room);
      return lines <= room
          ? ""
          : "lines %d-%d of %d ".formatted(top.index() + 1, top.index() + seen, lines);
    }
    StringBuilder text = new StringBuilder();
    if (!top.filter().isEmpty()) {
      int of = view.all(cluster).size();
      text.append("/%s: %d of %d ".formatted(Table.printable(top.filter()), items.size(), of));
    }
    SortOrder order = view.look().order(top.page());
    boolean turned = view.look().reversed() && !SortOrder.of(top.page()).isEmpty();
    if (order != SortOrder.GIVEN || turned) {
      text.append(order == SortOrder.GIVEN ? "" : "by " + order.title());
      text.append(turned ? " reversed " : " ");
    }
    return text.toString();
  }

  private double age() {
    return Math.max(0, Units.since(cluster.at().toString(), now));
  }

  private String legend() {
    return switch (view.top().page()) {
      case NODES -> panel(0).legend();
      case PROCESSES -> "all processes";
      case QUEUE -> cluster.why() == null ? "pending jobs" : Table.printable(cluster.why());
      case ENDED -> "finished jobs, newest first";
      case MOVES -> "migrations, newest first";
      case NODE, PROCESS -> view.top().subject();
      case HELP -> "keys";
    };
  }

  private List<Screen.Line> bottom() {
    if (view.prompt() != null) {
      return said(view.prompt().line());
    }
    if (view.message() != null) {
      return said(view.message());
    }
    String keys =
        switch (view.top().page()) {
          case NODES -> "Enter open  l m u s bars  / filter  E expel  B block  Tab next";
          case PROCESSES, NODE -> "Enter open  M migrate  F freeze  C continue  / filter  o sort";
          case PROCESS -> "M migrate  F freeze  C continue  Esc back";
          case QUEUE, MOVES, ENDED -> "Enter open  Tab next list";
          case HELP -> "Esc back";
        };
    return List.of(new Screen.Writer(width).put(" " + keys + "  h help  q quit").done());
  }

  /** Wraps a message at word boundaries. */
  private List<Screen.Line> said(String text) {
    List<Screen.Line> lines = new ArrayList<>();
    StringBuilder line = new StringBuilder();
    for (String word : Table.printable(text).split(" ")) {
      if (!line.isEmpty()
          && line.length() + word.length() + 2 > width
          && lines.size() < SAID_MOST) {
        lines.add(new Screen.Writer(width).put(" " + line, Style.BOLD).done());
        line.setLength(0);
      }
      line.append(line.isEmpty() ? "" : " ").append(word);
    }
    lines.add(new Screen.Writer(width).put(" " + line, Style.BOLD).done());
    return lines;
  }

  private List<Screen.Line> body() {
    Frame top = view.top();
    List<String> rows = view.rows(items);
    int chosen = rows.isEmpty() ? -1 : top.at(rows);
    Lists lists = new Lists(now, width);
    Details details = new Details(cluster, now, width);
    return switch (top.page()) {
      case NODES -> nodes(once ? -1 : chosen);
      case PROCESSES -> lists.processes(items, chosen, room);
      case QUEUE -> lists.jobs(items, chosen, room);
      case MOVES -> lists.moves(items, chosen, room);
      case ENDED -> lists.ended(items, chosen, room);
      case NODE -> details.node(top.subject(), items, chosen, room);
      case PROCESS -> from(top.index(), details.process(top.subject()));
      case HELP ->
          from(
              top.index(),
              HELP.stream().map(line -> new Screen.Writer(width).put("  " + line).done()).toList());
    };
  }

  /** Returns the text from the given line on, without scrolling past the last screenful. */
  private List<Screen.Line> from(int line, List<Screen.Line> lines) {
    return lines.subList(Math.clamp(line, 0, Math.max(0, lines.size() - room)), lines.size());
  }

  private NodeRows panel(int number) {
    return new NodeRows(cluster, view.look().panels().get(number), now, width);
  }

  private List<Screen.Line> nodes(int chosen) {
    List<Screen.Line> lines = new ArrayList<>();
    int panels = Math.min(view.look().panels().size(), Math.max(1, room / PANEL_LEAST));
    List<Integer> wanted = new ArrayList<>();
    for (int i = 0; i < panels; i++) {
      wanted.add(items.size() + (i == 0 ? 1 : 3));
    }
    List<Integer> shares = ScreenLayout.share(room, wanted);
    for (int i = 0; i < panels; i++) {
      NodeRows nodes = panel(i);
      int rest = shares.get(i) - 1;
      if (i > 0) {
        lines.add(new Screen.Line(List.of()));
        lines.add(new Screen.Writer(width).put(" " + nodes.legend()).done());
        rest -= 2;
      }
      lines.add(nodes.head());
      lines.addAll(nodes.rows(items, chosen, rest));
    }
    int below = room - lines.size();
    if (below >= BELOW_LEAST) {
      below(lines, below);
    }
    return lines;
  }

  private void below(List<Screen.Line> lines, int room) {
    List<List<JsonValue>> lists = List.of(cluster.processes(), cluster.jobs(), cluster.moves());
    // Each list also needs a blank line and a header. Empty lists get no rows.
    List<Integer> shares =
        ScreenLayout.share(
            room, lists.stream().map(list -> list.isEmpty() ? 0 : list.size() + 2).toList());
    Lists drawn = new Lists(now, width);
    for (int i = 0; i < lists.size(); i++) {
      int rest = shares.get(i) - 1;
      if (rest >= 2) {
        lines.add(new Screen.Line(List.of()));
        lines.addAll(
            switch (i) {
              case 0 -> drawn.processes(lists.get(i), -1, rest);
              case 1 -> drawn.jobs(lists.get(i), -1, rest);
              default -> drawn.moves(lists.get(i), -1, rest);
            });
      }
    }
  }
}
