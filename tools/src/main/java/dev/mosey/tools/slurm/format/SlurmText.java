package dev.mosey.tools.slurm.format;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes durations, sizes and host lists in Slurm's notation. */
public final class SlurmText {
  /** The name of the only cluster. */
  public static final String CLUSTER = "mosey";

  /** The size units, each 1024 times the one before. */
  public static final String UNITS = "KMGTP";

  private static final Pattern NUMBERED_HOST = Pattern.compile("(.*?)(\\d{1,9})");

  private SlurmText() {}

  /** Formats a duration as {@code [D-]HH:MM:SS}, or null as UNLIMITED. */
  public static String duration(Long seconds) {
    if (seconds == null) {
      return "UNLIMITED";
    }
    return (seconds >= 86_400 ? seconds / 86_400 + "-" : "")
        + zeroPad(seconds / 3600 % 24, 2)
        + ":"
        + zeroPad(seconds / 60 % 60, 2)
        + ":"
        + zeroPad(seconds % 60, 2);
  }

  /** Formats a duration as squeue does, without leading zeros. */
  public static String shortDuration(Long seconds) {
    return duration(seconds).replaceFirst("^(00:)?0?", "");
  }

  /** Formats CPU time, with milliseconds if it is below an hour. */
  public static String cpuTime(double seconds) {
    long millis = Math.round(seconds * 1000);
    String text = duration(millis / 1000);
    return millis % 1000 == 0 || seconds >= 3600
        ? text
        : text.substring(3) + "." + zeroPad(millis % 1000, 3);
  }

  /** Formats a size in the largest unit in which it is a whole or half number. */
  public static String size(long kilobytes) {
    int unit = 0;
    for (double amount = (double) kilobytes;
        amount >= 1024 && amount % 512 == 0 && unit < UNITS.length() - 1;
        amount /= 1024) {
      unit++;
    }
    return size(kilobytes, UNITS.charAt(unit));
  }

  /** Formats a size in one of the {@link #UNITS}. */
  public static String size(long kilobytes, char unit) {
    long divisor = 1L << (10 * UNITS.indexOf(unit));
    if (kilobytes % divisor != 0) {
      return String.format(Locale.ROOT, "%.2f%c", (double) kilobytes / divisor, unit);
    }
    return kilobytes == 0 ? "0" : Long.toString(kilobytes / divisor) + unit;
  }

  /** Returns the text, or Slurm's placeholder if the text is empty. */
  public static String orNull(String text) {
    return text.isEmpty() ? "(null)" : text;
  }

  /** Abbreviates names in the given order, such as {@code n[1-3,7],login}. */
  public static String hostList(List<String> names) {
    List<String> entries = new ArrayList<>();
    int start = 0;
    while (start < names.size()) {
      String prefix = prefixOf(names.get(start));
      int end = start + 1;
      while (prefix != null && end < names.size() && prefix.equals(prefixOf(names.get(end)))) {
        end++;
      }
      entries.add(
          end == start + 1
              ? names.get(start)
              : prefix
                  + ranges(
                      names.subList(start, end).stream()
                          .map(name -> name.substring(prefix.length()))
                          .toList()));
      start = end;
    }
    return String.join(",", entries);
  }

  private static String prefixOf(String name) {
    Matcher host = NUMBERED_HOST.matcher(name);
    return host.matches() ? host.group(1) : null;
  }

  private static String ranges(List<String> numbers) {
    List<String> ranges = new ArrayList<>();
    int start = 0;
    for (int i = 1; i <= numbers.size(); i++) {
      String first = numbers.get(start);
      String last = numbers.get(i - 1);
      if (i == numbers.size()
          || !numbers.get(i).equals(zeroPad(Long.parseLong(last) + 1, first.length()))) {
        ranges.add(i == start + 1 ? first : first + "-" + last);
        start = i;
      }
    }
    return "[" + String.join(",", ranges) + "]";
  }

  private static String zeroPad(long number, int width) {
    String digits = Long.toString(number);
    return "0".repeat(Math.max(0, width - digits.length())) + digits;
  }
}
