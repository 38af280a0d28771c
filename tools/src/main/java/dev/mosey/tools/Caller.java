package dev.mosey.tools;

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
 * Who typed the command: everything of the process that a tool may look at. So the same code serves
 * a JVM started for one command, a resident one with many callers, and tests.
 *
 * @param environment variables
 * @param directory where it was typed, absolute
 * @param in standard input
 * @param out standard output; buffered, flushed at the end
 * @param err standard error
 * @param terminal which of them are terminals
 * @param signals to its process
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
  private static final int COLUMNS_LEAST = 20;

  /**
   * Which streams are terminals.
   *
   * @param in standard input
   * @param out standard output
   * @param err standard error
   * @param columns its width, or 0 when not known
   */
  public record Terminal(boolean in, boolean out, boolean err, int columns) {
    /** No terminal anywhere: a script. */
    public static final Terminal NONE = new Terminal(false, false, false, 0);

    /** Of this very process, as Linux names what its descriptors are. */
    public static Terminal ofThisProcess() {
      return new Terminal(isTerminal(0), isTerminal(1), isTerminal(2), 0);
    }

    private static boolean isTerminal(int descriptor) {
      try {
        String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
        return target.startsWith("/dev/pts/")
            || target.startsWith("/dev/tty")
            || target.equals("/dev/console");
      } catch (IOException | UnsupportedOperationException unknown) {
        return false;
      }
    }
  }

  /** A variable, or null when it is not set or empty. */
  public String variable(String name) {
    String value = environment.get(name);
    return value == null || value.isEmpty() ? null : value;
  }

  /**
   * A file that the caller named, relative to where they are. What stands behind a link has another
   * folder above it than the name says: there {@code ..} is left to whoever opens the file.
   */
  public Path file(String name) {
    Path named = directory.resolve(name);
    Path plain = named.normalize();
    if (plain.getNameCount() == named.getNameCount() || plain.getParent() == null) {
      return plain;
    }
    boolean above = named.endsWith("..") || named.endsWith(".");
    Path folder = above ? named : named.getParent();
    try {
      return Files.isSameFile(folder, above ? plain : plain.getParent()) ? plain : named;
    } catch (IOException missing) {
      return Files.exists(folder) ? named : plain;
    }
  }

  /**
   * A folder in which the caller wants a program to begin: by the name that {@code cd} gives it.
   */
  public Path folder(String name) {
    Path plain = directory.resolve(name).normalize();
    return Files.isDirectory(plain) ? plain : file(name);
  }

  /**
   * Where they are, for a program that is to begin there. A node is told it in text, and would wait
   * for a directory that nobody has if the name were no text.
   *
   * @throws Failure wrong usage
   */
  public Path workingDirectory() {
    if (Files.notExists(directory)) {
      throw Failure.usage(
          "cannot find the current directory by its path '" + directory + "'",
          "check that it exists and its path is valid UTF-8, or choose another with --cwd DIR");
    }
    return directory;
  }

  /** How long a line of results may be: a program that reads them counts lines, not columns. */
  public int width() {
    return terminal.out() ? columns() : Integer.MAX_VALUE;
  }

  /** How wide their terminal is. */
  public int columns() {
    String set = variable("COLUMNS");
    if (set != null) {
      try {
        return Math.max(COLUMNS_LEAST, Integer.parseInt(set.trim()));
      } catch (NumberFormatException notANumber) {
        // then as if it were not set
      }
    }
    return terminal.columns() > 0 ? Math.max(COLUMNS_LEAST, terminal.columns()) : COLUMNS_DEFAULT;
  }

  /** Whether to colour what goes to standard output. */
  public boolean colours() {
    return terminal.out() && variable("NO_COLOR") == null && !"dumb".equals(variable("TERM"));
  }

  /** Whether their terminal shows more letters than those of ASCII, as their locale says. */
  public boolean utf8() {
    for (String name : new String[] {"LC_ALL", "LC_CTYPE", "LANG"}) {
      String locale = variable(name);
      if (locale != null && !locale.isEmpty()) {
        String lower = locale.toLowerCase(Locale.ROOT);
        return lower.contains("utf-8") || lower.contains("utf8");
      }
    }
    return false;
  }

  /** The rules of the time zone in which they think. */
  public ZoneRules zone() {
    return TimeZones.of(environment);
  }

  /**
   * The home directory.
   *
   * @throws Failure when there is none
   */
  public Path home() {
    String home = variable("HOME");
    // Java's word for a user whom the machine does not know is a question mark.
    Path path = Path.of(home == null ? System.getProperty("user.home") : home);
    if (!path.isAbsolute()) {
      throw Failure.refused(
          "cannot determine your home directory",
          "set HOME, or XDG_STATE_HOME and XDG_CONFIG_HOME");
    }
    return path;
  }
}
