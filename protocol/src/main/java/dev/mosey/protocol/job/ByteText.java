package dev.mosey.protocol.job;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;

/**
 * Represents arbitrary bytes, such as an environment variable, as a string without loss. Valid
 * UTF-8 is decoded normally. Every other byte becomes an unpaired surrogate from U+DC80 to U+DCFF,
 * which valid text never contains but JSON can carry.
 */
public final class ByteText {
  private static final int ESCAPE_BASE = 0xdc00;
  private static final int ESCAPE_MIN = ESCAPE_BASE + 0x80;
  private static final int ESCAPE_MAX = ESCAPE_BASE + 0xff;

  private ByteText() {}

  /** Decodes the bytes, escaping those that are not valid UTF-8. */
  public static String of(byte[] bytes) {
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    CharBuffer out = CharBuffer.allocate(bytes.length);
    CoderResult result = decoder.decode(in, out, true);
    while (result.isError()) {
      for (int i = 0; i < result.length(); i++) {
        out.put((char) (ESCAPE_BASE + (in.get() & 0xff)));
      }
      result = decoder.reset().decode(in, out, true);
    }
    return out.flip().toString();
  }

  /** Returns the original bytes that the string represents. */
  public static byte[] bytes(String text) {
    if (isText(text)) {
      return text.getBytes(StandardCharsets.UTF_8);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream(text.length() + 16);
    text.codePoints()
        .forEach(codePoint -> {
          if (isEscapedByte(codePoint)) {
            out.write(codePoint - ESCAPE_BASE);
          } else {
            out.writeBytes(Character.toString(codePoint).getBytes(StandardCharsets.UTF_8));
          }
        });
    return out.toByteArray();
  }

  /** True if the string contains no escaped bytes. */
  public static boolean isText(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (isEscapedByte(text.charAt(i)) && isEscapedByte(text.codePointBefore(i + 1))) {
        return false;
      }
    }
    return true;
  }

  private static boolean isEscapedByte(int codePoint) {
    return codePoint >= ESCAPE_MIN && codePoint <= ESCAPE_MAX;
  }
}
