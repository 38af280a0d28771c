package dev.mosey.protocol.text;

/**
 * Detects the typographic dashes, quotes and spaces that word processors substitute for ASCII
 * characters.
 */
public final class Typeset {
  private Typeset() {}

  /**
   * Describes a typographic character for an error message, or returns null for any other
   * character.
   */
  public static String sign(char c) {
    String kind =
        switch (Character.getType(c)) {
          case Character.DASH_PUNCTUATION -> c == '-' ? null : "dash";
          case Character.INITIAL_QUOTE_PUNCTUATION, Character.FINAL_QUOTE_PUNCTUATION -> "quote";
          case Character.SPACE_SEPARATOR, Character.FORMAT -> c == ' ' ? null : "space";
          case Character.START_PUNCTUATION -> c == '\u201a' || c == '\u201e' ? "quote" : null;
          default -> c == '\u2212' ? "dash" : null;
        };
    return kind == null ? null : String.format("a typographic %s (U+%04X)", kind, (int) c);
  }
}
