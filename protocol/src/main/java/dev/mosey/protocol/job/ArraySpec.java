package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The indices of a job array: {@code FIRST-LAST[:STEP][%MAX]}, or a list of ranges and single
 * indices such as {@code 1,5,7-9}. A list is sorted and deduplicated.
 *
 * @param ranges one or more ranges, in ascending order
 * @param atOnce the maximum number of concurrent tasks, or 0 for no limit
 */
public record ArraySpec(List<Range> ranges, int atOnce) {
  private static final Pattern ARRAY_PATTERN = Pattern.compile("([\\d,:-]+)(?:%(\\d{1,9}))?");
  private static final Pattern LONG_NUMBER = Pattern.compile("\\d{10}");
  private static final Pattern PADDED_INDEX = Pattern.compile("(?<![\\d:%])0\\d+");
  private static final Pattern RANGE_PATTERN =
      Pattern.compile("(\\d{1,9})(?:-(\\d{1,9})(?::(\\d{1,9}))?)?");

  /**
   * A list is expanded in order to sort it, so its size is limited, unlike that of a single range.
   */
  private static final int LISTED_INDICES_MAX = 1_000_000;

  /**
   * A range of evenly spaced indices.
   *
   * @param first the smallest index, at least 0
   * @param last the inclusive upper bound, at least {@code first}
   * @param step the distance between indices, at least 1
   * @param before the number of indices in the preceding ranges
   */
  public record Range(int first, int last, int step, int before) {
    /** Validates the bounds and the step. */
    public Range {
      if (first < 0 || last < first || step < 1) {
        throw new IllegalArgumentException(
            "an array range needs 0 <= FIRST <= LAST and STEP >= 1, but got "
                + first
                + "-"
                + last
                + ":"
                + step);
      }
    }

    /** Returns the number of indices. */
    public int size() {
      return (last - first) / step + 1;
    }

    private String format(boolean isOnlyRange) {
      return first == last && !isOnlyRange
          ? Integer.toString(first)
          : first + "-" + last + (step == 1 ? "" : ":" + step);
    }
  }

  /** Creates an array with a single range. */
  public ArraySpec(int first, int last, int step, int atOnce) {
    this(List.of(new Range(first, last, step, 0)), atOnce);
  }

  /**
   * Parses forms such as {@code 1-100}, {@code 0-90:10}, {@code 1-100%4} and {@code 1,5,7-9}.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  @JsonCreator
  public static ArraySpec parse(String text) {
    if (text.matches("[\\d,:%-]+") && LONG_NUMBER.matcher(text).find()) {
      throw new IllegalArgumentException(
          "array '" + text + "' is too large: its numbers can have at most 9 digits");
    }
    Matcher matcher = ARRAY_PATTERN.matcher(text);
    List<Range> parsedRanges = new ArrayList<>();
    for (String part : matcher.matches() ? matcher.group(1).split(",", -1) : new String[] {""}) {
      Matcher range = RANGE_PATTERN.matcher(part);
      if (!range.matches()) {
        throw new IllegalArgumentException(
            "invalid array '"
                + text
                + "': expected FIRST-LAST[:STEP][%MAX], e.g. 1-100%4 or 1,5,7-9");
      }
      int first = Integer.parseInt(range.group(1));
      parsedRanges.add(
          new Range(
              first,
              range.group(2) == null ? first : Integer.parseInt(range.group(2)),
              range.group(3) == null ? 1 : Integer.parseInt(range.group(3)),
              0));
    }
    if (matcher.group(2) != null && Integer.parseInt(matcher.group(2)) == 0) {
      throw new IllegalArgumentException(
          "invalid array '" + text + "': %MAX must be at least 1; omit it for no limit");
    }
    int atOnce = matcher.group(2) == null ? 0 : Integer.parseInt(matcher.group(2));
    return new ArraySpec(parsedRanges.size() == 1 ? parsedRanges : normalize(parsedRanges), atOnce);
  }

  /** Returns the width of the zero-padded indices in a text such as {@code 008-010}, or 0. */
  public static int indexWidth(String text) {
    return PADDED_INDEX
        .matcher(text)
        .results()
        .mapToInt(match -> match.group().length())
        .max()
        .orElse(0);
  }

  /** Formats an index with leading zeros up to the width. */
  public static String pad(int index, int width) {
    String digits = Integer.toString(index);
    return "0".repeat(Math.max(0, width - digits.length())) + digits;
  }

  private static List<Range> normalize(List<Range> parsedRanges) {
    if (parsedRanges.stream().mapToLong(Range::size).sum() > LISTED_INDICES_MAX) {
      throw new IllegalArgumentException(
          "an array list can have at most " + LISTED_INDICES_MAX + " indices");
    }
    int[] indices =
        parsedRanges.stream()
            .flatMapToInt(
                range -> IntStream.range(0, range.size()).map(i -> range.first + i * range.step))
            .sorted()
            .distinct()
            .toArray();
    List<Range> ranges = new ArrayList<>();
    int position = 0;
    while (position < indices.length) {
      int end = position + 1;
      int step = end < indices.length ? indices[end] - indices[position] : 1;
      while (end < indices.length && indices[end] - indices[end - 1] == step) {
        end++;
      }
      if (end - position == 2 && step > 1) {
        end--; // Keep two non-adjacent indices separate; the second may start a range.
      }
      ranges.add(
          new Range(indices[position], indices[end - 1], end - position == 1 ? 1 : step, position));
      position = end;
    }
    return List.copyOf(ranges);
  }

  /** Returns the number of tasks. */
  public int size() {
    return ranges.getLast().before + ranges.getLast().size();
  }

  /** Returns the array index of the task at a zero-based position. */
  public int indexAt(int position) {
    Range range = ranges.get(findRange(position, /* isIndex= */ false));
    return range.first + (position - range.before) * range.step;
  }

  /** Returns the zero-based position of an array index, or -1 if the array has no such index. */
  public int positionOf(int index) {
    Range range = ranges.get(findRange(index, /* isIndex= */ true));
    int distance = index - range.first;
    return distance < 0 || index > range.last || distance % range.step != 0
        ? -1
        : range.before + distance / range.step;
  }

  /** Returns the number of indices that are smaller than this number. */
  public int below(long number) {
    Range range = ranges.get(findRange(number, /* isIndex= */ true));
    int distance = (int) Math.min(number, range.last + 1L) - range.first;
    return range.before + Math.max(0, Math.ceilDiv(distance, range.step));
  }

  /**
   * Formats the indices at an inclusive range of positions, such as {@code 1-9}, {@code 1-9:2} or
   * {@code 12}.
   */
  public List<String> indices(int from, int to) {
    List<String> texts = new ArrayList<>();
    for (int position = from; position <= to; ) {
      Range range = ranges.get(findRange(position, /* isIndex= */ false));
      int end = Math.min(to, range.before + range.size() - 1);
      texts.add(
          new Range(indexAt(position), indexAt(end), range.step, 0)
              .format(/* isOnlyRange= */ false));
      position = end + 1;
    }
    return texts;
  }

  /**
   * Finds the last range that starts at or before this index or position, or the first range if
   * there is none.
   */
  private int findRange(long value, boolean isIndex) {
    int low = 0;
    int high = ranges.size() - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      Range range = ranges.get(middle);
      if ((isIndex ? range.first : range.before) <= value) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  @JsonValue
  @Override
  public String toString() {
    boolean isOnlyRange = ranges.size() == 1;
    return ranges.stream().map(range -> range.format(isOnlyRange)).collect(Collectors.joining(","))
        + (atOnce == 0 ? "" : "%" + atOnce);
  }
}
