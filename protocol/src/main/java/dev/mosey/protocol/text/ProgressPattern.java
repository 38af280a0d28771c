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
  private static final int EFFORT_MOST = 1_000_000;

  private final Pattern pattern;

  /**
   * True for ffmpeg, whose longest input is the total. Otherwise each total replaces the previous
   * one.
   */
  private final boolean keepsLargest;

  private double done = Double.NaN;
  private double total;

  private ProgressPattern(Pattern pattern, boolean hasTotal, boolean keepsLargest) {
    this.pattern = pattern;
    this.keepsLargest = keepsLargest;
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
    } catch (PatternSyntaxException malformed) {
      throw new IllegalArgumentException(
          "invalid regular expression '" + text + "': " + malformed.getDescription(), malformed);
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
  public void total(double known) {
    total = known;
  }

  /**
   * Scans the latest output, whose last line may be incomplete.
   *
   * @return the progress, such as {@code 42%}, or null if unknown
   * @throws IllegalStateException if matching takes too long
   */
  public String read(CharSequence printed) {
    Matcher matcher = pattern.matcher(new Bounded(printed, new int[] {EFFORT_MOST}));
    while (matcher.find()) {
      if (matcher.hitEnd()) {
        break; // The number may be incomplete.
      }
      done = value(matcher.group(1), done);
      double all = matcher.groupCount() == 2 ? value(matcher.group(2), total) : total;
      total = keepsLargest && total > all ? total : all;
    }
    double share = 100 * done / total;
    return Double.isFinite(share) ? (int) Math.clamp(share, 0, 100) + "%" : null;
  }

  /** Parses a number or a time, or returns the fallback if the text is neither. */
  private static double value(String text, double before) {
    if (text == null) {
      return before;
    }
    double value = 0;
    for (String part : text.split(":")) {
      try {
        value = 60 * value + Double.parseDouble(part);
      } catch (NumberFormatException other) {
        return before;
      }
    }
    return value;
  }

  /** A character sequence that throws after too many reads, to abort a slow match. */
  private record Bounded(CharSequence text, int[] left) implements CharSequence {
    @Override
    public char charAt(int index) {
      if (left[0]-- == 0) {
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
