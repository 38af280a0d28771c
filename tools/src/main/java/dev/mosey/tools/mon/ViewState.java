package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.ArrayList;
import java.util.List;

/**
 * The immutable state of the monitor's user interface.
 *
 * @param frames the navigation stack, with the current page last
 * @param options the display options for lists
 * @param prompt the active prompt, or null
 * @param message the status message, or null
 */
record ViewState(List<Frame> frames, ListOptions options, Prompt prompt, String message) {
  ViewState {
    frames = List.copyOf(frames);
  }

  /** Creates a state without a prompt or a message. */
  private ViewState(List<Frame> frames, ListOptions options) {
    this(frames, options, /* prompt= */ null, /* message= */ null);
  }

  enum Page {
    NODES,
    TASKS,
    QUEUE,
    MIGRATIONS,
    FINISHED,
    NODE,
    TASK,
    STDOUT,
    STDERR,
    HELP;

    /** Returns the page that Tab switches to. */
    Page next() {
      return switch (this) {
        case NODES -> TASKS;
        case TASKS -> QUEUE;
        case QUEUE -> MIGRATIONS;
        case MIGRATIONS -> FINISHED;
        case FINISHED, NODE, TASK, STDOUT, STDERR, HELP -> NODES;
      };
    }

    /** True for a page of scrollable text, as opposed to a list with a selected row. */
    boolean isText() {
      return this == TASK || this == HELP || isLog();
    }

    boolean isLog() {
      return this == STDOUT || this == STDERR;
    }
  }

  /**
   * An entry of the navigation stack.
   *
   * @param subject the node or task of a detail page; null for a list
   * @param selectedId the id of the selected row; null if none has been selected yet
   * @param index the last position of the selected row, used if that row disappears; on a text
   *     page, the first visible line
   * @param filter the text that rows must contain; empty to show all
   * @param logLines the output shown on a log page
   */
  record Frame(
      Page page,
      String subject,
      String selectedId,
      int index,
      String filter,
      List<String> logLines) {
    /** The index of a log page that stays at the end as the output grows. */
    static final int FOLLOW = Integer.MAX_VALUE;

    Frame(Page page, String subject, String selectedId, int index) {
      this(page, subject, selectedId, index, "", List.of());
    }

    /** Opens a page at its first row. */
    static Frame of(Page page) {
      return of(page, /* subject= */ null);
    }

    /** Opens the detail page of a node or task at its first row. */
    static Frame of(Page page, String subject) {
      return new Frame(page, subject, /* selectedId= */ null, 0);
    }

    /** Returns the current index of the selected row, or 0 for an empty list. */
    int selectedIndex(List<String> rowIds) {
      int position = selectedId == null ? -1 : rowIds.indexOf(selectedId);
      return position >= 0 ? position : Math.clamp(index, 0, Math.max(0, rowIds.size() - 1));
    }

    /** Returns a copy with the given row selected. The index is clamped to the list. */
    Frame select(List<String> rowIds, int requestedIndex) {
      if (rowIds.isEmpty()) {
        return new Frame(page, subject, /* selectedId= */ null, 0, filter, logLines);
      }
      int index = Math.clamp(requestedIndex, 0, rowIds.size() - 1);
      return new Frame(page, subject, rowIds.get(index), index, filter, logLines);
    }

    /** Returns a copy of a text page that is scrolled to the given line. */
    Frame scrollTo(int line) {
      return new Frame(page, subject, /* selectedId= */ null, line, filter, logLines);
    }

    Frame withFilter(String text) {
      return new Frame(page, subject, selectedId, index, text, logLines);
    }

    Frame withLogLines(List<String> lines) {
      return new Frame(page, subject, selectedId, index, filter, lines);
    }
  }

  /**
   * An operation on a node or a task.
   *
   * @param operation the operation's display name; for a node also its name in the API
   * @param subject the node name or task id
   * @param target the migration target, {@code freeze} or {@code continue}; null for other
   *     operations
   */
  record Action(String operation, String subject, String target) {
    static Action onNode(String operation, String node) {
      return new Action(operation, node, /* target= */ null);
    }

    static Action cancel(String id) {
      return new Action("cancel", id, /* target= */ null);
    }

    String confirmationText() {
      String action =
          switch (operation) {
            case "migrate" ->
                "migrate "
                    + subject
                    + " to "
                    + (target.equals("out") ? "the best other node" : target);
            case "continue" -> "resume " + subject;
            case "expel" -> "migrate all processes off " + subject;
            case "cancel" -> "cancel " + subject + " and kill its running processes";
            case "noblock" -> "unblock " + subject;
            default -> operation + " " + subject;
          };
      return action + "? [y/n]";
    }
  }

  static ViewState initial(BarMetric metric) {
    return new ViewState(List.of(Frame.of(Page.NODES)), ListOptions.initial(metric));
  }

  Frame currentFrame() {
    return frames.getLast();
  }

  /** Returns the metric of the last panel. */
  BarMetric metric() {
    return options.panels().getLast();
  }

  /** Opens a page on top of the current one. */
  ViewState push(Frame frame) {
    List<Frame> newFrames = new ArrayList<>(frames);
    newFrames.add(frame);
    return new ViewState(newFrames, options);
  }

  /** Returns to the previous page, if there is one. */
  ViewState back() {
    return frames.size() == 1 ? this : new ViewState(frames.subList(0, frames.size() - 1), options);
  }

  /** Replaces the navigation stack with a single page. */
  ViewState switchTo(Page page) {
    return new ViewState(List.of(Frame.of(page)), options);
  }

  /** Returns a copy with the current frame replaced. */
  ViewState with(Frame frame) {
    List<Frame> newFrames = new ArrayList<>(frames);
    newFrames.set(newFrames.size() - 1, frame);
    return new ViewState(newFrames, options, prompt, message);
  }

  ViewState with(ListOptions newOptions) {
    return new ViewState(frames, newOptions, prompt, message);
  }

  /** Returns a copy with the given prompt, which may be null, and without a message. */
  ViewState with(Prompt newPrompt) {
    return new ViewState(frames, options, newPrompt, /* message= */ null);
  }

  /** Shows the output that was fetched for a log page, unless the user has left that page. */
  ViewState withLog(Frame logFrame, List<String> lines) {
    Frame frame = currentFrame();
    boolean isOpen = frame.page() == logFrame.page() && logFrame.subject().equals(frame.subject());
    return isOpen ? with(frame.withLogLines(lines)) : this;
  }

  ViewState withMessage(String newMessage) {
    return new ViewState(frames, options, prompt, newMessage);
  }

  /** Returns the unfiltered items of the current page; empty for a text page. */
  List<JsonValue> unfilteredItems(ClusterSnapshot cluster) {
    Frame frame = currentFrame();
    return switch (frame.page()) {
      case NODES ->
          options.showsUnreachable()
              ? cluster.nodes()
              : cluster.nodes().stream()
                  .filter(node -> "up".equals(node.text(NodeKey.STATE)))
                  .toList();
      case TASKS -> cluster.tasks();
      case QUEUE -> cluster.jobs();
      case MIGRATIONS -> cluster.migrations();
      case FINISHED -> cluster.finishedJobs();
      case NODE -> cluster.tasksOn(frame.subject());
      case TASK, STDOUT, STDERR, HELP -> List.of();
    };
  }

  /** Returns the filtered and sorted items of the current page. */
  List<JsonValue> items(ClusterSnapshot cluster) {
    Frame frame = currentFrame();
    List<JsonValue> matches = Filter.apply(frame.filter(), unfilteredItems(cluster));
    return options
        .order(frame.page())
        .sort(
            matches,
            cluster.fetchedAt(),
            options.isReversed() && !SortOrder.availableFor(frame.page()).isEmpty());
  }

  /** Returns the row id of each item. */
  List<String> rowIds(List<JsonValue> items) {
    return switch (currentFrame().page()) {
      case NODES -> items.stream().map(node -> node.text(NodeKey.NAME, "-")).toList();
      // A task can migrate several times, so the row id includes the time.
      case MIGRATIONS ->
          items.stream().map(item -> item.text("id", "-") + "@" + item.text("at")).toList();
      case TASKS, QUEUE, FINISHED, NODE, TASK, STDOUT, STDERR, HELP ->
          items.stream().map(item -> item.text("id", "-")).toList();
    };
  }

  /** Returns the row ids of the current page; empty for a text page. */
  List<String> rowIds(ClusterSnapshot cluster) {
    return rowIds(items(cluster));
  }
}
