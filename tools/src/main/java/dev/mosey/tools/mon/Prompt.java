package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Action;

/**
 * An active prompt at the bottom of the screen.
 *
 * @param asks the kind of input that is expected
 * @param action the pending action; null for filter and go-to prompts
 * @param typed the input so far
 */
record Prompt(Asks asks, Action action, String typed) {
  enum Asks {
    /** Confirmation of an action with y. */
    CONSENT,
    /** The target of a migration. */
    TARGET,
    /** The text by which rows are filtered. */
    FILTER,
    /** The name of the row to go to. */
    ROW
  }

  static Prompt consent(Action action) {
    return new Prompt(Asks.CONSENT, action, "");
  }

  static Prompt target(Action action) {
    return new Prompt(Asks.TARGET, action, "");
  }

  static Prompt filter(String before) {
    return new Prompt(Asks.FILTER, null, before);
  }

  static Prompt row() {
    return new Prompt(Asks.ROW, null, "");
  }

  Prompt typing(String text) {
    return new Prompt(asks, action, text);
  }

  /** Returns the prompt's text, including the input so far. */
  String line() {
    return switch (asks) {
      case CONSENT -> action.question();
      case TARGET ->
          "migrate "
              + action.subject()
              + " to (node name, 'home', or 'out' for the best other node): "
              + typed
              + "_";
      case FILTER -> "filter: " + typed + "_  (Enter to apply, Esc to clear)";
      case ROW -> "go to: " + typed + "_  (Enter to finish)";
    };
  }
}
