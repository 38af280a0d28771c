package dev.mosey.node.host.live;

import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.id.Sha256;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Detects this machine's CPU flags and system libraries, which determine the live images it can
 * restore.
 */
final class CompatibilityProbe {
  private static final List<String> LIBC_PATHS =
      List.of("/lib/x86_64-linux-gnu/libc.so.6", "/lib64/libc.so.6", "/lib/ld-musl-x86_64.so.1");

  private static final String GLIBC_BANNER = "GNU C Library (";

  /**
   * Matches, for example, {@code GNU C Library (Debian GLIBC 2.36-9+deb12u10) stable release
   * version 2.36.}
   */
  private static final Pattern GLIBC_VERSION =
      Pattern.compile(
          Pattern.quote(GLIBC_BANNER) + "([A-Za-z]+)[^)]*\\) [a-z ]*version ([0-9]+\\.[0-9]+)");

  private CompatibilityProbe() {}

  /** Defers detection until first use. */
  private static final class Holder {
    private static final MachineCompatibility INSTANCE = detect();
  }

  static MachineCompatibility localMachine() {
    return Holder.INSTANCE;
  }

  private static MachineCompatibility detect() {
    for (String name : LIBC_PATHS) {
      try {
        Path file = Path.of(name).toRealPath();
        byte[] library = Files.readAllBytes(file);
        return MachineCompatibility.of(
            cpuFlags(), libcName(library), libraryFingerprint(file.getParent()));
      } catch (IOException e) {
        // Try the next distribution's path.
      }
    }
    return MachineCompatibility.of(cpuFlags(), "unknown", "unknown");
  }

  /**
   * Hashes all shared libraries in the directory, since a program may have mapped any of them. Uses
   * names, sizes and modification times, which packages preserve; reading the contents would
   * dominate the daemon's startup time.
   */
  static String libraryFingerprint(Path directory) throws IOException {
    SortedMap<String, String> libraries = new TreeMap<>();
    ChangingTree.forEachFile(
        directory,
        Set.of(FileVisitOption.FOLLOW_LINKS),
        /* depthMax= */ 1,
        (file, attributes) -> {
          String name = file.getFileName().toString();
          if (name.contains(".so")) {
            libraries.put(name, attributes.size() + " " + attributes.lastModifiedTime().toMillis());
          }
        });
    // Most programs map the locale archive, which each machine generates for itself.
    File locales = new File("/usr/lib/locale/locale-archive");
    if (locales.exists()) {
      libraries.put(locales.getName(), locales.length() + " " + locales.lastModified());
    }
    byte[] text = libraries.toString().getBytes(StandardCharsets.UTF_8);
    byte[] digest = Sha256.newDigest().digest(text);
    return HexFormat.of().formatHex(digest, 0, 6);
  }

  /** Returns the C library's vendor and version, such as {@code debian-glibc-2.36}. */
  static String libcName(byte[] library) {
    String text = new String(library, StandardCharsets.ISO_8859_1);
    int bannerIndex = text.indexOf(GLIBC_BANNER);
    Matcher matcher = GLIBC_VERSION.matcher(text.substring(Math.max(0, bannerIndex)));
    return bannerIndex >= 0 && matcher.lookingAt()
        ? matcher.group(1).toLowerCase(Locale.ROOT) + "-glibc-" + matcher.group(2)
        : "other";
  }

  /** A simulated machine can have a CPU of its own. */
  private static Set<String> cpuFlags() {
    Path simulated = Path.of(System.getenv().getOrDefault("MOSEY_PROCFS", "/proc"), "cpuinfo");
    Path file = Files.exists(simulated) ? simulated : Path.of("/proc/cpuinfo");
    try (Stream<String> lines = Files.lines(file, StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith("flags"))
          .findFirst()
          .map(line ->
              Set.copyOf(List.of(line.substring(line.indexOf(':') + 1).strip().split(" +"))))
          .orElse(Set.of());
    } catch (IOException e) {
      return Set.of();
    }
  }
}
