package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;

/**
 * The immutable state of the monitor's user interface.
 *
 * @param frames the navigation stack, with the current page last
 * @param look the display options for lists
 * @param prompt the active prompt, or null
 * @param message the status message, or null
 */
record ViewState(List<Frame> frames, ListOptions look, Prompt prompt, String message) {
  ViewState {
    frames = List.copyOf(frames);
  }

  enum Page {
    NODES,
    PROCESSES,
    QUEUE,
    MOVES,
    ENDED,
    NODE,
    PROCESS,
    HELP;

    /** Returns the page that Tab switches to. */
    Page next() {
      return switch (this) {
        case NODES -> PROCESSES;
        case PROCESSES -> QUEUE;
        case QUEUE -> MOVES;
        case MOVES -> ENDED;
        case ENDED, NODE, PROCESS, HELP -> NODES;
      };
    }

    /** True for a page of scrollable text, as opposed to a list with a selected row. */
    boolean isText() {
      return this == PROCESS || this == HELP;
    }
  }

  /**
   * An entry of the navigation stack.
   *
   * @param subject the node or task of a detail page; null for a list
   * @param selected the id of the selected row; null if none has been selected yet
   * @param index the last position of the selected row, used if that row disappears; on a text
   *     page, the first visible line
   * @param filter the text that rows must contain; empty to show all
   */
  record Frame(Page page, String subject, String selected, int index, String filter) {
    Frame(Page page, String subject, String selected, int index) {
      this(page, subject, selected, index, "");
    }

    /** Opens a page at its first row. */
    static Frame of(Page page) {
      return new Frame(page, null, null, 0);
    }

    /** Returns the current index of the selected row, or 0 for an empty list. */
    int at(List<String> rows) {
      int found = selected == null ? -1 : rows.indexOf(selected);
      return found >= 0 ? found : Math.clamp(index, 0, Math.max(0, rows.size() - 1));
    }

    /** Returns a copy with the given row selected. The index is clamped to the list. */
    Frame choose(List<String> rows, int wanted) {
      if (rows.isEmpty()) {
        return new Frame(page, subject, null, 0, filter);
      }
      int index = Math.clamp(wanted, 0, rows.size() - 1);
      return new Frame(page, subject, rows.get(index), index, filter);
    }

    /** Returns a copy of a text page that is scrolled to the given line. */
    Frame from(int line) {
      return new Frame(page, subject, null, line, filter);
    }

    Frame filtered(String text) {
      return new Frame(page, subject, selected, index, text);
    }
  }

  /**
   * An operation on a node or a task.
   *
   * @param verb the operation's display name; for a node also its name in the API
   * @param subject the node name or task id
   * @param target the migration target, {@code freeze} or {@code continue}; null for a node
   */
  record Action(String verb, String subject, String target) {
    String question() {
      String action =
          switch (verb) {
            case "migrate" ->
                "migrate "
                    + subject
                    + " to "
                    + (target.equals("out") ? "the best other node" : target);
            case "continue" -> "resume " + subject;
            case "expel" -> "migrate all processes off " + subject;
            case "noblock" -> "unblock " + subject;
            default -> verb + " " + subject;
          };
      return action + "? [y/n]";
    }
  }

  static ViewState first(BarMetric display) {
    return new ViewState(List.of(Frame.of(Page.NODES)), ListOptions.first(display), null, null);
  }

  Frame top() {
    return frames.getLast();
  }

  /** Returns the metric of the last panel. */
  BarMetric display() {
    return look.panels().getLast();
  }

  /** Opens a page on top of the current one. */
  ViewState into(Frame frame) {
    List<Frame> more = new ArrayList<>(frames);
    more.add(frame);
    return new ViewState(more, look, null, null);
  }

  /** Returns to the previous page, if there is one. */
  ViewState back() {
    return frames.size() == 1
        ? this
        : new ViewState(frames.subList(0, frames.size() - 1), look, null, null);
  }

  /** Replaces the navigation stack with a single page. */
  ViewState to(Page page) {
    return new ViewState(List.of(Frame.of(page)), look, null, null);
  }

  /** Returns a copy with the current frame replaced. */
  ViewState with(Frame frame) {
    List<Frame> changed = new ArrayList<>(frames);
    changed.set(changed.size() - 1, frame);
    return new ViewState(changed, look, prompt, message);
  }

  ViewState with(ListOptions other) {
    return new ViewState(frames, other, prompt, message);
  }

  /** Returns a copy with the given prompt, which may be null, and without a message. */
  ViewState with(Prompt asked) {
    return new ViewState(frames, look, asked, null);
  }

  ViewState saying(String said) {
    return new ViewState(frames, look, prompt, said);
  }

  /** Returns the unfiltered items of the current page; empty for a text page. */
  List<JsonValue> all(ClusterSnapshot cluster) {
    Frame top = top();
    return switch (top.page()) {
      case NODES ->
          look.away()
              ? cluster.nodes()
              : cluster.nodes().stream().filter(node -> "up".equals(node.text("state"))).toList();
      case PROCESSES -> cluster.processes();
      case QUEUE -> cluster.jobs();
      case MOVES -> cluster.moves();
      case ENDED -> cluster.ended();
      case NODE -> cluster.on(top.subject());
      case PROCESS, HELP -> List.of();
    };
  }

  /** Returns the filtered and sorted items of the current page. */
  List<JsonValue> items(ClusterSnapshot cluster) {
    Frame top = top();
    List<JsonValue> kept = Filter.of(top.filter(), all(cluster));
    return look.order(top.page())
        .sort(kept, cluster.at(), look.reversed() && !SortOrder.of(top.page()).isEmpty());
  }

  /** Returns the row id of each item. */
  List<String> rows(List<JsonValue> items) {
    return switch (top().page()) {
      case NODES -> items.stream().map(node -> node.text("name", "-")).toList();
      // A task can migrate several times, so the row id includes the time.
      case MOVES ->
          items.stream().map(each -> each.text("id", "-") + "@" + each.text("at")).toList();
      case PROCESSES, QUEUE, ENDED, NODE, PROCESS, HELP ->
          items.stream().map(each -> each.text("id", "-")).toList();
    };
  }

  /** Returns the row ids of the current page; empty for a text page. */
  List<String> rows(ClusterSnapshot cluster) {
    return rows(items(cluster));
  }
}
