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
  public static boolean mayBeGarbled(List<String> arguments) {
    return arguments.stream().anyMatch(argument -> argument.indexOf(REPLACEMENT) >= 0);
  }

  /**
   * Returns the trailing arguments of this process, decoded as UTF-8 regardless of the locale.
   *
   * @param jvmArguments the same arguments as decoded by the JVM
   * @throws Failure a usage error if an argument is not valid UTF-8, which nodes require
   */
  static List<String> ofThisProcess(List<String> jvmArguments) {
    if (!mayBeGarbled(jvmArguments)) {
      return jvmArguments;
    }
    try {
      byte[] commandLine = Files.readAllBytes(Path.of("/proc/self/cmdline"));
      // ISO 8859-1 preserves every byte. Each argument is NUL-terminated.
      String[] argv = new String(commandLine, StandardCharsets.ISO_8859_1).split("\0", -1);
      int end = argv.length - 1;
      return Arrays.asList(argv).subList(end - jvmArguments.size(), end).stream()
          .map(RawArguments::decodeUtf8)
          .toList();
    } catch (IOException e) {
      return jvmArguments;
    }
  }

  private static String decodeUtf8(String latin1) {
    byte[] rawBytes = latin1.getBytes(StandardCharsets.ISO_8859_1);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(rawBytes)).toString();
    } catch (CharacterCodingException e) {
      throw Failure.usage(
          "'" + new String(rawBytes, StandardCharsets.UTF_8) + "' is not valid UTF-8",
          "arguments must be UTF-8; if this is a file name, rename the file");
    }
  }
}
