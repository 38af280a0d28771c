package dev.mosey.protocol.text;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/**
 * Normalizes a user's text file, whichever editor saved it. Removes byte order marks, converts
 * UTF-16 and UTF-32 to UTF-8, converts line endings to LF, and strips trailing NUL and Ctrl-Z
 * bytes. Rejects a file whose encoding is ambiguous.
 */
public final class SavedText {
  private static final int SETTINGS_BYTES_MAX = 16 << 20;
  private static final char BOM = '\ufeff';
  private static final char CTRL_Z = 0x1a;
  private static final Charset UTF_32BE = Charset.forName("UTF-32BE");
  private static final Charset UTF_32LE = Charset.forName("UTF-32LE");

  private SavedText() {}

  /**
   * Returns the lines without their terminators.
   *
   * @throws NotText if the encoding cannot be determined
   */
  public static List<String> lines(byte[] content) throws NotText {
    return text(content).lines().toList();
  }

  /**
   * Returns the whole text with LF line endings, without adding a final newline.
   *
   * @throws NotText if the encoding cannot be determined
   */
  public static String text(byte[] content) throws NotText {
    String text = decodeUtf8Strictly(plain(content)).replace('\r', '\n');
    // Concatenated files may have a byte order mark before each part.
    return text.indexOf(BOM) < 0 ? text : text.replace("\n" + BOM, "\n");
  }

  /**
   * Returns the normalized bytes, to be passed to a program. Characters in a legacy encoding and
   * lone carriage returns in an LF file are preserved.
   *
   * @throws NotText if the file has NUL bytes that no encoding explains
   */
  public static byte[] plain(byte[] content) throws NotText {
    byte[] text = toUtf8(content);
    int end = text.length;
    while (end > 0 && (text[end - 1] == 0 || text[end - 1] == CTRL_Z)) {
      end--;
    }
    int nulIndex = indexOf(text, (byte) 0, end);
    if (nulIndex < end) {
      throw new NotText(
          lineAt(text, nulIndex), "not a text file: found a NUL byte", /* hintTemplate= */ null);
    }
    return normalizeLineEndings(text, end);
  }

  private static byte[] toUtf8(byte[] content) throws NotText {
    if (startsWith(content, 0xef, 0xbb, 0xbf)) {
      return Arrays.copyOfRange(content, 3, content.length);
    }
    if (startsWith(content, 0, 0, 0xfe, 0xff)) {
      return transcodeAfterBom(content, 4, UTF_32BE);
    }
    if (startsWith(content, 0xff, 0xfe, 0, 0) && content.length % 4 == 0) {
      return transcodeAfterBom(content, 4, UTF_32LE);
    }
    if (startsWith(content, 0xfe, 0xff)) {
      return transcodeAfterBom(content, 2, StandardCharsets.UTF_16BE);
    }
    if (startsWith(content, 0xff, 0xfe)) {
      return transcodeAfterBom(content, 2, StandardCharsets.UTF_16LE);
    }
    String utf16Text = detectUtf16(content);
    return utf16Text == null ? content : utf16Text.getBytes(StandardCharsets.UTF_8);
  }

  private static byte[] transcodeAfterBom(byte[] content, int bomLength, Charset encoding)
      throws NotText {
    String text = tryDecode(content, bomLength, encoding);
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
  private static String detectUtf16(byte[] content) {
    int end = content.length;
    while (end > 0 && content[end - 1] == 0) {
      end--;
    }
    boolean isPlainText =
        indexOf(content, (byte) 0, end) == end
            && !hasControlCharacters(decodeLatin1(content, 0, end));
    if (isPlainText || content.length % 2 != 0 || isTextWithStrayNuls(content, end)) {
      return null;
    }
    String result = null;
    for (Charset charset : List.of(StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
      String text = tryDecode(content, 0, charset);
      boolean hasLineBreak = text != null && (text.indexOf('\n') >= 0 || text.indexOf('\r') >= 0);
      if (hasLineBreak && !hasControlCharacters(text.replaceFirst("\0+$", ""))) {
        if (result != null) {
          return null;
        }
        result = text;
      }
    }
    return result;
  }

  /**
   * True if the data is UTF-8 text apart from a few NULs, such as string terminators. In UTF-16,
   * every other byte would be NUL.
   */
  private static boolean isTextWithStrayNuls(byte[] content, int end) {
    byte[] nonNulBytes = new byte[end];
    int count = 0;
    for (int i = 0; i < end; i++) {
      if (content[i] != 0) {
        nonNulBytes[count++] = content[i];
      }
    }
    String text = tryDecode(Arrays.copyOf(nonNulBytes, count), 0, StandardCharsets.UTF_8);
    return text != null && !hasControlCharacters(text) && 4 * (end - count) < end;
  }

  private static boolean hasControlCharacters(String text) {
    return text.chars().anyMatch(c -> c < ' ' && "\t\n\r\f\033\032".indexOf(c) < 0);
  }

  private static String decodeLatin1(byte[] bytes, int from, int to) {
    return new String(bytes, from, to - from, StandardCharsets.ISO_8859_1);
  }

  private static String tryDecode(byte[] content, int from, Charset encoding) {
    try {
      ByteBuffer bytes = ByteBuffer.wrap(content, from, content.length - from);
      return encoding.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      return null;
    }
  }

  private static String decodeUtf8Strictly(byte[] text) throws NotText {
    String result = tryDecode(text, 0, StandardCharsets.UTF_8);
    if (result != null) {
      return result;
    }
    int line = 0;
    for (String rawLine : decodeLatin1(text, 0, text.length).split("[\r\n]", -1)) {
      line++;
      byte[] bytes = rawLine.getBytes(StandardCharsets.ISO_8859_1);
      if (tryDecode(bytes, 0, StandardCharsets.UTF_8) == null) {
        String excerpt = new String(bytes, StandardCharsets.UTF_8).strip();
        throw new NotText(
            line,
            "'"
                + (excerpt.length() > 60 ? excerpt.substring(0, 60) + "..." : excerpt)
                + "' is not valid UTF-8",
            "if the file comes from an older Windows, convert it with 'iconv -f WINDOWS-1252 -t"
                + " UTF-8 FILE'");
      }
    }
    throw new IllegalStateException("the text is not valid UTF-8, but no invalid line was found");
  }

  /** Converts CRLF to LF. A lone CR counts as a line ending only if the text has no LF. */
  private static byte[] normalizeLineEndings(byte[] text, int end) {
    boolean hasLineFeed = indexOf(text, (byte) '\n', end) < end;
    if (indexOf(text, (byte) '\r', end) == end) {
      return end == text.length ? text : Arrays.copyOf(text, end);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream(end);
    for (int i = 0; i < end; i++) {
      if (text[i] != '\r') {
        out.write(text[i]);
      } else if (!hasLineFeed) {
        out.write('\n');
      } else if (i + 1 == end || text[i + 1] != '\n') {
        out.write('\r');
      }
    }
    return out.toByteArray();
  }

  private static boolean startsWith(byte[] content, int... prefix) {
    boolean matches = content.length >= prefix.length;
    for (int i = 0; matches && i < prefix.length; i++) {
      matches = content[i] == (byte) prefix[i];
    }
    return matches;
  }

  private static int indexOf(byte[] text, byte target, int end) {
    int i = 0;
    while (i < end && text[i] != target) {
      i++;
    }
    return i;
  }

  private static int lineAt(byte[] text, int offset) {
    int line = 1;
    for (int i = 0; i < offset; i++) {
      line += text[i] == '\n' || text[i] == '\r' && text[i + 1] != '\n' ? 1 : 0;
    }
    return line;
  }

  /** Reads and decodes a file of settings, which may have at most 16 MiB. */
  public static String read(Path file) throws IOException, NotText {
    try (InputStream in = Files.newInputStream(file)) {
      byte[] content = in.readNBytes(SETTINGS_BYTES_MAX + 1);
      if (content.length > SETTINGS_BYTES_MAX) {
        throw new TooLargeException();
      }
      return text(content);
    }
  }

  /** Signals that a file exceeds the limit of {@link #read}. */
  public static final class TooLargeException extends IOException {
    private static final long serialVersionUID = 1L;

    private TooLargeException() {
      super("it is larger than 16 MiB");
    }
  }
}
