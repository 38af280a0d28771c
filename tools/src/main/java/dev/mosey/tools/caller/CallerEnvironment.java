package dev.mosey.tools.caller;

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
 * Reads the process state that a remote program inherits from the caller: environment variables,
 * umask, resource limits and working directory. The native front end, or the launcher script,
 * captures this state before a shell or JVM can change it. The format is one string per variable,
 * followed by the kernel's table of limits.
 */
public final class CallerEnvironment {
  /** The variable that passes the caller's umask, in octal, to a remote program. */
  public static final String UMASK = "MOSEY_UMASK";

  /** The variable that passes the caller's soft limits, such as {@code stack=8388608 core=0}. */
  public static final String LIMITS = "MOSEY_LIMITS";

  /** The variable that holds the file descriptor from which to read the captured state. */
  private static final String DESCRIPTOR_VARIABLE = "MOSEY_CALLER";

  private static final Pattern LIMIT_LINE =
      Pattern.compile("^Max (.+?) {2,}(\\d+|unlimited) ", Pattern.MULTILINE);

  /**
   * Maps the kernel's names of the propagated limits to short names. Per-user limits and the
   * locked-memory limit are specific to each machine and are not propagated.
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

  /** Returns the environment with which the current process was launched, including the umask. */
  public static Map<String, String> ofThisProcess() {
    Map<String, String> variables = readCaptured(System.getenv(DESCRIPTOR_VARIABLE));
    if (!variables.containsKey(UMASK)) {
      try (Stream<String> statusLines = Files.lines(Path.of("/proc/self/status"))) {
        statusLines
            .filter(line -> line.startsWith("Umask:"))
            .forEach(line -> variables.put(UMASK, line.substring("Umask:".length()).strip()));
      } catch (IOException | UncheckedIOException e) {
        // The program then inherits the umask of the process that starts it.
      }
    }
    return variables;
  }

  private static Map<String, String> readCaptured(String descriptor) {
    Map<String, String> jvmVariables = new LinkedHashMap<>(System.getenv());
    jvmVariables.keySet().removeAll(List.of(UMASK, LIMITS, DESCRIPTOR_VARIABLE));
    if (descriptor == null) {
      return jvmVariables;
    }
    try {
      Map<String, String> capturedVariables =
          decodeHex(Files.readString(Path.of("/proc/self/fd", descriptor)));
      return capturedVariables.isEmpty() ? jvmVariables : capturedVariables;
    } catch (IOException | IllegalArgumentException e) {
      return jvmVariables;
    }
  }

  /** Decodes an environment from hex-encoded, NUL-terminated strings. */
  public static Map<String, String> decodeHex(String hex) {
    byte[] bytes = HexFormat.of().parseHex(hex.replaceAll("\\s", ""));
    List<byte[]> strings = new ArrayList<>();
    int start = 0;
    for (int i = 0; i <= bytes.length; i++) {
      if (i == bytes.length || bytes[i] == 0) {
        strings.add(Arrays.copyOfRange(bytes, start, i));
        start = i + 1;
      }
    }
    return of(strings);
  }

  /** Builds an environment from the captured strings, with the umask and limits as variables. */
  public static Map<String, String> of(List<byte[]> strings) {
    Map<String, String> variables = new LinkedHashMap<>();
    String limits = "";
    for (byte[] string : strings) {
      String text = ByteText.of(string);
      int equalsIndex = text.indexOf('=');
      if (equalsIndex > 0) {
        variables.put(text.substring(0, equalsIndex), text.substring(equalsIndex + 1));
      } else if (text.startsWith("Limit ")) {
        limits = parseLimits(text);
      }
    }
    variables.remove(DESCRIPTOR_VARIABLE);
    variables.remove(LIMITS);
    if (!limits.isEmpty()) {
      variables.put(LIMITS, limits);
    }
    return variables;
  }

  private static String parseLimits(String table) {
    List<String> limits = new ArrayList<>();
    Matcher matcher = LIMIT_LINE.matcher(table);
    while (matcher.find()) {
      String name = LIMIT_NAMES.get(matcher.group(1));
      if (name != null) {
        limits.add(name + "=" + matcher.group(2));
      }
    }
    return String.join(" ", limits);
  }

  /**
   * Returns the logical working directory ({@code PWD}) of a process if it is valid, otherwise the
   * physical one. The logical path keeps symbolic links, which other machines may have as well.
   */
  public static Path logicalDirectory(long pid, Path physical, Map<String, String> environment) {
    try {
      Path logical = Path.of(environment.getOrDefault("PWD", ""));
      boolean isNormalized = logical.isAbsolute() && logical.equals(logical.normalize());
      boolean isCurrent =
          isNormalized && Files.isSameFile(logical, Path.of("/proc/" + pid + "/cwd"));
      return isCurrent ? logical : physical;
    } catch (IOException | InvalidPathException e) {
      return physical;
    }
  }
}
