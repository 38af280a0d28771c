package dev.mosey.node.kernel;

/** Parses numbers from kernel pseudo-files without throwing exceptions. */
public final class KernelText {
  private KernelText() {}

  /** Parses an integer, or returns -1 if the text is not one. */
  public static long parseLong(String text) {
    try {
      return Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /** Returns the integer that follows the key at the start of a line, or -1. */
  public static long valueAfter(String text, String key) {
    int index = text.startsWith(key) ? 0 : text.indexOf("\n" + key);
    if (index < 0) {
      return -1;
    }
    int from = index + key.length() + (index == 0 && text.startsWith(key) ? 0 : 1);
    while (from < text.length() && text.charAt(from) == ' ') {
      from++;
    }
    int to = from;
    while (to < text.length() && Character.isDigit(text.charAt(to))) {
      to++;
    }
    return parseLong(text.substring(from, to));
  }

  /** Returns the {@code avg10} value in the first line of a PSI file, or -1. */
  public static double parsePressure(String text) {
    int index = text == null ? -1 : text.indexOf("avg10=");
    if (index < 0) {
      return -1;
    }
    int to = text.indexOf(' ', index);
    try {
      return Double.parseDouble(text.substring(index + 6, to < 0 ? text.length() : to));
    } catch (NumberFormatException e) {
      return -1;
    }
  }
}
