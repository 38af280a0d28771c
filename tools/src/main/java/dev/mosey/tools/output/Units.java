package dev.mosey.tools.output;

import dev.mosey.protocol.option.ClockDuration;
import dev.mosey.protocol.option.Failure;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and formats human-readable durations and sizes. */
public final class Units {
  private static final long MINUTE = 60;
  private static final long HOUR = 3600;
  private static final long DAY = 86_400;
  private static final int PLAUSIBLE_MEGABYTES_MIN = 8;
  private static final double SECONDS_MAX = 10.0 * 365 * DAY;

  private Units() {}

  /**
   * Parses a duration such as {@code 90}, {@code 90s}, {@code 1h30m}, {@code 500ms} or {@code
   * 01:30:00} to seconds.
   *
   * @param optionName the option name for the error message
   * @throws Failure a usage error if the text is invalid
   */
  public static double parseSeconds(String optionName, String text) {
    double seconds =
        ClockDuration.parse(text)
            .map(duration -> (double) duration.toSeconds())
            .orElseGet(() -> sumUnits(optionName, text));
    if (text.isEmpty()) {
      throw invalidDuration(optionName, text);
    }
    if (seconds > SECONDS_MAX) {
      throw Failure.usage(
          "invalid value '" + text + "' for " + optionName + ": the maximum is 10 years",
          /* hint= */ null);
    }
    return seconds;
  }

  /** Returns a warning if a valid duration is easily misread, otherwise null. */
  public static String ambiguousDurationWarning(String optionName, String text) {
    String prefix = optionName + " " + text + " means ";
    if (text.matches("(now)?\\+?\\d+:\\d+")) {
      return prefix + "minutes and seconds; write " + text + ":00 for hours and minutes";
    }
    // Seconds are the natural reading after minutes, as in 1m30, but not in 1h30.
    Matcher bareNumber = Pattern.compile("(?:now)?\\+?(.*[hd])?([\\d.]+)").matcher(text);
    if (!bareNumber.matches() || Double.parseDouble(bareNumber.group(2)) == 0) {
      return null;
    }
    return prefix
        + (bareNumber.group(1) == null ? "" : bareNumber.group(1) + " and ")
        + bareNumber.group(2)
        + (bareNumber.group(2).equals("1") ? " second" : " seconds")
        + "; write "
        + text
        + "m for minutes, or "
        + text
        + "s to silence this warning";
  }

  private static double sumUnits(String optionName, String text) {
    double total = 0;
    int position = 0;
    while (position < text.length()) {
      int start = position;
      while (position < text.length()
          && (Character.isDigit(text.charAt(position)) || text.charAt(position) == '.')) {
        position++;
      }
      int digitsEnd = position;
      while (position < text.length() && Character.isLetter(text.charAt(position))) {
        position++;
      }
      double factor = secondsPerUnit(text.substring(digitsEnd, position));
      if (digitsEnd == start || factor < 0) {
        throw invalidDuration(optionName, text);
      }
      try {
        total += Double.parseDouble(text.substring(start, digitsEnd)) * factor;
      } catch (NumberFormatException e) {
        throw invalidDuration(optionName, text);
      }
    }

    return total;
  }

  private static double secondsPerUnit(String unit) {
    return switch (unit) {
      case "", "s", "sec", "second", "seconds" -> 1;
      case "ms" -> 0.001;
      case "m", "min", "minute", "minutes" -> MINUTE;
      case "h", "hour", "hours" -> HOUR;
      case "d", "day", "days" -> DAY;
      case "w", "week", "weeks" -> 7 * DAY;
      default -> -1;
    };
  }

  private static Failure invalidDuration(String optionName, String text) {
    return Failure.usage(
        "invalid value '" + text + "' for " + optionName + ": expected a duration",
        "use 90s, 5m, 2h, 1d or HH:MM:SS");
  }

  /**
   * Parses a size such as {@code 200}, {@code 200M}, {@code 1.5GB} or {@code 512K} to MiB.
   *
   * @throws Failure a usage error if the text is invalid
   */
  public static double parseMegabytes(String optionName, String text) {
    String number = text.replaceFirst("(?i)(?<=[KMGT])i?B$", "");
    double factor = 1;
    if (!number.isEmpty()) {
      int unit = "KMGT".indexOf(Character.toUpperCase(number.charAt(number.length() - 1)));
      if (unit >= 0) {
        number = number.substring(0, number.length() - 1);
        factor = Math.pow(1024, unit - 1);
      }
    }
    try {
      double value = Double.parseDouble(number) * factor;
      if (value >= 0 && value < 1e12) {
        return value;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw Failure.usage(
        "invalid value '" + text + "' for " + optionName + ": expected a size", "use 200M or 2G");
  }

  /** Returns a warning if a size without a unit is implausibly small in MiB, otherwise null. */
  public static String smallSizeWarning(String optionName, String text) {
    boolean hasNoUnit = !text.isEmpty() && text.chars().allMatch(Character::isDigit);
    if (!hasNoUnit || Double.parseDouble(text) >= PLAUSIBLE_MEGABYTES_MIN) {
      return null;
    }
    return optionName + " " + text + " means " + text + " MiB; write " + text + "G for GiB";
  }

  /**
   * Formats a duration like {@code 12s}, {@code 3m12s} or {@code 4d03h}, or {@code -} if unknown.
   */
  public static String formatDuration(double seconds) {
    if (Double.isNaN(seconds) || seconds < 0) {
      return "-";
    }
    long wholeSeconds = (long) seconds;
    if (wholeSeconds < MINUTE) {
      return wholeSeconds < 10 ? formatTenths(seconds) + "s" : wholeSeconds + "s";
    }
    if (wholeSeconds < HOUR) {
      return formatTwoUnits(wholeSeconds / MINUTE, "m", wholeSeconds % MINUTE, "s");
    }
    return wholeSeconds < DAY
        ? formatTwoUnits(wholeSeconds / HOUR, "h", wholeSeconds % HOUR / MINUTE, "m")
        : formatTwoUnits(wholeSeconds / DAY, "d", wholeSeconds % DAY / HOUR, "h");
  }

  private static String formatTwoUnits(long large, String largeUnit, long small, String smallUnit) {
    return large + largeUnit + (small < 10 ? "0" : "") + small + smallUnit;
  }

  /** Formats with one decimal place, regardless of the locale. */
  public static String formatTenths(double value) {
    long tenths = Math.round(value * 10);
    return tenths / 10 + "." + Math.abs(tenths % 10);
  }

  /** Formats with two decimal places, or as {@code -} if unknown. */
  public static String formatHundredths(double value) {
    if (Double.isNaN(value)) {
      return "-";
    }
    long hundredths = Math.round(Math.abs(value) * 100);
    long fraction = hundredths % 100;
    return (value < 0 ? "-" : "") + hundredths / 100 + (fraction < 10 ? ".0" : ".") + fraction;
  }

  /** Formats bytes like {@code 17}, {@code 12K} or {@code 1.5G}. */
  public static String formatBytes(long bytes) {
    if (bytes >= 1 << 20) {
      return formatSize(bytes / (double) (1 << 20));
    }
    return bytes < 1024 ? Long.toString(bytes) : Math.round(bytes / 1024.0) + "K";
  }

  /** Formats MiB like {@code 200M} or {@code 1.5G}, or as {@code -} if unknown. */
  public static String formatSize(double megabytes) {
    if (Double.isNaN(megabytes)) {
      return "-";
    }
    if (megabytes < 1024) {
      return Math.round(megabytes) + "M";
    }
    return megabytes < 1024 * 1024
        ? formatTenths(megabytes / 1024) + "G"
        : formatTenths(megabytes / 1024 / 1024) + "T";
  }

  /** Returns the seconds since an ISO 8601 time, or NaN if the time is null or malformed. */
  public static double secondsSince(String time, Instant now) {
    Instant start = parseInstant(time);
    return start == null ? Double.NaN : Duration.between(start, now).toMillis() / 1000.0;
  }

  /** Parses an ISO 8601 time. Returns null if it is null or malformed. */
  public static Instant parseInstant(String time) {
    try {
      return time == null ? null : Instant.parse(time);
    } catch (DateTimeParseException e) {
      return null;
    }
  }
}
