package dev.mosey.policy.script;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the parts of a job's words that may be paths. */
public final class PathWords {
  private static final int WORDS_MAX = 200;
  private static final int PATH_LENGTH_MAX = 4096;
  private static final Pattern SEPARATORS = Pattern.compile("(?<!\\\\)[\\s=:,;|&<>()'\"`]+");
  private static final Pattern SHORT_OPTION = Pattern.compile("^-[a-zA-Z](?=[/$])");
  private static final Pattern EXPANSION = Pattern.compile("[*?{$%\\[].*");
  private static final Pattern QUOTED_PATH = Pattern.compile("[\"']([/$][^\"'\\n]*)");
  private static final Pattern ABSOLUTE = Pattern.compile("/|(~|\\$\\w++|\\$\\{[^{}]*+})(/|$)");

  private PathWords() {}

  /** Returns the possible paths, expanded, and each up to its first wildcard or unknown part. */
  public static List<String> candidates(List<String> words, Map<String, String> environment) {
    Map<String, String> known = new HashMap<>(environment);
    // Each task gets its own.
    known.remove("TMPDIR");
    ShellVariables variables = ShellVariables.partial(known);
    return words.stream()
        .flatMap(PathWords::split)
        .map(part -> EXPANSION.matcher(variables.expand(part)).replaceFirst(""))
        .filter(
            path -> path.contains("/") && path.length() < PATH_LENGTH_MAX && !path.startsWith("//"))
        .distinct()
        .limit(WORDS_MAX)
        .toList();
  }

  /** Splits an option with a value, a list of paths, or code in another language. */
  public static Stream<String> split(String word) {
    if (word.indexOf(0) >= 0) {
      return Stream.empty();
    }
    return Stream.of(
            Stream.of(word, word.substring(word.indexOf('=') + 1))
                .filter(whole -> ABSOLUTE.matcher(whole).lookingAt()),
            QUOTED_PATH.matcher(word).results().map(match -> match.group(1)),
            SEPARATORS.splitAsStream(word).map(part -> part.replace("\\ ", " ")))
        .flatMap(parts -> parts)
        .map(part -> SHORT_OPTION.matcher(part).replaceFirst(""));
  }
}
