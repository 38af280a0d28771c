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
public record Marks(int number, List<String> values) implements Substitution {
  private static final Pattern PLACEHOLDER =
      Pattern.compile("(?<!\\$)\\{(?:(#)|(-?[1-9]\\d{0,6})?(/\\.|//|/|\\.)?)\\}");

  private static final Pattern TRAILING_SLASHES = Pattern.compile("/+\\z");
  private static final Pattern EXTENSION = Pattern.compile("\\.[^/.]*\\z");

  /** Copies the list. */
  public Marks {
    values = List.copyOf(values);
  }

  /** True if any argument contains a placeholder. */
  public static boolean areIn(List<String> arguments) {
    return arguments.stream().anyMatch(argument -> PLACEHOLDER.matcher(argument).find());
  }

  @Override
  public Pattern pattern() {
    return PLACEHOLDER;
  }

  @Override
  public List<String> of(MatchResult match) {
    if (match.group(1) != null) {
      return List.of(Integer.toString(number));
    }
    String modifier = match.group(3) == null ? "" : match.group(3);
    if (match.group(2) == null) {
      return values.stream().map(value -> applyModifier(value, modifier)).toList();
    }
    int position = Integer.parseInt(match.group(2));
    int index = position < 0 ? values.size() + position : position - 1;
    return List.of(
        index < 0 || index >= values.size() ? "" : applyModifier(values.get(index), modifier));
  }

  /** Repeats the argument once per value if it contains a placeholder for all values. */
  @Override
  public List<String> words(String argument) {
    boolean repeatPerValue =
        PLACEHOLDER
            .matcher(argument)
            .results()
            .anyMatch(match -> match.group(1) == null && match.group(2) == null);
    return (repeatPerValue ? values : values.subList(0, 1))
        .stream().map(value -> expand(argument, value)).toList();
  }

  private String expand(String argument, String value) {
    Marks singleValue = new Marks(number, List.of(value));
    return PLACEHOLDER
        .matcher(argument)
        .replaceAll(match -> {
          Marks source = match.group(2) == null ? singleValue : this;
          return Matcher.quoteReplacement(source.of(match).getFirst());
        });
  }

  private static String applyModifier(String value, String modifier) {
    int nameStart = value.lastIndexOf('/') + 1;
    return switch (modifier) {
      case "." -> EXTENSION.matcher(value).replaceFirst("");
      case "/" -> value.substring(nameStart);
      case "//" -> directory(value);
      case "/." -> EXTENSION.matcher(value.substring(nameStart)).replaceFirst("");
      default -> value;
    };
  }

  /** Returns the parent directory like {@code dirname}, ignoring trailing slashes. */
  private static String directory(String value) {
    String path = TRAILING_SLASHES.matcher(value).replaceFirst("");
    int slash = path.lastIndexOf('/');
    if (slash < 0) {
      return path.isEmpty() && !value.isEmpty() ? "/" : ".";
    }
    String parent = TRAILING_SLASHES.matcher(path.substring(0, slash)).replaceFirst("");
    return parent.isEmpty() ? "/" : parent;
  }
}
