package dev.mosey.tools.mon;

import dev.mosey.tools.mon.ViewState.Action;

/**
 * A question that waits for its answer.
 *
 * @param asks what for
 * @param action what is to be done; null where nothing is
 * @param typed what the user has typed
 */
record Prompt(Asks asks, Action action, String typed) {
  /** What is asked for. */
  enum Asks {
    /** A y. */
    CONSENT,
    /** Where a process is to go. */
    TARGET,
    /** A part of what the rows to be shown have in them. */
    FILTER,
    /** How the row to be chosen begins. */
    ROW
  }

  /** Whether to do it. */
  static Prompt consent(Action action) {
    return new Prompt(Asks.CONSENT, action, "");
  }

  /** Where to. */
  static Prompt target(Action action) {
    return new Prompt(Asks.TARGET, action, "");
  }

  /** Which rows. */
  static Prompt filter(String before) {
    return new Prompt(Asks.FILTER, null, before);
  }

  /** Which row. */
  static Prompt row() {
    return new Prompt(Asks.ROW, null, "");
  }

  /** With other text. */
  Prompt typing(String text) {
    return new Prompt(asks, action, text);
  }

  /** The line that asks. */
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
