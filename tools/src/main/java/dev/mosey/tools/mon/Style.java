package dev.mosey.tools.mon;

/**
 * Text styles. Without colour, only bold and reverse video remain. The palette avoids red and
 * green: cyan, yellow and magenta differ in lightness and remain distinct for colour-blind users.
 * No information is conveyed by colour alone.
 */
enum Style {
  PLAIN("", ""),
  BOLD("1", "1"),
  HEAD("7", "7"),
  GOOD("36", ""),
  WARN("33", ""),
  BAD("1;35", "1"),
  USED("36", ""),
  HIGH("1;35", "1"),
  FROZEN("1;34", ""),
  MEMORY("36", "");

  private final String colours;
  private final String none;

  Style(String colours, String none) {
    this.colours = colours;
    this.none = none;
  }

  /** Wraps the text in this style's ANSI escape sequences. */
  String dress(String text, boolean coloured) {
    String code = coloured ? colours : none;
    return code.isEmpty() ? text : "\033[" + code + "m" + text + "\033[0m";
  }
}
