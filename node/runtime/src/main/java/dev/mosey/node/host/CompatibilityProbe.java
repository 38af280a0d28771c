package dev.mosey.node.host;

import dev.mosey.policy.balance.MachineCompatibility;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Detects this machine's CPU flags and system libraries, which determine the live images it can
 * restore.
 */
final class CompatibilityProbe {
  private static final List<String> LIBRARIES =
      List.of("/lib/x86_64-linux-gnu/libc.so.6", "/lib64/libc.so.6", "/lib/ld-musl-x86_64.so.1");

  private static final String BANNER = "GNU C Library (";

  /**
   * Matches, for example, {@code GNU C Library (Debian GLIBC 2.36-9+deb12u10) stable release
   * version 2.36.}
   */
  private static final Pattern GLIBC =
      Pattern.compile(
          Pattern.quote(BANNER) + "([A-Za-z]+)[^)]*\\) [a-z ]*version ([0-9]+\\.[0-9]+)");

  private CompatibilityProbe() {}

  /** Defers detection until first use. */
  private static final class Here {
    private static final MachineCompatibility KIND = find();
  }

  static MachineCompatibility here() {
    return Here.KIND;
  }

  private static MachineCompatibility find() {
    for (String name : LIBRARIES) {
      try {
        Path file = Path.of(name).toRealPath();
        byte[] library = Files.readAllBytes(file);
        return MachineCompatibility.of(flags(), nameOf(library), build(file.getParent()));
      } catch (IOException elsewhere) {
        // Try the next distribution's path.
      }
    }
    return MachineCompatibility.of(flags(), "unknown", "unknown");
  }

  /**
   * Hashes all shared libraries in the directory, since a program may have mapped any of them. Uses
   * names, sizes and modification times, which packages preserve; reading the contents would
   * dominate the daemon's startup time.
   */
  static String build(Path folder) throws IOException {
    SortedMap<String, String> libraries = new TreeMap<>();
    BiPredicate<Path, BasicFileAttributes> note =
        (file, is) -> {
          String name = file.getFileName().toString();
          if (name.contains(".so")) {
            libraries.put(name, is.size() + " " + is.lastModifiedTime().toMillis());
          }
          return false;
        };
    // Files.find passes the attributes to the predicate, so each file needs only one stat call.
    try (Stream<Path> none = Files.find(folder, 1, note, FileVisitOption.FOLLOW_LINKS)) {
      none.forEach(file -> {});
      byte[] text = libraries.toString().getBytes(StandardCharsets.UTF_8);
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(text);
      return HexFormat.of().formatHex(digest, 0, 6);
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException("SHA-256 is not available in this JDK", missing);
    }
  }

  /** Returns the C library's vendor and version, such as {@code debian-glibc-2.36}. */
  static String nameOf(byte[] library) {
    String text = new String(library, StandardCharsets.ISO_8859_1);
    int begin = text.indexOf(BANNER);
    Matcher glibc = GLIBC.matcher(text.substring(Math.max(0, begin)));
    return begin >= 0 && glibc.lookingAt()
        ? glibc.group(1).toLowerCase(Locale.ROOT) + "-glibc-" + glibc.group(2)
        : "other";
  }

  private static Set<String> flags() {
    try (Stream<String> lines =
        Files.lines(Path.of("/proc/cpuinfo"), StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith("flags"))
          .findFirst()
          .map(
              line ->
                  Set.copyOf(List.of(line.substring(line.indexOf(':') + 1).strip().split(" +"))))
          .orElse(Set.of());
    } catch (IOException unknown) {
      return Set.of();
    }
  }
}
