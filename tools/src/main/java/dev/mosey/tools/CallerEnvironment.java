package dev.mosey.tools;

import dev.mosey.protocol.job.ByteText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * What a caller's process has and a program that runs for it elsewhere gets: variables, umask,
 * limits and directory. The native front, and a launcher without it, tell them as they were before
 * any shell or JVM has changed them: one string for each variable, then the kernel's table of
 * limits.
 */
public final class CallerEnvironment {
  /** The variable by which a program elsewhere is given the caller's umask, in octal digits. */
  public static final String UMASK = "MOSEY_UMASK";

  /** The same for soft limits, like {@code stack=8388608 core=0}. */
  public static final String LIMITS = "MOSEY_LIMITS";

  /** Names the descriptor from which this process can read them. */
  private static final String TOLD = "MOSEY_CALLER";

  private static final Pattern LIMIT =
      Pattern.compile("^Max (.+?) {2,}(\\d+|unlimited) ", Pattern.MULTILINE);

  /**
   * Those of one process, by the kernel's name. What counts for all processes of a user together,
   * or for the memory that a machine's drivers lock, is each machine's own.
   */
  private static final Map<String, String> LIMIT_NAMES =
      Map.of(
          "cpu time", "cpu",
          "file size", "fsize",
          "data size", "data",
          "stack size", "stack",
          "core file size", "core",
          "open files", "nofile",
          "address space", "as");

  private CallerEnvironment() {}

  /** Of this very process, or rather of what became it. */
  static Map<String, String> ofThisProcess() {
    Map<String, String> variables = told(System.getenv(TOLD));
    if (!variables.containsKey(UMASK)) {
      try (Stream<String> facts = Files.lines(Path.of("/proc/self/status"))) {
        facts
            .filter(line -> line.startsWith("Umask:"))
            .forEach(line -> variables.put(UMASK, line.substring("Umask:".length()).strip()));
      } catch (IOException | UncheckedIOException unknown) {
        // Then it is the one of whatever runs the program.
      }
    }
    return variables;
  }

  private static Map<String, String> told(String descriptor) {
    Map<String, String> own = new LinkedHashMap<>(System.getenv());
    own.keySet().removeAll(List.of(UMASK, LIMITS, TOLD));
    if (descriptor == null) {
      return own;
    }
    try {
      Map<String, String> told = read(Files.readString(Path.of("/proc/self/fd", descriptor)));
      return told.isEmpty() ? own : told;
    } catch (IOException | IllegalArgumentException notTold) {
      return own;
    }
  }

  /** The environment that is told in hexadecimal digits, each string ended by a zero. */
  public static Map<String, String> read(String digits) {
    byte[] bytes = HexFormat.of().parseHex(digits.replaceAll("\\s", ""));
    List<byte[]> strings = new ArrayList<>();
    int from = 0;
    for (int at = 0; at <= bytes.length; at++) {
      if (at == bytes.length || bytes[at] == 0) {
        strings.add(Arrays.copyOfRange(bytes, from, at));
        from = at + 1;
      }
    }
    return of(strings);
  }

  /** The environment that these strings are, with umask and limits as variables. */
  public static Map<String, String> of(List<byte[]> strings) {
    Map<String, String> variables = new LinkedHashMap<>();
    String limits = "";
    for (byte[] string : strings) {
      String text = ByteText.of(string);
      int equals = text.indexOf('=');
      if (equals > 0) {
        variables.put(text.substring(0, equals), text.substring(equals + 1));
      } else if (text.startsWith("Limit ")) {
        limits = limits(text);
      }
    }
    variables.remove(TOLD);
    variables.remove(LIMITS);
    if (!limits.isEmpty()) {
      variables.put(LIMITS, limits);
    }
    return variables;
  }

  private static String limits(String table) {
    List<String> limits = new ArrayList<>();
    Matcher line = LIMIT.matcher(table);
    while (line.find()) {
      String name = LIMIT_NAMES.get(line.group(1));
      if (name != null) {
        limits.add(name + "=" + line.group(2));
      }
    }
    return String.join(" ", limits);
  }

  /**
   * Where a process is, as its shell calls it: with the links over which it came there, which other
   * machines may have too.
   */
  public static Path directory(long pid, Path physical, Map<String, String> environment) {
    try {
      Path called = Path.of(environment.getOrDefault("PWD", ""));
      boolean plain = called.isAbsolute() && called.equals(called.normalize());
      boolean here = plain && Files.isSameFile(called, Path.of("/proc/" + pid + "/cwd"));
      return here ? called : physical;
    } catch (IOException | InvalidPathException elsewhere) {
      return physical;
    }
  }
}
