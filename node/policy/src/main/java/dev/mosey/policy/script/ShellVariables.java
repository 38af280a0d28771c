package dev.mosey.policy.script;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Expands {@code ~} and variables in the words of a {@link ShellScript}, without running it. An
 * expansion whose value is unknown stays as written. Not thread-safe.
 */
public final class ShellVariables {
  /** Bounds the growth of values that are built from each other. */
  private static final int CHARACTERS_MAX = 1 << 20;

  private static final Pattern VARIABLE =
      Pattern.compile("\\$(\\w++)|\\$\\{(\\w++)(?::?[-=]([^{}]*+)|:?\\?[^{}]*+)?}");
  private static final Pattern TILDE = Pattern.compile("(?<=^|[=:])~(?=/|$)");

  /** A lone dollar sign is a command substitution, such as {@code $(whoami)}. */
  private static final Pattern OWN_HOME =
      Pattern.compile("^/home/\\$(\\{?(USER|LOGNAME)}?)?(?=/|$)");

  private static final Pattern COMPUTED_DIRECTORY =
      Pattern.compile("^(?:(?:\\$?\\{[^{}]*+}|\\$\\w*+)(?:/|$)){1,8}");

  private final Map<String, String> values;
  private final boolean isComplete;
  private int charactersLeft = CHARACTERS_MAX;

  private ShellVariables(Map<String, String> values, boolean isComplete) {
    this.values = new HashMap<>(values);
    this.isComplete = isComplete;
  }

  /** Takes all other variables to be unset, so that {@code ${NAME:-default}} gives the default. */
  public static ShellVariables complete(Map<String, String> values) {
    return new ShellVariables(values, /* isComplete= */ true);
  }

  /** Knows nothing of other variables. */
  public static ShellVariables partial(Map<String, String> values) {
    return new ShellVariables(values, /* isComplete= */ false);
  }

  /** Records an assignment whose value is already expanded. */
  public void set(String name, String value) {
    values.put(name, value);
  }

  /** Expands a word. Lists such as {@code $PATH} stay, because a job uses few of their entries. */
  public String expand(String word) {
    boolean hasUsualHome = values.getOrDefault("HOME", "").startsWith("/home/");
    String text = hasUsualHome ? OWN_HOME.matcher(word).replaceFirst("~") : word;
    if (values.containsKey("HOME")) {
      text = TILDE.matcher(text).replaceAll("\\${HOME}");
    }
    return VARIABLE.matcher(text).replaceAll(match -> Matcher.quoteReplacement(valueOf(match)));
  }

  private String valueOf(MatchResult variable) {
    String value = values.get(Objects.requireNonNullElse(variable.group(1), variable.group(2)));
    if (value == null) {
      return isComplete && variable.group(3) != null ? expand(variable.group(3)) : variable.group();
    }
    if (value.contains(":") || value.length() > charactersLeft) {
      return variable.group();
    }
    charactersLeft -= value.length();
    return value;
  }

  /**
   * Removes the unknown directories at the start of an expanded path. Scripts nearly always compute
   * their own directory there, as in {@code $(dirname "$0")/env.sh}.
   */
  public static String withoutComputedDirectory(String path) {
    return COMPUTED_DIRECTORY.matcher(path).replaceFirst("");
  }
}
