package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;

/**
 * What the user looks at.
 *
 * @param frames where they are, and below it from where they came
 * @param look how lists are shown
 * @param prompt what they are being asked, or null
 * @param message what came of what they did, or null
 */
record ViewState(List<Frame> frames, ListOptions look, Prompt prompt, String message) {
  ViewState {
    frames = List.copyOf(frames);
  }

  /** A kind of page. */
  enum Page {
    NODES,
    PROCESSES,
    QUEUE,
    MOVES,
    ENDED,
    NODE,
    PROCESS,
    HELP;

    /** The next of those that Tab goes through. */
    Page next() {
      return switch (this) {
        case NODES -> PROCESSES;
        case PROCESSES -> QUEUE;
        case QUEUE -> MOVES;
        case MOVES -> ENDED;
        case ENDED, NODE, PROCESS, HELP -> NODES;
      };
    }

    /** Whether it is text to be read, and no list with a chosen row. */
    boolean isText() {
      return this == PROCESS || this == HELP;
    }
  }

  /**
   * A page being looked at.
   *
   * @param subject which node or process it is of; null for a list
   * @param selected the id of the chosen row; null: none was chosen yet
   * @param index where that row was: what takes its place when it is gone; of text the first line
   *     that is shown
   * @param filter what the rows that are shown contain; empty for all
   */
  record Frame(Page page, String subject, String selected, int index, String filter) {
    Frame(Page page, String subject, String selected, int index) {
      this(page, subject, selected, index, "");
    }

    /** The page of a list, from its beginning. */
    static Frame of(Page page) {
      return new Frame(page, null, null, 0);
    }

    /** Where the chosen row is now; 0 for an empty list. */
    int at(List<String> rows) {
      int found = selected == null ? -1 : rows.indexOf(selected);
      return found >= 0 ? found : Math.clamp(index, 0, Math.max(0, rows.size() - 1));
    }

    /** With another row chosen. */
    Frame choose(List<String> rows, int wanted) {
      if (rows.isEmpty()) {
        return new Frame(page, subject, null, 0, filter);
      }
      int index = Math.clamp(wanted, 0, rows.size() - 1);
      return new Frame(page, subject, rows.get(index), index, filter);
    }

    /** Text from another line on. */
    Frame from(int line) {
      return new Frame(page, subject, null, line, filter);
    }

    /** With other rows. */
    Frame filtered(String text) {
      return new Frame(page, subject, selected, index, text);
    }
  }

  /**
   * What can be done.
   *
   * @param verb the word for people, and of a node also the API's
   * @param subject which node or process
   * @param target where a process is to go, or what is to be done with it; null for a node
   */
  record Action(String verb, String subject, String target) {
    /** What the user is asked. */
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

  /** What one sees first. */
  static ViewState first(BarMetric display) {
    return new ViewState(List.of(Frame.of(Page.NODES)), ListOptions.first(display), null, null);
  }

  /** Where the user is. */
  Frame top() {
    return frames.getLast();
  }

  /** What the bars of the last panel are of. */
  BarMetric display() {
    return look.panels().getLast();
  }

  /** Down to a page. */
  ViewState into(Frame frame) {
    List<Frame> more = new ArrayList<>(frames);
    more.add(frame);
    return new ViewState(more, look, null, null);
  }

  /** Back to where they came from; the first page stays. */
  ViewState back() {
    return frames.size() == 1
        ? this
        : new ViewState(frames.subList(0, frames.size() - 1), look, null, null);
  }

  /** To another list. */
  ViewState to(Page page) {
    return new ViewState(List.of(Frame.of(page)), look, null, null);
  }

  /** With this instead of where they are. */
  ViewState with(Frame frame) {
    List<Frame> changed = new ArrayList<>(frames);
    changed.set(changed.size() - 1, frame);
    return new ViewState(changed, look, prompt, message);
  }

  /** With lists shown otherwise. */
  ViewState with(ListOptions other) {
    return new ViewState(frames, other, prompt, message);
  }

  /** With a question, or null. */
  ViewState with(Prompt asked) {
    return new ViewState(frames, look, asked, null);
  }

  /** With something said. */
  ViewState saying(String said) {
    return new ViewState(frames, look, prompt, said);
  }

  /** What the list of where they are has without a filter; empty where there is none. */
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

  /** The items of where they are, filtered and in order. */
  List<JsonValue> items(ClusterSnapshot cluster) {
    Frame top = top();
    List<JsonValue> kept = Filter.of(top.filter(), all(cluster));
    return look.order(top.page())
        .sort(kept, cluster.at(), look.reversed() && !SortOrder.of(top.page()).isEmpty());
  }

  /** What names the rows of these items. */
  List<String> rows(List<JsonValue> items) {
    return switch (top().page()) {
      case NODES -> items.stream().map(node -> node.text("name", "-")).toList();
      // A process may have moved often: a move is known by its time, too.
      case MOVES ->
          items.stream().map(each -> each.text("id", "-") + "@" + each.text("at")).toList();
      case PROCESSES, QUEUE, ENDED, NODE, PROCESS, HELP ->
          items.stream().map(each -> each.text("id", "-")).toList();
    };
  }

  /** The ids of the rows of where they are; empty where there are none. */
  List<String> rows(ClusterSnapshot cluster) {
    return rows(items(cluster));
  }
}
