package dev.mosey.tools.mon;

import java.io.IOException;

/** Decodes terminal input, including escape sequences, into key names. */
final class KeyReader {
  private static final int NO_INPUT = -2;
  private static final int ESCAPE = 27;

  /** Input that follows an escape within this time is part of the same escape sequence. */
  private static final long ESCAPE_TIMEOUT_MILLIS = 50;

  private static final int SEQUENCE_LENGTH_MAX = 16;

  private final CharSource source;

  /** A character that followed an escape but is not part of a sequence. */
  private int pushedBackChar = NO_INPUT;

  KeyReader(CharSource source) {
    this.source = source;
  }

  interface CharSource {
    /**
     * Reads one character.
     *
     * @param timeoutMillis the timeout; 0 waits indefinitely
     * @return the character, -1 at the end of input, or -2 on timeout
     */
    int read(long timeoutMillis) throws IOException;
  }

  /** Returns the next key name for {@link MonitorKeys#press}, or null at the end of input. */
  String next() throws IOException {
    int c = pushedBackChar == NO_INPUT ? source.read(0) : pushedBackChar;
    pushedBackChar = NO_INPUT;
    return switch (c) {
      case -1 -> null;
      case NO_INPUT -> "none";
      case 3 -> "ctrl-c";
      case 12 -> "ctrl-l";
      case 26 -> "ctrl-z";
      case '\t' -> "tab";
      case '\r', '\n' -> "enter";
      case 8, 127 -> "backspace";
      case ESCAPE -> readEscapeSequence();
      default -> c < ' ' ? "none" : Character.toString(c);
    };
  }

  private String readEscapeSequence() throws IOException {
    int c = source.read(ESCAPE_TIMEOUT_MILLIS);
    if (c != '[' && c != 'O') {
      pushedBackChar = c;
      return "escape";
    }
    StringBuilder code = new StringBuilder();
    do {
      c = source.read(ESCAPE_TIMEOUT_MILLIS);
      if (c < 0) {
        return "none";
      }
      code.append((char) c);
    } while (c < '@' && code.length() < SEQUENCE_LENGTH_MAX);
    return switch (code.toString()) {
      case "A" -> "up";
      case "B" -> "down";
      case "C" -> "right";
      case "D" -> "left";
      case "H", "1~", "7~" -> "home";
      case "F", "4~", "8~" -> "end";
      case "5~" -> "pageup";
      case "6~" -> "pagedown";
      default -> "none";
    };
  }
}
