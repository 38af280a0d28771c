package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Action;
import dev.mosey.tools.mon.ViewState.Frame;
import dev.mosey.tools.mon.ViewState.Page;
import java.util.List;
import java.util.Locale;

/**
 * The monitor's key bindings: a pure function from a view state and a key to the next view state.
 */
final class MonitorKeys {
  /** The number of screen rows that are not list rows. */
  private static final int FRAME = 5;

  private static final int TYPED_MOST = 63;

  private MonitorKeys() {}

  /**
   * The result of a key press.
   *
   * @param view the new view state
   * @param action the action to execute, or null
   * @param quits whether the monitor should exit
   */
  record Step(ViewState view, Action action, boolean quits) {}

  /**
   * Handles one key press.
   *
   * @param key a character, or {@code up down left right pageup pagedown home end enter escape tab
   *     backspace ctrl-c}
   * @param height the screen height, for paging
   */
  static Step press(ViewState view, String key, ClusterSnapshot cluster, int height) {
    if (key.equals("ctrl-c")) {
      return new Step(view, null, true);
    }
    if (view.prompt() != null) {
      return answer(view, key, cluster);
    }
    ViewState quiet = view.saying(null);
    return switch (key) {
      case "q", "Q" -> new Step(quiet, null, true);
      case "enter", "right" -> stay(enter(quiet, cluster));
      case "escape" -> stay(escape(quiet));
      case "backspace", "left" -> stay(quiet.back());
      case "tab" -> stay(quiet.to(quiet.top().page().next()));
      case "1", "n" -> stay(quiet.to(Page.NODES));
      case "2", "p" -> stay(quiet.to(Page.PROCESSES));
      case "3", "w" -> stay(quiet.to(Page.QUEUE));
      case "4", "v" -> stay(quiet.to(Page.MOVES));
      case "5" -> stay(quiet.to(Page.ENDED));
      case "h", "?" ->
          stay(quiet.top().page() == Page.HELP ? quiet.back() : quiet.into(Frame.of(Page.HELP)));
      case "M", "F", "C", "E", "B", "N" -> stay(act(quiet, key, cluster));
      case "/", "g", "o", "O", "d", "z", "e" -> stay(look(quiet, key, height));
      default -> stay(elsewhere(quiet, key, cluster, height));
    };
  }

  private static Step stay(ViewState view) {
    return new Step(view, null, false);
  }

  /** Clears the filter if there is one, and otherwise goes back. */
  private static ViewState escape(ViewState view) {
    return view.top().filter().isEmpty() ? view.back() : view.with(view.top().filtered(""));
  }

  private static ViewState look(ViewState view, String key, int height) {
    Page page = view.top().page();
    ListOptions look = view.look();
    return switch (key) {
      case "/" ->
          page.isText()
              ? view.saying("this page has no rows to search")
              : view.with(Prompt.filter(view.top().filter()));
      case "g" ->
          page.isText() ? view.saying("this page has no rows to search") : view.with(Prompt.row());
      case "o", "O" ->
          SortOrder.of(page).isEmpty()
              ? view.saying("this page cannot be sorted")
              : view.with(key.equals("o") ? look.nextOrder(page) : look.turned());
      case "d" -> view.with(look.withAway(!look.away()));
      case "z" -> split(view, height);
      default -> page == Page.NODES ? view.with(look.closed()) : view;
    };
  }

  private static ViewState split(ViewState view, int height) {
    if (view.top().page() != Page.NODES) {
      return view.saying("only the node list can be split; press 1 to open it");
    }
    ListOptions more = view.look().split();
    if (more == null || more.panels().size() > ScreenRenderer.panels(height)) {
      return view.saying("cannot fit another panel; press e to close one");
    }
    return view.with(more);
  }

  private static ViewState elsewhere(
      ViewState view, String key, ClusterSnapshot cluster, int height) {
    BarMetric display = view.display().on(key);
    if (display != null) {
      return view.with(view.look().with(display));
    }
    Frame top = view.top();
    int page = Math.max(1, height - FRAME);
    if (top.page().isText()) {
      int last = Math.max(0, ScreenRenderer.length(cluster, view) - ScreenRenderer.room(height));
      int at = Math.min(top.index(), last);
      return view.with(top.from(Math.clamp(moved(key, at, page, last), 0, last)));
    }
    List<String> rows = view.rows(cluster);
    int at = top.at(rows);
    int wanted = moved(key, at, page, rows.size() - 1);
    return wanted == at ? view : view.with(top.choose(rows, wanted));
  }

  private static int moved(String key, int at, int page, int last) {
    return switch (key) {
      case "up", "k" -> at - 1;
      case "down", "j" -> at + 1;
      case "pageup" -> at - page;
      case "pagedown", " " -> at + page;
      case "home" -> 0;
      case "end" -> last;
      default -> at;
    };
  }

  /** Returns the id of the selected row, or null. */
  private static String chosen(ViewState view, ClusterSnapshot cluster) {
    List<String> rows = view.rows(cluster);
    return rows.isEmpty() ? null : rows.get(view.top().at(rows));
  }

  private static ViewState enter(ViewState view, ClusterSnapshot cluster) {
    String chosen = chosen(view, cluster);
    if (chosen == null) {
      return view;
    }
    return switch (view.top().page()) {
      case NODES -> view.into(new Frame(Page.NODE, chosen, null, 0));
      case PROCESSES, NODE, QUEUE, ENDED -> view.into(new Frame(Page.PROCESS, chosen, null, 0));
      case MOVES -> {
        String id = view.items(cluster).get(view.top().at(view.rows(cluster))).text("id");
        yield id == null ? view : view.into(new Frame(Page.PROCESS, id, null, 0));
      }
      case PROCESS, HELP -> view;
    };
  }

  private static ViewState act(ViewState view, String key, ClusterSnapshot cluster) {
    boolean ofNode = "EBN".contains(key);
    String subject = ofNode ? node(view, cluster) : process(view, cluster);
    if (subject == null) {
      return view.saying(
          ofNode
              ? "select a node first: press 1 for the node list"
              : "select a process first: press 2 for the process list, or Enter on a node");
    }
    return switch (key) {
      case "M" -> view.with(Prompt.target(new Action("migrate", subject, "")));
      case "F" -> view.with(Prompt.consent(new Action("freeze", subject, "freeze")));
      case "C" -> view.with(Prompt.consent(new Action("continue", subject, "continue")));
      case "E" -> view.with(Prompt.consent(new Action("expel", subject, null)));
      case "B" -> view.with(Prompt.consent(new Action("block", subject, null)));
      default -> view.with(Prompt.consent(new Action("noblock", subject, null)));
    };
  }

  private static String node(ViewState view, ClusterSnapshot cluster) {
    return switch (view.top().page()) {
      case NODES -> chosen(view, cluster);
      case NODE -> view.top().subject();
      case PROCESSES, QUEUE, MOVES, ENDED, PROCESS, HELP -> null;
    };
  }

  private static String process(ViewState view, ClusterSnapshot cluster) {
    return switch (view.top().page()) {
      case PROCESSES, NODE -> chosen(view, cluster);
      case PROCESS -> view.top().subject();
      case NODES, QUEUE, MOVES, ENDED, HELP -> null;
    };
  }

  private static Step answer(ViewState view, String key, ClusterSnapshot cluster) {
    Prompt prompt = view.prompt();
    ViewState after = view.with((Prompt) null);
    return switch (prompt.asks()) {
      case CONSENT ->
          key.equals("y")
              ? new Step(after.saying(prompt.action().verb() + " ..."), prompt.action(), false)
              : stay(after.saying("nothing was done"));
      case TARGET ->
          stay(key.equals("escape") ? after.saying("nothing was done") : target(view, key));
      case FILTER -> stay(filter(view, after, key));
      case ROW -> stay(row(view, after, key, cluster));
    };
  }

  private static ViewState target(ViewState view, String key) {
    Prompt prompt = view.prompt();
    if (key.equals("enter") && !prompt.typed().isEmpty()) {
      Action action = prompt.action();
      return view.with(Prompt.consent(new Action(action.verb(), action.subject(), prompt.typed())));
    }
    boolean taken = key.length() != 1 || isOfName(key.charAt(0));
    return taken ? view.with(typed(prompt, key)) : view;
  }

  private static ViewState filter(ViewState view, ViewState after, String key) {
    if (key.equals("enter")) {
      return after;
    }
    if (key.equals("escape")) {
      return after.with(after.top().filtered(""));
    }
    Prompt more = typed(view.prompt(), key);
    return view.with(view.top().filtered(more.typed())).with(more);
  }

  private static ViewState row(
      ViewState view, ViewState after, String key, ClusterSnapshot cluster) {
    if (key.equals("enter") || key.equals("escape")) {
      return after;
    }
    Prompt more = typed(view.prompt(), key);
    int found = find(view.rows(cluster), more.typed());
    if (found < 0) {
      // Ignore a character with which no row would match.
      return view;
    }
    return view.with(view.top().choose(view.rows(cluster), found)).with(more);
  }

  /**
   * Returns the index of the first row that starts with the text, else of the first that contains
   * it, else -1.
   */
  private static int find(List<String> rows, String typed) {
    String wanted = typed.toLowerCase(Locale.ROOT);
    int within = -1;
    for (int i = 0; i < rows.size(); i++) {
      String row = rows.get(i).toLowerCase(Locale.ROOT);
      if (row.startsWith(wanted)) {
        return i;
      }
      within = within < 0 && row.contains(wanted) ? i : within;
    }
    return within;
  }

  /** Applies a key to the prompt's input. Special keys other than backspace are ignored. */
  private static Prompt typed(Prompt prompt, String key) {
    String text = prompt.typed();
    if (key.equals("backspace")) {
      return prompt.typing(
          text.isEmpty() ? text : text.substring(0, text.offsetByCodePoints(text.length(), -1)));
    }
    boolean character = key.codePointCount(0, key.length()) == 1;
    return character && text.length() < TYPED_MOST ? prompt.typing(text + key) : prompt;
  }

  private static boolean isOfName(char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  }
}
