package dev.mosey.tools;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * A file named on the command line, where {@code -} means standard input.
 *
 * @param caller the invoking process
 * @param named the name as given
 */
public record FileArgument(Caller caller, String named) {
  private static final int PART_BYTES = 1 << 20;

  /** Returns the name to use in messages. */
  public String called() {
    return named.equals("-") ? "standard input" : named;
  }

  public byte[] bytes() {
    try {
      return named.equals("-")
          ? caller.in().readAllBytes()
          : Files.readAllBytes(caller.file(named));
    } catch (NoSuchFileException missing) {
      throw Failure.refused("no such file: '" + named + "'", null);
    } catch (IOException unreadable) {
      throw Failure.refused("cannot read '" + named + "': " + FileTrouble.why(unreadable), null);
    }
  }

  /** Reads all lines, detecting the encoding and line endings. */
  public List<String> lines() {
    return lines(null);
  }

  /**
   * Reads all lines.
   *
   * @param ofZeros the hint to show if the file contains NUL bytes
   */
  public List<String> lines(String ofZeros) {
    List<String> all = new ArrayList<>();
    lines(ofZeros, all::addAll);
    return all;
  }

  /** Reads the lines in batches, because the whole file may not fit in memory. */
  public void lines(String ofZeros, Consumer<List<String>> reader) {
    int[] before = {0};
    parts(
        '\n',
        part -> {
          List<String> lines = lines(ofZeros, part, before[0]);
          before[0] += lines.size();
          reader.accept(lines);
        });
  }

  private List<String> lines(String ofZeros, byte[] saved, int before) {
    try {
      if (ofZeros != null && isOneNameWithLineEnds(saved)) {
        throw Failure.refused(called() + ": not a text file: the last byte is NUL", ofZeros);
      }
      return SavedText.lines(saved);
    } catch (NotText unclear) {
      throw refusal(unclear.behind(before), ofZeros);
    }
  }

  /**
   * Reads the content in chunks that end at a delimiter. Content without single-byte delimiters,
   * such as UTF-16, can only be decoded as a whole and is passed as one chunk.
   */
  public void parts(char end, Consumer<byte[]> reader) {
    try {
      if (named.equals("-")) {
        readParts(caller.in(), end, reader);
        return;
      }
      try (InputStream in = Files.newInputStream(caller.file(named))) {
        readParts(in, end, reader);
      }
    } catch (NoSuchFileException missing) {
      throw Failure.refused("no such file: '" + named + "'", null);
    } catch (IOException unreadable) {
      throw Failure.refused("cannot read '" + named + "': " + FileTrouble.why(unreadable), null);
    }
  }

  private static void readParts(InputStream in, char end, Consumer<byte[]> reader)
      throws IOException {
    byte[] part = in.readNBytes(PART_BYTES);
    boolean isPlain = end == 0 || lastEnd(part, '\0') == 0;
    if (part.length < PART_BYTES || !isPlain || lastEnd(part, end) == 0) {
      reader.accept(joined(part, in.readAllBytes()));
      return;
    }
    while (part.length > 0) {
      int ends = lastEnd(part, end);
      if (ends > 0) {
        reader.accept(Arrays.copyOf(part, ends));
      }
      byte[] rest = Arrays.copyOfRange(part, ends, part.length);
      byte[] more = in.readNBytes(PART_BYTES);
      if (more.length == 0 && rest.length > 0) {
        reader.accept(rest);
      }
      part = more.length == 0 ? more : joined(rest, more);
    }
  }

  private static int lastEnd(byte[] part, char end) {
    int at = part.length;
    while (at > 0 && part[at - 1] != end) {
      at--;
    }
    return at;
  }

  private static byte[] joined(byte[] one, byte[] next) {
    byte[] both = Arrays.copyOf(one, one.length + next.length);
    System.arraycopy(next, 0, both, one.length, next.length);
    return both;
  }

  /**
   * Detects {@code find -print0} output with a single name that contains newlines. Output with
   * several names has embedded NUL bytes and is already rejected as binary.
   */
  private static boolean isOneNameWithLineEnds(byte[] saved) {
    String bytes = new String(saved, StandardCharsets.ISO_8859_1);
    boolean ends = bytes.indexOf('\0') == bytes.length() - 1 && !bytes.endsWith("\n\0");
    return ends && bytes.indexOf('\n') >= 0;
  }

  /** Returns the error to report for a file that is not text. */
  public Failure refusal(NotText unclear, String ofZeros) {
    return Failure.refused(unclear.what(called()), unclear.hint(named, ofZeros));
  }
}
