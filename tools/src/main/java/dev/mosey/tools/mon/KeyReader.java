package dev.mosey.tools.mon;

import java.io.IOException;

/** Decodes terminal input, including escape sequences, into key names. */
final class KeyReader {
  private static final int NOTHING = -2;
  private static final int ESCAPE = 27;

  /** Input that follows an escape within this time is part of the same escape sequence. */
  private static final long SAME_KEY_MILLIS = 50;

  private static final int SEQUENCE_MOST = 16;

  private final Source source;

  /** A character that followed an escape but is not part of a sequence. */
  private int held = NOTHING;

  KeyReader(Source source) {
    this.source = source;
  }

  interface Source {
    /**
     * Reads one character.
     *
     * @param millis the timeout; 0 waits indefinitely
     * @return the character, -1 at the end of input, or -2 on timeout
     */
    int read(long millis) throws IOException;
  }

  /** Returns the next key name for {@link MonitorKeys#press}, or null at the end of input. */
  String next() throws IOException {
    int c = held == NOTHING ? source.read(0) : held;
    held = NOTHING;
    return switch (c) {
      case -1 -> null;
      case NOTHING -> "none";
      case 3 -> "ctrl-c";
      case 12 -> "ctrl-l";
      case 26 -> "ctrl-z";
      case '\t' -> "tab";
      case '\r', '\n' -> "enter";
      case 8, 127 -> "backspace";
      case ESCAPE -> sequence();
      default -> c < ' ' ? "none" : Character.toString(c);
    };
  }

  private String sequence() throws IOException {
    int c = source.read(SAME_KEY_MILLIS);
    if (c != '[' && c != 'O') {
      held = c;
      return "escape";
    }
    StringBuilder code = new StringBuilder();
    do {
      c = source.read(SAME_KEY_MILLIS);
      if (c < 0) {
        return "none";
      }
      code.append((char) c);
    } while (c < '@' && code.length() < SEQUENCE_MOST);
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
