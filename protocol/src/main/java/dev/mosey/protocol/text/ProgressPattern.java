package dev.mosey.protocol.text;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Extracts a program's progress from its output with a regular expression. A single capture group
 * is a percentage. Two groups are the completed and total amounts, which may appear on different
 * lines, as numbers or as times such as {@code 0:01:30.5}. The latest match wins. Not thread-safe.
 */
public final class ProgressPattern {
  /** The job's environment variable that holds the expression or the name of a preset. */
  public static final String VARIABLE = "MOSEY_PROGRESS";

  /** The preset expressions for common programs. */
  public static final Map<String, String> KNOWN =
      Map.of(
          "blender",
          "(?:Sample|Rendered|Rendering) (\\d+) ?/ ?(\\d+)",
          "ffmpeg",
          "time=([\\d:.]+)|Duration: ([\\d:.]+)",
          "rsync",
          "(\\d+)%");

  /** The maximum number of character reads per search, which limits backtracking. */
  private static final int CHAR_READS_MAX = 1_000_000;

  private final Pattern pattern;

  /**
   * True for ffmpeg, whose longest input is the total. Otherwise each total replaces the previous
   * one.
   */
  private final boolean keepsLargestTotal;

  private double done = Double.NaN;
  private double total;

  private ProgressPattern(Pattern pattern, boolean hasTotal, boolean keepsLargestTotal) {
    this.pattern = pattern;
    this.keepsLargestTotal = keepsLargestTotal;
    this.total = hasTotal ? Double.NaN : 100;
  }

  /**
   * Creates an instance from an expression or the name of a preset.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static ProgressPattern of(String text) {
    Pattern pattern;
    try {
      pattern = Pattern.compile(KNOWN.getOrDefault(text, text));
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException(
          "invalid regular expression '" + text + "': " + e.getDescription(), e);
    }
    int groups = pattern.matcher("").groupCount();
    if (groups < 1 || groups > 2) {
      throw new IllegalArgumentException(
          "'" + text + "' needs one capture group (percentage) or two (done and total)");
    }
    return new ProgressPattern(pattern, groups == 2, text.equals("ffmpeg"));
  }

  /** Returns the total amount of work, or NaN if the program has not printed it. */
  public double total() {
    return total;
  }

  /** Sets a total that was read from other output. */
  public void total(double newTotal) {
    total = newTotal;
  }

  /**
   * Scans the latest output, whose last line may be incomplete.
   *
   * @return the progress, such as {@code 42%}, or null if unknown
   * @throws IllegalStateException if matching takes too long
   */
  @SuppressWarnings("JdkObsolete") // The output is a stream, whose end may split a match.
  public String read(CharSequence output) {
    Matcher matcher = pattern.matcher(new ReadLimitedText(output, new int[] {CHAR_READS_MAX}));
    while (matcher.find()) {
      if (matcher.hitEnd()) {
        break; // The number may be incomplete.
      }
      done = parseAmount(matcher.group(1), done);
      double newTotal = matcher.groupCount() == 2 ? parseAmount(matcher.group(2), total) : total;
      total = keepsLargestTotal && total > newTotal ? total : newTotal;
    }
    double percent = 100 * done / total;
    return Double.isFinite(percent) ? (int) Math.clamp(percent, 0, 100) + "%" : null;
  }

  /** Parses a number or a time, or returns the fallback if the text is neither. */
  private static double parseAmount(String text, double fallback) {
    if (text == null) {
      return fallback;
    }
    double value = 0;
    for (String part : text.split(":")) {
      try {
        value = 60 * value + Double.parseDouble(part);
      } catch (NumberFormatException e) {
        return fallback;
      }
    }
    return value;
  }

  /** A character sequence that throws after too many reads, to abort a slow match. */
  private record ReadLimitedText(CharSequence text, int[] remainingReads) implements CharSequence {
    @Override
    public char charAt(int index) {
      if (remainingReads[0]-- == 0) {
        throw new IllegalStateException("the --progress pattern takes too long to match");
      }
      return text.charAt(index);
    }

    @Override
    public int length() {
      return text.length();
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return text.subSequence(start, end);
    }

    @Override
    public String toString() {
      return text.toString();
    }
  }
}
