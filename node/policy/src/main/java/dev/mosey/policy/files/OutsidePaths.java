package dev.mosey.policy.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Decides which paths of a command need {@code --files}, and formats the advice. */
public final class OutsidePaths {
  private static final int WORDS_MAX = 200;
  private static final int PATH_LENGTH_MAX = 4096;
  private static final Pattern SEPARATORS = Pattern.compile("(?<!\\\\)[\\s=:,;|&<>()'\"`]+");
  private static final Pattern SHORT_OPTION = Pattern.compile("^-[a-zA-Z](?=[/$])");
  private static final Pattern EXPANSION = Pattern.compile("[*?{$%\\[].*");
  private static final Pattern QUOTED_PATH = Pattern.compile("[\"']([/$][^\"'\\n]*)");
  private static final Pattern VARIABLE_PREFIX =
      Pattern.compile("(?:~|\\$\\{?(?!TMPDIR)(\\w+)}?)(?=/|$)");
  private static final Pattern OWN_HOME =
      Pattern.compile("/home/\\$(\\{?(USER|LOGNAME)}?)?(?=/|$)");

  /** Each node is expected to have its own software and state in these trees. */
  private static final List<String> SOFTWARE_TREES =
      List.of("/usr", "/run", "/snap", "/nix", "/var/lib", "/var/log", "/var/cache");

  private static final Set<String> TEMPORARY_DIRECTORIES = Set.of("/tmp", "/var/tmp");

  private OutsidePaths() {}

  /** Returns the possible paths in the words of a job, each up to its first wildcard. */
  public static List<String> candidates(List<String> texts, Map<String, String> environment) {
    return texts.stream()
        .filter(text -> text.indexOf(0) < 0)
        .flatMap(OutsidePaths::words)
        .map(word -> expandPrefix(SHORT_OPTION.matcher(word).replaceFirst(""), environment))
        .map(word -> expandOwnHome(word, environment))
        .map(word -> EXPANSION.matcher(word).replaceFirst(""))
        .filter(
            word -> word.contains("/") && word.length() < PATH_LENGTH_MAX && !word.startsWith("//"))
        .distinct()
        .limit(WORDS_MAX)
        .toList();
  }

  private static Stream<String> words(String text) {
    // A word may be an option with a value, a list of paths, or code in another language.

    return Stream.of(
            Stream.of(text, text.substring(text.indexOf('=') + 1))
                .filter(
                    whole -> whole.startsWith("/") || VARIABLE_PREFIX.matcher(whole).lookingAt()),
            QUOTED_PATH.matcher(text).results().map(match -> match.group(1)),
            SEPARATORS.splitAsStream(text).map(word -> word.replace("\\ ", " ")))
        .flatMap(words -> words);
  }

  private static String expandPrefix(String word, Map<String, String> environment) {
    Matcher prefix = VARIABLE_PREFIX.matcher(word);
    if (!prefix.lookingAt()) {
      return word;
    }
    return environment.getOrDefault(Objects.requireNonNullElse(prefix.group(1), "HOME"), "$")
        + word.substring(prefix.end());
  }

  /** Expands {@code /home/$USER} and {@code /home/$(whoami)}, which do not name all of /home. */
  public static String expandOwnHome(String word, Map<String, String> environment) {
    Matcher prefix = OWN_HOME.matcher(word);
    String home = environment.getOrDefault("HOME", "");
    return prefix.lookingAt() && home.startsWith("/home/")
        ? home + word.substring(prefix.end())
        : word;
  }

  /**
   * Returns the directory that other nodes need for a real path, or null if they have their own. A
   * program needs its whole installation.
   */
  public static String directoryFor(String path, boolean isDirectory, List<String> exports) {
    if (ExportRules.isSystemDirectory(path)
        || ExportRules.isWithinAny(path, SOFTWARE_TREES)
        || ExportRules.isWithinAny(path, exports)) {
      return null;
    }
    String directory = isDirectory ? path : parentOf(path);
    if (directory.endsWith("/bin") && !ExportRules.isSystemDirectory(parentOf(directory))) {
      return parentOf(directory);
    }
    return directory.equals("/") ? null : directory;
  }

  private static String parentOf(String path) {
    return path.substring(0, Math.max(1, path.lastIndexOf('/')));
  }

  /**
   * Returns one line that names the paths and the fix.
   *
   * @param pathsByDirectory for each result of {@link #directoryFor}, a path that needs it
   */
  public static String advice(SequencedMap<String, String> pathsByDirectory, boolean isSlurm) {
    List<String> exportable =
        pathsByDirectory.keySet().stream()
            .filter(directory -> !TEMPORARY_DIRECTORIES.contains(directory))
            .toList();
    List<String> fixes = new ArrayList<>();
    if (!exportable.isEmpty()) {
      fixes.add(exportHint(exportable, isSlurm));
    }
    if (exportable.size() < pathsByDirectory.size()) {
      fixes.add("move the temporary file to your home directory");
    }
    return ("other nodes do not see your "
            + String.join(", ", pathsByDirectory.values())
            + "; "
            + String.join(", and ", fixes))
        .replaceAll("\\p{Cntrl}", "?");
  }

  /** Tells how to export these directories. */
  public static String exportHint(List<String> directories, boolean isSlurm) {
    List<String> quoted = directories.stream().map(OutsidePaths::quote).toList();
    return isSlurm
        ? "submit with MOSEY_FILES=" + String.join(":", quoted)
        : "add --files " + String.join(" --files ", quoted);
  }

  /** Quotes a path for a shell, if it needs that. */
  public static String quote(String path) {
    return path.matches("[\\w/.+-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
  }
}
