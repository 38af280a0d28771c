package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JsonValue;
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
  private static final int NON_LIST_ROWS = 5;

  private static final int INPUT_LENGTH_MAX = 63;

  private MonitorKeys() {}

  /**
   * The result of a key press.
   *
   * @param view the new view state
   * @param action the action to execute, or null
   * @param shouldQuit whether the monitor should exit
   */
  record KeyResult(ViewState view, Action action, boolean shouldQuit) {
    static KeyResult quit(ViewState view) {
      return new KeyResult(view, /* action= */ null, /* shouldQuit= */ true);
    }
  }

  /**
   * Handles one key press.
   *
   * @param key a character, or {@code up down left right pageup pagedown home end enter escape tab
   *     backspace ctrl-c}
   * @param height the screen height, for paging
   */
  static KeyResult press(ViewState view, String key, ClusterSnapshot cluster, int height) {
    if (key.equals("ctrl-c")) {
      return KeyResult.quit(view);
    }
    if (view.prompt() != null) {
      return onPromptKey(view, key, cluster);
    }
    ViewState clearedView = view.withMessage(null);
    return switch (key) {
      case "q", "Q" -> KeyResult.quit(clearedView);
      case "enter", "right" -> withoutAction(openSelectedRow(clearedView, cluster));
      case "escape" -> withoutAction(onEscape(clearedView));
      case "backspace", "left" -> withoutAction(clearedView.back());
      case "tab" -> withoutAction(clearedView.switchTo(clearedView.currentFrame().page().next()));
      case "1", "n" -> withoutAction(clearedView.switchTo(Page.NODES));
      case "2", "p" -> withoutAction(clearedView.switchTo(Page.TASKS));
      case "3", "w" -> withoutAction(clearedView.switchTo(Page.QUEUE));
      case "4", "v" -> withoutAction(clearedView.switchTo(Page.MIGRATIONS));
      case "5" -> withoutAction(clearedView.switchTo(Page.FINISHED));
      case "h", "?" ->
          withoutAction(
              clearedView.currentFrame().page() == Page.HELP
                  ? clearedView.back()
                  : clearedView.push(Frame.of(Page.HELP)));
      case "M", "F", "C", "E", "B", "N" ->
          withoutAction(promptForAction(clearedView, key, cluster));
      case "L", "X" -> withoutAction(onJobKey(clearedView, key, cluster));
      case "/", "g", "o", "O", "d", "z", "e" ->
          withoutAction(onListOptionKey(clearedView, key, height));
      default -> withoutAction(onMetricOrScrollKey(clearedView, key, cluster, height));
    };
  }

  private static KeyResult withoutAction(ViewState view) {
    return new KeyResult(view, /* action= */ null, /* shouldQuit= */ false);
  }

  /** Clears the filter if there is one, and otherwise goes back. */
  private static ViewState onEscape(ViewState view) {
    return view.currentFrame().filter().isEmpty()
        ? view.back()
        : view.with(view.currentFrame().withFilter(""));
  }

  private static ViewState onListOptionKey(ViewState view, String key, int height) {
    Page page = view.currentFrame().page();
    ListOptions options = view.options();
    return switch (key) {
      case "/" ->
          page.isText()
              ? view.withMessage("this page has no rows to search")
              : view.with(Prompt.filter(view.currentFrame().filter()));
      case "g" ->
          page.isText()
              ? view.withMessage("this page has no rows to search")
              : view.with(Prompt.goToRow());
      case "o", "O" ->
          SortOrder.availableFor(page).isEmpty()
              ? view.withMessage("this page cannot be sorted")
              : view.with(key.equals("o") ? options.withNextOrder(page) : options.toggleReversed());
      case "d" -> view.with(options.withUnreachableNodes(!options.showsUnreachable()));
      case "z" -> addPanel(view, height);
      default -> page == Page.NODES ? view.with(options.withoutLastPanel()) : view;
    };
  }

  private static ViewState addPanel(ViewState view, int height) {
    if (view.currentFrame().page() != Page.NODES) {
      return view.withMessage("only the node list can be split; press 1 to open it");
    }
    ListOptions newOptions = view.options().withNewPanel();
    if (newOptions == null || newOptions.panels().size() > ScreenRenderer.maxPanels(height)) {
      return view.withMessage("cannot fit another panel; press e to close one");
    }
    return view.with(newOptions);
  }

  private static ViewState onMetricOrScrollKey(
      ViewState view, String key, ClusterSnapshot cluster, int height) {
    BarMetric metric = view.metric().nextForKey(key);
    if (metric != null) {
      return view.with(view.options().withMetric(metric));
    }
    Frame frame = view.currentFrame();
    int pageSize = Math.max(1, height - NON_LIST_ROWS);
    if (frame.page().isText()) {
      int lastIndex =
          Math.max(
              0, ScreenRenderer.textLineCount(cluster, view) - ScreenRenderer.bodyHeight(height));
      int index = Math.min(frame.index(), lastIndex);
      int newIndex = Math.clamp(indexAfterKey(key, index, pageSize, lastIndex), 0, lastIndex);
      boolean follows = frame.page().isLog() && newIndex == lastIndex;
      return view.with(frame.scrollTo(follows ? Frame.FOLLOW : newIndex));
    }
    List<String> rows = view.rowIds(cluster);
    int index = frame.selectedIndex(rows);
    int newIndex = indexAfterKey(key, index, pageSize, rows.size() - 1);
    return newIndex == index ? view : view.with(frame.select(rows, newIndex));
  }

  private static int indexAfterKey(String key, int index, int pageSize, int lastIndex) {
    return switch (key) {
      case "up", "k" -> index - 1;
      case "down", "j" -> index + 1;
      case "pageup" -> index - pageSize;
      case "pagedown", " " -> index + pageSize;
      case "home" -> 0;
      case "end" -> lastIndex;
      default -> index;
    };
  }

  /** Returns the id of the selected row, or null. */
  private static String selectedId(ViewState view, ClusterSnapshot cluster) {
    List<String> rows = view.rowIds(cluster);
    return rows.isEmpty() ? null : rows.get(view.currentFrame().selectedIndex(rows));
  }

  private static ViewState openSelectedRow(ViewState view, ClusterSnapshot cluster) {
    String selectedId = selectedId(view, cluster);
    if (selectedId == null) {
      return view;
    }
    return switch (view.currentFrame().page()) {
      case NODES -> view.push(Frame.of(Page.NODE, selectedId));
      case TASKS, NODE, QUEUE, FINISHED -> view.push(Frame.of(Page.TASK, selectedId));
      case MIGRATIONS -> {
        String id =
            view.items(cluster)
                .get(view.currentFrame().selectedIndex(view.rowIds(cluster)))
                .text("id");
        yield id == null ? view : view.push(Frame.of(Page.TASK, id));
      }
      case TASK, STDOUT, STDERR, HELP -> view;
    };
  }

  private static ViewState promptForAction(ViewState view, String key, ClusterSnapshot cluster) {
    boolean isNodeAction = "EBN".contains(key);
    String subject = isNodeAction ? selectedNode(view, cluster) : selectedTask(view, cluster);
    if (subject == null) {
      return view.withMessage(
          isNodeAction
              ? "select a node first: press 1 for the node list"
              : "select a process first: press 2 for the process list, or Enter on a node");
    }
    return switch (key) {
      case "M" -> view.with(Prompt.target(new Action("migrate", subject, "")));
      case "F" -> view.with(Prompt.confirmation(new Action("freeze", subject, "freeze")));
      case "C" -> view.with(Prompt.confirmation(new Action("continue", subject, "continue")));
      case "E" -> view.with(Prompt.confirmation(Action.onNode("expel", subject)));
      case "B" -> view.with(Prompt.confirmation(Action.onNode("block", subject)));
      default -> view.with(Prompt.confirmation(Action.onNode("noblock", subject)));
    };
  }

  /** Handles the keys that also apply to pending and finished jobs: cancel and show the log. */
  private static ViewState onJobKey(ViewState view, String key, ClusterSnapshot cluster) {
    Page page = view.currentFrame().page();
    String id =
        page == Page.QUEUE || page == Page.FINISHED
            ? selectedId(view, cluster)
            : selectedTask(view, cluster);
    if (id == null) {
      return view.withMessage(
          "select a job first: press 2 for running, 3 for pending or 5 for finished jobs");
    }
    JsonValue job = cluster.findTaskOrJob(id);
    if (key.equals("X")) {
      return job != null && new JobText(job).isFinished()
          ? view.withMessage(id + " has already finished")
          : view.with(Prompt.confirmation(Action.cancel(id)));
    }
    if (job != null && new JobText(job).isArray()) {
      return view.withMessage(
          id + " is an array: press 2 to select a running task, or run 'mosq logs " + id + "'");
    }
    Frame log =
        Frame.of(page == Page.STDOUT ? Page.STDERR : Page.STDOUT, id).scrollTo(Frame.FOLLOW);
    return page.isLog() ? view.with(log) : view.push(log);
  }

  private static String selectedNode(ViewState view, ClusterSnapshot cluster) {
    return switch (view.currentFrame().page()) {
      case NODES -> selectedId(view, cluster);
      case NODE -> view.currentFrame().subject();
      case TASKS, QUEUE, MIGRATIONS, FINISHED, TASK, STDOUT, STDERR, HELP -> null;
    };
  }

  private static String selectedTask(ViewState view, ClusterSnapshot cluster) {
    return switch (view.currentFrame().page()) {
      case TASKS, NODE -> selectedId(view, cluster);
      case TASK, STDOUT, STDERR -> view.currentFrame().subject();
      case NODES, QUEUE, MIGRATIONS, FINISHED, HELP -> null;
    };
  }

  private static KeyResult onPromptKey(ViewState view, String key, ClusterSnapshot cluster) {
    Prompt prompt = view.prompt();
    ViewState viewWithoutPrompt = view.with((Prompt) null);
    return switch (prompt.kind()) {
      case CONFIRMATION ->
          key.equals("y")
              ? new KeyResult(
                  viewWithoutPrompt.withMessage(prompt.action().operation() + " ..."),
                  prompt.action(),
                  /* shouldQuit= */ false)
              : withoutAction(viewWithoutPrompt.withMessage("nothing was done"));
      case TARGET ->
          withoutAction(
              key.equals("escape")
                  ? viewWithoutPrompt.withMessage("nothing was done")
                  : onTargetKey(view, key));
      case FILTER -> withoutAction(onFilterKey(view, viewWithoutPrompt, key));
      case GO_TO_ROW -> withoutAction(onGoToKey(view, viewWithoutPrompt, key, cluster));
    };
  }

  private static ViewState onTargetKey(ViewState view, String key) {
    Prompt prompt = view.prompt();
    if (key.equals("enter") && !prompt.input().isEmpty()) {
      Action action = prompt.action();
      return view.with(
          Prompt.confirmation(new Action(action.operation(), action.subject(), prompt.input())));
    }
    boolean isAccepted = key.length() != 1 || isNodeNameChar(key.charAt(0));
    return isAccepted ? view.with(editInput(prompt, key)) : view;
  }

  private static ViewState onFilterKey(ViewState view, ViewState viewWithoutPrompt, String key) {
    if (key.equals("enter")) {
      return viewWithoutPrompt;
    }
    if (key.equals("escape")) {
      return viewWithoutPrompt.with(viewWithoutPrompt.currentFrame().withFilter(""));
    }
    Prompt editedPrompt = editInput(view.prompt(), key);
    return view.with(view.currentFrame().withFilter(editedPrompt.input())).with(editedPrompt);
  }

  private static ViewState onGoToKey(
      ViewState view, ViewState viewWithoutPrompt, String key, ClusterSnapshot cluster) {
    if (key.equals("enter") || key.equals("escape")) {
      return viewWithoutPrompt;
    }
    Prompt editedPrompt = editInput(view.prompt(), key);
    int matchIndex = findRow(view.rowIds(cluster), editedPrompt.input());
    if (matchIndex < 0) {
      // Ignore the character if no row would match.
      return view;
    }
    return view.with(view.currentFrame().select(view.rowIds(cluster), matchIndex))
        .with(editedPrompt);
  }

  /**
   * Returns the index of the first row that starts with the text, else of the first that contains
   * it, else -1.
   */
  private static int findRow(List<String> rows, String input) {
    String query = input.toLowerCase(Locale.ROOT);
    int substringMatch = -1;
    for (int i = 0; i < rows.size(); i++) {
      String row = rows.get(i).toLowerCase(Locale.ROOT);
      if (row.startsWith(query)) {
        return i;
      }
      substringMatch = substringMatch < 0 && row.contains(query) ? i : substringMatch;
    }
    return substringMatch;
  }

  /** Applies a key to the prompt's input. Special keys other than backspace are ignored. */
  private static Prompt editInput(Prompt prompt, String key) {
    String text = prompt.input();
    if (key.equals("backspace")) {
      return prompt.withInput(
          text.isEmpty() ? text : text.substring(0, text.offsetByCodePoints(text.length(), -1)));
    }
    boolean isCharacter = key.codePointCount(0, key.length()) == 1;
    return isCharacter && text.length() < INPUT_LENGTH_MAX ? prompt.withInput(text + key) : prompt;
  }

  private static boolean isNodeNameChar(char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  }
}
