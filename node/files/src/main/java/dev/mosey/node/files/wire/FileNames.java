package dev.mosey.node.files.wire;

import java.nio.charset.StandardCharsets;

/** Converts between text and the helpers' file names, which have one character for each byte. */
public final class FileNames {
  private FileNames() {}

  /** Encodes text as UTF-8. */
  public static String of(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  /** Decodes a name for a one-line message. */
  public static String displayName(String name) {
    return text(name).replaceAll("\\p{Cntrl}", "?");
  }

  /** Decodes a name as UTF-8. */
  public static String text(String name) {
    return new String(name.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }
}
