package dev.mosey.protocol.text;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * Normalizes a user's text file, whichever editor saved it. Removes byte order marks, converts
 * UTF-16 and UTF-32 to UTF-8, converts line endings to LF, and strips trailing NUL and Ctrl-Z
 * bytes. Rejects a file whose encoding is ambiguous.
 */
public final class SavedText {
  private static final char MARK = '\ufeff';
  private static final char CTRL_Z = 0x1a;
  private static final Charset UTF_32BE = Charset.forName("UTF-32BE");
  private static final Charset UTF_32LE = Charset.forName("UTF-32LE");

  private SavedText() {}

  /**
   * Returns the lines without their terminators.
   *
   * @throws NotText if the encoding cannot be determined
   */
  public static List<String> lines(byte[] saved) throws NotText {
    return text(saved).lines().toList();
  }

  /**
   * Returns the whole text with LF line endings, without adding a final newline.
   *
   * @throws NotText if the encoding cannot be determined
   */
  public static String text(byte[] saved) throws NotText {
    String text = strict(plain(saved)).replace('\r', '\n');
    // Concatenated files may have a byte order mark before each part.
    return text.indexOf(MARK) < 0 ? text : text.replace("\n" + MARK, "\n");
  }

  /**
   * Returns the normalized bytes, to be passed to a program. Characters in a legacy encoding and
   * lone carriage returns in an LF file are preserved.
   *
   * @throws NotText if the file has NUL bytes that no encoding explains
   */
  public static byte[] plain(byte[] saved) throws NotText {
    byte[] text = inUtf8(saved);
    int end = text.length;
    while (end > 0 && (text[end - 1] == 0 || text[end - 1] == CTRL_Z)) {
      end--;
    }
    int zero = indexOf(text, (byte) 0, end);
    if (zero < end) {
      throw new NotText(lineAt(text, zero), "not a text file: found a NUL byte", null);
    }
    return withLineEndsOfUnix(text, end);
  }

  private static byte[] inUtf8(byte[] saved) throws NotText {
    if (begins(saved, 0xef, 0xbb, 0xbf)) {
      return Arrays.copyOfRange(saved, 3, saved.length);
    }
    if (begins(saved, 0, 0, 0xfe, 0xff)) {
      return marked(saved, 4, UTF_32BE);
    }
    if (begins(saved, 0xff, 0xfe, 0, 0) && saved.length % 4 == 0) {
      return marked(saved, 4, UTF_32LE);
    }
    if (begins(saved, 0xfe, 0xff)) {
      return marked(saved, 2, StandardCharsets.UTF_16BE);
    }
    if (begins(saved, 0xff, 0xfe)) {
      return marked(saved, 2, StandardCharsets.UTF_16LE);
    }
    String unmarked = unmarked(saved);
    return unmarked == null ? saved : unmarked.getBytes(StandardCharsets.UTF_8);
  }

  private static byte[] marked(byte[] saved, int mark, Charset encoding) throws NotText {
    String text = decoded(saved, mark, encoding);
    if (text == null) {
      throw new NotText(
          0,
          "the file has a "
              + encoding.name().replaceFirst("[BL]E$", "")
              + " byte order mark but contains invalid characters",
          "save the file again as UTF-8");
    }
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Decodes UTF-16 that has no byte order mark, or returns null if in doubt. The data must have the
   * NUL pattern of UTF-16, contain a line break and not be valid as plain text.
   */
  private static String unmarked(byte[] saved) {
    int end = saved.length;
    while (end > 0 && saved[end - 1] == 0) {
      end--;
    }
    boolean plain = indexOf(saved, (byte) 0, end) == end && !hasControls(latin(saved, 0, end));
    if (plain || saved.length % 2 != 0 || hasStrays(saved, end)) {
      return null;
    }
    String found = null;
    for (Charset each : List.of(StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
      String text = decoded(saved, 0, each);
      boolean lines = text != null && (text.indexOf('\n') >= 0 || text.indexOf('\r') >= 0);
      if (lines && !hasControls(text.replaceFirst("\0+$", ""))) {
        if (found != null) {
          return null;
        }
        found = text;
      }
    }
    return found;
  }

  /**
   * True if the data is UTF-8 text apart from a few NULs, such as string terminators. In UTF-16,
   * every other byte would be NUL.
   */
  private static boolean hasStrays(byte[] saved, int end) {
    byte[] rest = new byte[end];
    int kept = 0;
    for (int i = 0; i < end; i++) {
      if (saved[i] != 0) {
        rest[kept++] = saved[i];
      }
    }
    String text = decoded(Arrays.copyOf(rest, kept), 0, StandardCharsets.UTF_8);
    return text != null && !hasControls(text) && 4 * (end - kept) < end;
  }

  private static boolean hasControls(String text) {
    return text.chars().anyMatch(c -> c < ' ' && "\t\n\r\f\033\032".indexOf(c) < 0);
  }

  private static String latin(byte[] bytes, int from, int to) {
    return new String(bytes, from, to - from, StandardCharsets.ISO_8859_1);
  }

  private static String decoded(byte[] saved, int from, Charset encoding) {
    try {
      ByteBuffer bytes = ByteBuffer.wrap(saved, from, saved.length - from);
      return encoding.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException other) {
      return null;
    }
  }

  private static String strict(byte[] text) throws NotText {
    String whole = decoded(text, 0, StandardCharsets.UTF_8);
    if (whole != null) {
      return whole;
    }
    int line = 0;
    for (String each : latin(text, 0, text.length).split("[\r\n]", -1)) {
      line++;
      byte[] bytes = each.getBytes(StandardCharsets.ISO_8859_1);
      if (decoded(bytes, 0, StandardCharsets.UTF_8) == null) {
        String shown = new String(bytes, StandardCharsets.UTF_8).strip();
        throw new NotText(
            line,
            "'"
                + (shown.length() > 60 ? shown.substring(0, 60) + "..." : shown)
                + "' is not valid UTF-8",
            "if the file comes from an older Windows, convert it with 'iconv -f WINDOWS-1252 -t"
                + " UTF-8 FILE'");
      }
    }
    throw new IllegalStateException("the text is not valid UTF-8, but no invalid line was found");
  }

  /** Converts CRLF to LF. A lone CR counts as a line ending only if the text has no LF. */
  private static byte[] withLineEndsOfUnix(byte[] text, int end) {
    boolean unix = indexOf(text, (byte) '\n', end) < end;
    if (indexOf(text, (byte) '\r', end) == end) {
      return end == text.length ? text : Arrays.copyOf(text, end);
    }
    ByteArrayOutputStream lines = new ByteArrayOutputStream(end);
    for (int i = 0; i < end; i++) {
      if (text[i] != '\r') {
        lines.write(text[i]);
      } else if (!unix) {
        lines.write('\n');
      } else if (i + 1 == end || text[i + 1] != '\n') {
        lines.write('\r');
      }
    }
    return lines.toByteArray();
  }

  private static boolean begins(byte[] saved, int... mark) {
    boolean begins = saved.length >= mark.length;
    for (int i = 0; begins && i < mark.length; i++) {
      begins = saved[i] == (byte) mark[i];
    }
    return begins;
  }

  private static int indexOf(byte[] text, byte wanted, int end) {
    int i = 0;
    while (i < end && text[i] != wanted) {
      i++;
    }
    return i;
  }

  private static int lineAt(byte[] text, int at) {
    int line = 1;
    for (int i = 0; i < at; i++) {
      line += text[i] == '\n' || text[i] == '\r' && text[i + 1] != '\n' ? 1 : 0;
    }
    return line;
  }
}
