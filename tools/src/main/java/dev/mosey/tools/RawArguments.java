package dev.mosey.tools;

import dev.mosey.protocol.option.Failure;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** The words of a command line as they were typed, where the JVM could not read them. */
public final class RawArguments {
  /** What stands in the place of bytes that could not be read; but it can be typed, too. */
  private static final char REPLACEMENT = '\ufffd';

  private RawArguments() {}

  /** Whether some of them may be others than were typed. */
  public static boolean areDoubtful(List<String> words) {
    return words.stream().anyMatch(word -> word.indexOf(REPLACEMENT) >= 0);
  }

  /**
   * The last words of this process's command line, whatever its locale.
   *
   * @param read the same as the JVM read them
   * @throws Failure wrong usage: one is not valid UTF-8, as all is that nodes are told
   */
  static List<String> ofThisProcess(List<String> read) {
    if (!areDoubtful(read)) {
      return read;
    }
    try {
      byte[] line = Files.readAllBytes(Path.of("/proc/self/cmdline"));
      // A byte is a letter here, so that nothing is lost; each word ends with a zero.
      String[] all = new String(line, StandardCharsets.ISO_8859_1).split("\0", -1);
      int end = all.length - 1;
      return Arrays.asList(all).subList(end - read.size(), end).stream()
          .map(RawArguments::text)
          .toList();
    } catch (IOException unknown) {
      return read;
    }
  }

  private static String text(String bytes) {
    byte[] typed = bytes.getBytes(StandardCharsets.ISO_8859_1);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(typed)).toString();
    } catch (CharacterCodingException notText) {
      throw Failure.usage(
          "'" + new String(typed, StandardCharsets.UTF_8) + "' is not valid UTF-8",
          "arguments must be UTF-8; if this is a file name, rename the file");
    }
  }
}
