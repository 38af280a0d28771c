package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Action;

/**
 * An active prompt at the bottom of the screen.
 *
 * @param kind the kind of input that is expected
 * @param action the pending action; null for filter and go-to prompts
 * @param input the input so far
 */
record Prompt(Kind kind, Action action, String input) {
  enum Kind {
    /** Confirmation of an action with y. */
    CONFIRMATION,
    /** The target of a migration. */
    TARGET,
    /** The text by which rows are filtered. */
    FILTER,
    /** The name of the row to go to. */
    GO_TO_ROW
  }

  static Prompt confirmation(Action action) {
    return new Prompt(Kind.CONFIRMATION, action, "");
  }

  static Prompt target(Action action) {
    return new Prompt(Kind.TARGET, action, "");
  }

  static Prompt filter(String currentFilter) {
    return new Prompt(Kind.FILTER, /* action= */ null, currentFilter);
  }

  static Prompt goToRow() {
    return new Prompt(Kind.GO_TO_ROW, /* action= */ null, "");
  }

  Prompt withInput(String text) {
    return new Prompt(kind, action, text);
  }

  /** Returns the prompt's text, including the input so far. */
  String line() {
    return switch (kind) {
      case CONFIRMATION -> action.confirmationText();
      case TARGET ->
          "migrate "
              + action.subject()
              + " to (node name, 'home', or 'out' for the best other node): "
              + input
              + "_";
      case FILTER -> "filter: " + input + "_  (Enter to apply, Esc to clear)";
      case GO_TO_ROW -> "go to: " + input + "_  (Enter to finish)";
    };
  }
}
