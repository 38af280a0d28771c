package dev.mosey.tools.caller;

import dev.mosey.protocol.option.Failure;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.zone.ZoneRules;
import java.util.Locale;
import java.util.Map;

/**
 * The state of the process that invoked a tool. Tools access the process only through this record,
 * so the same code works in a single-command JVM, in the resident tool server and in tests.
 *
 * @param environment the environment variables
 * @param directory the absolute working directory
 * @param in standard input
 * @param out standard output; buffered, and flushed when the command finishes
 * @param err standard error
 * @param terminal which standard streams are terminals
 * @param signals the signals sent to the calling process
 */
public record Caller(
    Map<String, String> environment,
    Path directory,
    InputStream in,
    PrintStream out,
    PrintStream err,
    Terminal terminal,
    Signals signals) {
  private static final int COLUMNS_DEFAULT = 80;
  private static final int COLUMNS_MIN = 20;

  /**
   * Describes which standard streams are terminals.
   *
   * @param in true if standard input is a terminal
   * @param out true if standard output is a terminal
   * @param err true if standard error is a terminal
   * @param columns the terminal width, or 0 if unknown
   */
  public record Terminal(boolean in, boolean out, boolean err, int columns) {
    /** No stream is a terminal, as in a script. */
    public static final Terminal NONE =
        new Terminal(/* in= */ false, /* out= */ false, /* err= */ false, 0);

    /** Detects the terminals of the current process from the links in {@code /proc/self/fd}. */
    public static Terminal ofThisProcess() {
      return new Terminal(isTerminal(0), isTerminal(1), isTerminal(2), 0);
    }

    private static boolean isTerminal(int descriptor) {
      try {
        String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
        return target.startsWith("/dev/pts/")
            || target.startsWith("/dev/tty")
            || target.equals("/dev/console");
      } catch (IOException | UnsupportedOperationException e) {
        return false;
      }
    }
  }

  /** Returns an environment variable, or null if it is unset or empty. */
  public String variable(String name) {
    String value = environment.get(name);
    return value == null || value.isEmpty() ? null : value;
  }

  /**
   * Resolves a file name against the caller's directory. The path is normalized unless that would
   * change its meaning, which can happen when {@code ..} follows a symbolic link.
   */
  public Path resolveFile(String name) {
    Path resolved = directory.resolve(name);
    Path normalized = resolved.normalize();
    if (normalized.getNameCount() == resolved.getNameCount() || normalized.getParent() == null) {
      return normalized;
    }
    boolean endsWithDots = resolved.endsWith("..") || resolved.endsWith(".");
    Path resolvedDirectory = endsWithDots ? resolved : resolved.getParent();
    try {
      return Files.isSameFile(resolvedDirectory, endsWithDots ? normalized : normalized.getParent())
          ? normalized
          : resolved;
    } catch (IOException e) {
      return Files.exists(resolvedDirectory) ? resolved : normalized;
    }
  }

  /** Resolves a program's working directory as {@code cd} does, preferring the logical path. */
  public Path resolveDirectory(String name) {
    Path normalized = directory.resolve(name).normalize();
    return Files.isDirectory(normalized) ? normalized : resolveFile(name);
  }

  /**
   * Resolves a file that this JVM opens for the caller. The tool server reaches the caller's
   * descriptors, such as the result of {@code <(...)}, through /proc.
   */
  public Path resolveOwnFile(String name) {
    if (signals.pid() == 0) {
      return resolveFile(name);
    }
    String descriptors = "/proc/" + signals.pid() + "/fd/";
    return resolveFile(
        name.equals("/dev/stdin")
            ? descriptors + 0
            : name.replaceFirst("^/(dev|proc/self)/fd/", descriptors));
  }

  /**
   * Returns the caller's directory for use as a program's working directory. Paths are sent to
   * nodes as text, so a path that is not valid UTF-8 would leave the job waiting for a directory
   * that no node has.
   *
   * @throws Failure a usage error if the directory cannot be found by its path
   */
  public Path workingDirectory() {
    if (Files.notExists(directory)) {
      throw Failure.usage(
          "cannot find the current directory by its path '" + directory + "'",
          "check that it exists and its path is valid UTF-8, or choose another with --cwd DIR");
    }
    return directory;
  }

  /**
   * Returns the maximum length of an output line, which is unlimited unless stdout is a terminal.
   */
  public int lineWidth() {
    return terminal.out() ? columns() : Integer.MAX_VALUE;
  }

  /** Returns the terminal width. {@code COLUMNS} overrides the detected value. */
  public int columns() {
    String value = variable("COLUMNS");
    if (value != null) {
      try {
        return Math.max(COLUMNS_MIN, Integer.parseInt(value.trim()));
      } catch (NumberFormatException e) {
        // Treat an invalid value as unset.
      }
    }
    return terminal.columns() > 0 ? Math.max(COLUMNS_MIN, terminal.columns()) : COLUMNS_DEFAULT;
  }

  /** True if standard output should be coloured. */
  public boolean usesColour() {
    return terminal.out() && variable("NO_COLOR") == null && !"dumb".equals(variable("TERM"));
  }

  /** True if the caller's locale uses UTF-8. */
  public boolean supportsUtf8() {
    for (String name : new String[] {"LC_ALL", "LC_CTYPE", "LANG"}) {
      String locale = variable(name);
      if (locale != null && !locale.isEmpty()) {
        String lowerCase = locale.toLowerCase(Locale.ROOT);
        return lowerCase.contains("utf-8") || lowerCase.contains("utf8");
      }
    }
    return false;
  }

  /** Returns the rules of the caller's time zone. */
  public ZoneRules zone() {
    return TimeZones.of(environment);
  }

  /**
   * Returns the caller's home directory.
   *
   * @throws Failure if it cannot be determined
   */
  public Path home() {
    String home = variable("HOME");
    // The JVM sets user.home to "?" for a user without a passwd entry.
    Path path = Path.of(home == null ? System.getProperty("user.home") : home);
    if (!path.isAbsolute()) {
      throw Failure.refused(
          "cannot determine your home directory",
          "set HOME, or XDG_STATE_HOME and XDG_CONFIG_HOME");
    }
    return path;
  }
}
