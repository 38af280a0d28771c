package dev.mosey.tools.mon;

/**
 * Text styles. Without colour, only bold and reverse video remain. The palette avoids red and
 * green: cyan, yellow and magenta differ in lightness and remain distinct for colour-blind users.
 * No information is conveyed by colour alone.
 */
enum Style {
  PLAIN("", ""),
  BOLD("1", "1"),
  TITLE("7", "7"),
  GOOD("36", ""),
  WARN("33", ""),
  BAD("1;35", "1"),
  USED("36", ""),
  HIGH("1;35", "1"),
  FROZEN("1;34", ""),
  MEMORY("36", "");

  private final String colourCode;
  private final String monochromeCode;

  Style(String colourCode, String monochromeCode) {
    this.colourCode = colourCode;
    this.monochromeCode = monochromeCode;
  }

  /** Wraps the text in this style's ANSI escape sequences. */
  String apply(String text, boolean hasColours) {
    String code = hasColours ? colourCode : monochromeCode;
    return code.isEmpty() ? text : "\033[" + code + "m" + text + "\033[0m";
  }
}
