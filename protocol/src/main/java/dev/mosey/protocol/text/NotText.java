package dev.mosey.protocol.text;

/**
 * Thrown when a user's file cannot be decoded as text. Carries the line number, the problem and a
 * hint.
 */
public final class NotText extends Exception {
  private static final long serialVersionUID = 1L;

  private final int line;
  private final String hintTemplate;

  /**
   * Creates the exception.
   *
   * @param line the line number, starting at 1, or 0 for the whole file
   * @param message a description of the problem
   * @param hintTemplate the hint, with {@code FILE} as a placeholder for the file name; null to let
   *     the caller supply one
   */
  NotText(int line, String message, String hintTemplate) {
    // Skip the stack trace, which is never shown to the user.
    super(message, null, false, false);
    this.line = line;
    this.hintTemplate = hintTemplate;
  }

  /**
   * Returns a copy with the line number shifted, for a section of a file that follows this many
   * lines.
   */
  public NotText behind(int precedingLines) {
    return new NotText(
        line == 0 && precedingLines == 0 ? 0 : line + precedingLines, getMessage(), hintTemplate);
  }

  /** Returns the message prefixed with the file name and line number. */
  public String what(String file) {
    return file + (line == 0 ? ": " : ":" + line + ": ") + getMessage();
  }

  /**
   * Returns advice on how to fix this file.
   *
   * @param nulByteHint the hint to return if the problem is a NUL byte
   */
  public String hint(String file, String nulByteHint) {
    return hintTemplate == null ? nulByteHint : hintTemplate.replace("FILE", file);
  }
}
