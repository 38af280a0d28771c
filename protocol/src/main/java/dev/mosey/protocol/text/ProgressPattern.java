package dev.mosey.protocol.text;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * How far a program is, from what it prints. One group of the expression is the per cent; two are
 * what is done and what there is in all, which may stand in different lines, as numbers or as times
 * like {@code 0:01:30.5}. The last that was printed counts. Not safe for use by several threads.
 */
public final class ProgressPattern {
  /** The variable of a job's environment that has the expression, or the name of a known one. */
  public static final String VARIABLE = "MOSEY_PROGRESS";

  /** For programs that many run. */
  public static final Map<String, String> KNOWN =
      Map.of(
          "blender",
          "(?:Sample|Rendered|Rendering) (\\d+) ?/ ?(\\d+)",
          "ffmpeg",
          "time=([\\d:.]+)|Duration: ([\\d:.]+)",
          "rsync",
          "(\\d+)%");

  /** So many letters an expression may look at: some look at each again and again. */
  private static final int EFFORT_MOST = 1_000_000;

  private final Pattern pattern;

  /** Of ffmpeg's inputs the longest counts; elsewhere a later total takes the place of one. */
  private final boolean keepsLargest;

  private double done = Double.NaN;
  private double total;

  private ProgressPattern(Pattern pattern, boolean hasTotal, boolean keepsLargest) {
    this.pattern = pattern;
    this.keepsLargest = keepsLargest;
    this.total = hasTotal ? Double.NaN : 100;
  }

  /**
   * For an expression, or the name of a known one.
   *
   * @throws IllegalArgumentException with a sentence for the user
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

  /** What there is in all, as far as it was printed; else not a number. */
  public double total() {
    return total;
  }

  /** What there is in all, when it was printed elsewhere. */
  public void total(double known) {
    total = known;
  }

  /**
   * Reads what was printed last; its end may be missing still.
   *
   * @return as {@code 42%}; null when it is not known
   * @throws IllegalStateException when the expression takes too long for this
   */
  public String read(CharSequence printed) {
    Matcher matcher = pattern.matcher(new Bounded(printed, new int[] {EFFORT_MOST}));
    while (matcher.find()) {
      if (matcher.hitEnd()) {
        break; // a number may go on
      }
      done = value(matcher.group(1), done);
      double all = matcher.groupCount() == 2 ? value(matcher.group(2), total) : total;
      total = keepsLargest && total > all ? total : all;
    }
    double share = 100 * done / total;
    return Double.isFinite(share) ? (int) Math.clamp(share, 0, 100) + "%" : null;
  }

  /** A number or a time; what it was before where it is neither. */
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

  /** Ends a search that takes too long. */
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
