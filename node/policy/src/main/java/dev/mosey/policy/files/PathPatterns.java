package dev.mosey.policy.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/** Matches absolute paths against rules in the syntax of {@code .gitignore}. */
@NullMarked
public final class PathPatterns {
  private static final String ANY_DEPTH = "**";

  private static final Map<String, String> CLASSES =
      Map.ofEntries(
          Map.entry("alnum", "\\p{Alnum}"),
          Map.entry("alpha", "\\p{Alpha}"),
          Map.entry("blank", "\\p{Blank}"),
          Map.entry("cntrl", "\\p{Cntrl}"),
          Map.entry("digit", "\\p{Digit}"),
          Map.entry("graph", "\\p{Graph}"),
          Map.entry("lower", "\\p{Lower}"),
          Map.entry("print", "\\p{Print}"),
          Map.entry("punct", "\\p{Punct}"),
          Map.entry("space", "\\p{Space}"),
          Map.entry("upper", "\\p{Upper}"),
          Map.entry("xdigit", "\\p{XDigit}"));

  /** Matches a wildcard, an escaped or plain character, or a bracket expression. */
  private static final Pattern TOKEN =
      Pattern.compile("(?s)\\*++|\\\\.|\\[([!^]?+)(]?+(?:\\[:\\w++:]|\\\\.|[^]])*+)]|.");

  private static final Pattern MEMBER =
      Pattern.compile("(?s)\\[:(\\w++):]|\\\\?+(.)(?:-\\\\?+(.))?");

  private record Rule(Pattern pattern, boolean isException, boolean needsDirectory) {}

  private final List<Rule> rules;

  /** Takes the results of {@link #anchor}. A later rule overrides an earlier one. */
  public PathPatterns(List<String> anchored) {
    rules = anchored.reversed().stream().map(PathPatterns::compile).toList();
  }

  /** True if the text has a wildcard. */
  public static boolean isPattern(String text) {
    return text.chars().anyMatch(letter -> "*?[".indexOf(letter) >= 0);
  }

  /** Returns the rule for one line of an ignore file in the directory, unless it has none. */
  public static Optional<String> anchor(String directory, String line) {
    String rule = line.replaceFirst("(?s)^((?:\\\\.|[^\\\\ ]| ++(?!\\z))*+) *+\\z", "$1");
    String sign = rule.startsWith("!") ? "!" : "";
    String pattern = rule.substring(sign.length());
    if (rule.startsWith("#") || pattern.isEmpty() || pattern.equals("/")) {
      return Optional.empty();
    }
    boolean hasSlash = pattern.lastIndexOf('/', pattern.length() - 2) >= 0;
    String prefix = pattern.startsWith("/") ? "" : hasSlash ? "/" : "/**/";
    return Optional.of(sign + directory.replaceAll("[*?\\[\\\\]", "\\\\$0") + prefix + pattern);
  }

  private static Rule compile(String rule) {
    boolean isException = rule.startsWith("!");
    boolean needsDirectory = rule.endsWith("/");
    String[] names =
        rule.substring(isException ? 2 : 1, rule.length() - (needsDirectory ? 1 : 0))
            .split("/", -1);
    StringBuilder regex = new StringBuilder("(?s)");
    for (int i = 0; i < names.length; i++) {
      if (!names[i].startsWith(ANY_DEPTH) || !names[i].matches("\\*++")) {
        regex.append('/').append(nameRegex(names[i]));
      } else {
        regex.append(i == names.length - 1 ? "/.+" : "(?:/.+)?");
      }
    }
    return new Rule(Pattern.compile(regex.toString()), isException, needsDirectory);
  }

  /** Each star takes the first match of the text after it, so that matching never backtracks. */
  private static String nameRegex(String glob) {
    List<String> parts = new ArrayList<>(List.of(""));
    for (MatchResult token : TOKEN.matcher(glob).results().toList()) {
      if (token.group().startsWith("*")) {
        parts.add("");
      } else {
        parts.add(parts.removeLast() + tokenRegex(token));
      }
    }
    String regex = parts.removeFirst();
    if (parts.isEmpty()) {
      return regex;
    }
    String end = "[^/]*" + parts.removeLast();
    return regex
        + parts.stream().map("(?>[^/]*?%s)"::formatted).collect(Collectors.joining())
        + end;
  }

  private static String tokenRegex(MatchResult token) {
    String text = token.group();
    if (token.group(2) != null) {
      String members =
          MEMBER
              .matcher(token.group(2))
              .results()
              .map(PathPatterns::memberRegex)
              .collect(Collectors.joining());
      return "(?!/)[" + (token.group(1).isEmpty() ? "" : "^") + "/" + members + "]";
    }
    return switch (text) {
      case "?" -> "[^/]";
      case "[", "\\" -> "(?!)"; // As in git, an unfinished pattern matches nothing.
      default -> literal(text.codePointBefore(text.length()));
    };
  }

  private static String memberRegex(MatchResult member) {
    if (member.group(1) != null) {
      return CLASSES.getOrDefault(member.group(1), "");
    }
    int first = member.group(2).codePointAt(0);
    int last = member.group(3) == null ? first : member.group(3).codePointAt(0);
    return literal(first) + "-" + literal(Math.max(first, last));
  }

  private static String literal(int codePoint) {
    return "\\x{" + Integer.toHexString(codePoint) + "}";
  }

  /** True if there is no rule. */
  public boolean isEmpty() {
    return rules.isEmpty();
  }

  /** True if the rules exclude the path itself. The caller must check its ancestors too. */
  public boolean matches(String path, boolean isDirectory) {
    for (Rule rule : rules) {
      if ((isDirectory || !rule.needsDirectory()) && rule.pattern().matcher(path).matches()) {
        return !rule.isException();
      }
    }
    return false;
  }
}
