package dev.mosey.node.files.wire;

import java.net.URI;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Converts paths to strings with one character for each byte. Only URIs expose a path's bytes. */
public final class RawPaths {
  private static final Path ROOT = Path.of("/");

  private RawPaths() {}

  public static String of(Path path) {
    String text = path.toString();
    if (isAscii(text)) {
      return text;
    }
    String escaped =
        ROOT.resolve(path).toUri().getRawPath().replaceFirst("/$", "").replace("+", "%2B");
    return URLDecoder.decode(escaped, StandardCharsets.ISO_8859_1)
        .substring(path.isAbsolute() ? 0 : 1);
  }

  public static Path toPath(String raw) {
    if (isAscii(raw)) {
      return Path.of(raw);
    }
    boolean isAbsolute = raw.startsWith("/");
    String escaped =
        URLEncoder.encode(raw, StandardCharsets.ISO_8859_1).replace("+", "%20").replace("%2F", "/");
    Path path = Path.of(URI.create((isAbsolute ? "file://" : "file:///") + escaped));
    return isAbsolute ? path : path.subpath(0, path.getNameCount());
  }

  /** Returns the place of an absolute path below another root directory. */
  public static Path below(Path root, String raw) {
    return root.resolve(toPath(raw.substring(1)));
  }

  private static boolean isAscii(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) > Byte.MAX_VALUE) {
        return false;
      }
    }
    return true;
  }
}
