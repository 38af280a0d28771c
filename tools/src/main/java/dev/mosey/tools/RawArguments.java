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

/** Recovers command-line arguments that the JVM could not decode in its locale. */
public final class RawArguments {
  /** The JVM substitutes this character for undecodable bytes, but a user can also type it. */
  private static final char REPLACEMENT = '\ufffd';

  private RawArguments() {}

  /** True if any argument may have been decoded incorrectly. */
  public static boolean areDoubtful(List<String> words) {
    return words.stream().anyMatch(word -> word.indexOf(REPLACEMENT) >= 0);
  }

  /**
   * Returns the trailing arguments of this process, decoded as UTF-8 regardless of the locale.
   *
   * @param read the same arguments as decoded by the JVM
   * @throws Failure a usage error if an argument is not valid UTF-8, which nodes require
   */
  static List<String> ofThisProcess(List<String> read) {
    if (!areDoubtful(read)) {
      return read;
    }
    try {
      byte[] line = Files.readAllBytes(Path.of("/proc/self/cmdline"));
      // ISO 8859-1 preserves every byte. Each argument is NUL-terminated.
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
