package dev.mosey.tools.caller;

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
 * @param name the name as given
 */
public record FileArgument(Caller caller, String name) {
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int FILE_BYTES_MAX = 2000 << 20;

  /** The limit for text that must be in memory at once. */
  public static final int TEXT_BYTES_MAX = 128 << 20;

  private interface Reading {
    void accept(InputStream in) throws IOException;
  }

  /** Returns the name to use in messages. */
  public String displayName() {
    return name.equals("-") ? "standard input" : name;
  }

  public byte[] readBytes() {
    return readBytes(FILE_BYTES_MAX);
  }

  /** Reads the content, and fails as soon as it exceeds the limit. */
  public byte[] readBytes(int bytesMax) {
    List<byte[]> content = new ArrayList<>();
    read(in -> content.add(readRest(in, bytesMax)));
    return content.getFirst();
  }

  private byte[] readRest(InputStream in, int bytesMax) throws IOException {
    byte[] content = in.readNBytes(bytesMax);
    if (content.length == bytesMax && in.read() >= 0) {
      throw tooLarge(bytesMax);
    }
    return content;
  }

  private Failure tooLarge(int bytesMax) {
    return Failure.refused(
        displayName()
            + " is too large: the limit is "
            + (bytesMax < 1 << 20 ? bytesMax + " bytes" : (bytesMax >> 20) + " MiB"),
        "check that this is the intended file");
  }

  /** Reads all lines, detecting the encoding and line endings. */
  public List<String> readLines() {
    return readLines(null);
  }

  /**
   * Reads all lines.
   *
   * @param nulHint the hint to show if the file contains NUL bytes
   */
  public List<String> readLines(String nulHint) {
    return decodeLines(nulHint, readBytes(TEXT_BYTES_MAX), 0);
  }

  /** Reads the lines in batches, because the whole file may not fit in memory. */
  public void readLines(String nulHint, Consumer<List<String>> consumer) {
    int[] linesRead = {0};
    readChunks(
        '\n',
        chunk -> {
          List<String> lines = decodeLines(nulHint, chunk, linesRead[0]);
          linesRead[0] += lines.size();
          consumer.accept(lines);
        });
  }

  private List<String> decodeLines(String nulHint, byte[] content, int linesRead) {
    try {
      if (nulHint != null && isSingleNameWithNewlines(content)) {
        throw Failure.refused(displayName() + ": not a text file: the last byte is NUL", nulHint);
      }
      return SavedText.lines(content);
    } catch (NotText e) {
      throw notTextFailure(e.behind(linesRead), nulHint);
    }
  }

  /**
   * Reads the content in chunks that end at a delimiter. Content without single-byte delimiters,
   * such as UTF-16, can only be decoded as a whole and is passed as one chunk.
   */
  public void readChunks(char delimiter, Consumer<byte[]> consumer) {
    read(in -> splitIntoChunks(in, delimiter, consumer));
  }

  private void read(Reading reading) {
    try {
      if (name.equals("-")) {
        reading.accept(caller.in());
        return;
      }
      try (InputStream in = Files.newInputStream(caller.resolveOwnFile(name))) {
        reading.accept(in);
      }
    } catch (NoSuchFileException e) {
      throw Failure.refused("no such file: '" + name + "'", /* hint= */ null);
    } catch (IOException e) {
      throw Failure.refused("cannot read '" + name + "': " + FileTrouble.why(e), /* hint= */ null);
    }
  }

  private void splitIntoChunks(InputStream in, char delimiter, Consumer<byte[]> consumer)
      throws IOException {
    byte[] chunk = in.readNBytes(CHUNK_BYTES);
    if (Arrays.equals(chunk, new byte[CHUNK_BYTES])) {
      throw Failure.refused(
          displayName() + " begins with a megabyte of NUL bytes",
          "check that this is the intended file");
    }
    boolean isSplittable = delimiter == 0 || indexAfterLast(chunk, '\0') == 0;
    if (chunk.length < CHUNK_BYTES || !isSplittable || indexAfterLast(chunk, delimiter) == 0) {
      consumer.accept(concat(chunk, readRest(in, TEXT_BYTES_MAX)));
      return;
    }
    while (chunk.length > 0) {
      int completeLength = indexAfterLast(chunk, delimiter);
      if (completeLength > 0) {
        consumer.accept(Arrays.copyOf(chunk, completeLength));
      }
      byte[] remainder = Arrays.copyOfRange(chunk, completeLength, chunk.length);
      if (remainder.length > TEXT_BYTES_MAX) {
        throw tooLarge(TEXT_BYTES_MAX);
      }
      byte[] nextBytes = in.readNBytes(CHUNK_BYTES);
      if (nextBytes.length == 0 && remainder.length > 0) {
        consumer.accept(remainder);
      }
      chunk = nextBytes.length == 0 ? nextBytes : concat(remainder, nextBytes);
    }
  }

  private static int indexAfterLast(byte[] chunk, char delimiter) {
    int index = chunk.length;
    while (index > 0 && chunk[index - 1] != delimiter) {
      index--;
    }
    return index;
  }

  private static byte[] concat(byte[] first, byte[] second) {
    byte[] result = Arrays.copyOf(first, first.length + second.length);
    System.arraycopy(second, 0, result, first.length, second.length);
    return result;
  }

  /**
   * Detects {@code find -print0} output with a single name that contains newlines. Output with
   * several names has embedded NUL bytes and is already rejected as binary.
   */
  private static boolean isSingleNameWithNewlines(byte[] content) {
    String bytes = new String(content, StandardCharsets.ISO_8859_1);
    boolean endsWithOnlyNul = bytes.indexOf('\0') == bytes.length() - 1 && !bytes.endsWith("\n\0");
    return endsWithOnlyNul && bytes.indexOf('\n') >= 0;
  }

  /** Returns the error to report for a file that is not text. */
  public Failure notTextFailure(NotText cause, String nulHint) {
    return Failure.refused(cause.what(displayName()), cause.hint(name, nulHint));
  }
}
