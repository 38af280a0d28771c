package dev.mosey.protocol.text;

import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One task's values for GNU parallel's placeholders: <code>{}</code> for all values, <code>{2}
 * </code> for the second, <code>{-1}</code> for the last and <code>{#}</code> for the task number.
 *
 * <p>Modifiers select part of a path: <code>{.}</code> removes the extension, <code>{/}</code>
 * gives the base name, <code>{//}</code> the directory and <code>{/.}</code> the base name without
 * extension. They combine with positions, as in <code>{2/.}</code>. A shell's <code>${1}</code> is
 * not a placeholder.
 *
 * @param number the task number, starting at 1
 * @param values one or more input values
 */
public record Marks(int number, List<String> values) implements Filling {
  private static final Pattern MARK =
      Pattern.compile("(?<!\\$)\\{(?:(#)|(-?[1-9]\\d{0,6})?(/\\.|//|/|\\.)?)\\}");

  private static final Pattern SLASHES = Pattern.compile("/+\\z");
  private static final Pattern ENDING = Pattern.compile("\\.[^/.]*\\z");

  /** Copies the list. */
  public Marks {
    values = List.copyOf(values);
  }

  /** True if any argument contains a placeholder. */
  public static boolean areIn(List<String> words) {
    return words.stream().anyMatch(word -> MARK.matcher(word).find());
  }

  @Override
  public Pattern pattern() {
    return MARK;
  }

  @Override
  public List<String> of(MatchResult mark) {
    if (mark.group(1) != null) {
      return List.of(Integer.toString(number));
    }
    String part = mark.group(3) == null ? "" : mark.group(3);
    if (mark.group(2) == null) {
      return values.stream().map(value -> part(value, part)).toList();
    }
    int place = Integer.parseInt(mark.group(2));
    int at = place < 0 ? values.size() + place : place - 1;
    return List.of(at < 0 || at >= values.size() ? "" : part(values.get(at), part));
  }

  /** Repeats the argument once per value if it contains a placeholder for all values. */
  @Override
  public List<String> words(String word) {
    boolean each =
        MARK.matcher(word)
            .results()
            .anyMatch(mark -> mark.group(1) == null && mark.group(2) == null);
    return (each ? values : values.subList(0, 1)).stream().map(value -> word(word, value)).toList();
  }

  private String word(String word, String value) {
    Marks one = new Marks(number, List.of(value));
    return MARK.matcher(word)
        .replaceAll(
            mark -> {
              Marks which = mark.group(2) == null ? one : this;
              return Matcher.quoteReplacement(which.of(mark).getFirst());
            });
  }

  private static String part(String value, String which) {
    int name = value.lastIndexOf('/') + 1;
    return switch (which) {
      case "." -> ENDING.matcher(value).replaceFirst("");
      case "/" -> value.substring(name);
      case "//" -> directory(value);
      case "/." -> ENDING.matcher(value.substring(name)).replaceFirst("");
      default -> value;
    };
  }

  /** Returns the parent directory like {@code dirname}, ignoring trailing slashes. */
  private static String directory(String value) {
    String path = SLASHES.matcher(value).replaceFirst("");
    int slash = path.lastIndexOf('/');
    if (slash < 0) {
      return path.isEmpty() && !value.isEmpty() ? "/" : ".";
    }
    String before = SLASHES.matcher(path.substring(0, slash)).replaceFirst("");
    return before.isEmpty() ? "/" : before;
  }
}
