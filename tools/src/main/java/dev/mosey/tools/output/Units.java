package dev.mosey.tools.output;

import dev.mosey.protocol.option.Failure;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;

/** Parses and formats human-readable durations and sizes. */
public final class Units {
  private static final long MINUTE = 60;
  private static final long HOUR = 3600;
  private static final long DAY = 86_400;
  private static final int FEW_MEGABYTES = 8;
  private static final double SECONDS_MOST = 10.0 * 365 * DAY;

  private Units() {}

  /**
   * Parses a duration such as {@code 90}, {@code 90s}, {@code 1h30m}, {@code 1d} or {@code 500ms}
   * to seconds.
   *
   * @param what the option name for the error message
   * @throws Failure a usage error if the text is invalid
   */
  public static double seconds(String what, String text) {
    double total = 0;
    int at = 0;
    while (at < text.length()) {
      int start = at;
      while (at < text.length() && (Character.isDigit(text.charAt(at)) || text.charAt(at) == '.')) {
        at++;
      }
      int digits = at;
      while (at < text.length() && Character.isLetter(text.charAt(at))) {
        at++;
      }
      double factor = factor(text.substring(digits, at));
      if (digits == start || factor < 0) {
        throw notADuration(what, text);
      }
      try {
        total += Double.parseDouble(text.substring(start, digits)) * factor;
      } catch (NumberFormatException twoPoints) {
        throw notADuration(what, text);
      }
    }
    if (text.isEmpty() || total > SECONDS_MOST) {
      throw notADuration(what, text);
    }
    return total;
  }

  private static double factor(String unit) {
    return switch (unit) {
      case "", "s" -> 1;
      case "ms" -> 0.001;
      case "m" -> MINUTE;
      case "h" -> HOUR;
      case "d" -> DAY;
      default -> -1;
    };
  }

  private static Failure notADuration(String what, String text) {
    return Failure.usage(
        "invalid value '" + text + "' for " + what + ": expected a duration",
        "use 90, 90s, 5m, 2h or 1d");
  }

  /**
   * Parses a size such as {@code 200}, {@code 200M}, {@code 1.5G} or {@code 512K} to MiB.
   *
   * @throws Failure a usage error if the text is invalid
   */
  public static double megabytes(String what, String text) {
    String number = text;
    double factor = 1;
    if (!text.isEmpty()) {
      int unit = "KMGT".indexOf(Character.toUpperCase(text.charAt(text.length() - 1)));
      if (unit >= 0) {
        number = text.substring(0, text.length() - 1);
        factor = Math.pow(1024, unit - 1);
      }
    }
    try {
      double value = Double.parseDouble(number) * factor;
      if (value >= 0 && value < 1e12) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below.
    }
    throw Failure.usage(
        "invalid value '" + text + "' for " + what + ": expected a size", "use 200M or 2G");
  }

  /** Returns a warning if a size without a unit is implausibly small in MiB, otherwise null. */
  public static String doubt(String what, String text) {
    boolean plain = !text.isEmpty() && text.chars().allMatch(Character::isDigit);
    if (!plain || Double.parseDouble(text) >= FEW_MEGABYTES) {
      return null;
    }
    return what + " " + text + " means " + text + " MiB; write " + text + "G for GiB";
  }

  /**
   * Formats a duration like {@code 12s}, {@code 3m12s} or {@code 4d03h}, or {@code -} if unknown.
   */
  public static String elapsed(double seconds) {
    if (Double.isNaN(seconds) || seconds < 0) {
      return "-";
    }
    long whole = (long) seconds;
    if (whole < MINUTE) {
      return whole < 10 ? tenths(seconds) + "s" : whole + "s";
    }
    if (whole < HOUR) {
      return pair(whole / MINUTE, "m", whole % MINUTE, "s");
    }
    return whole < DAY
        ? pair(whole / HOUR, "h", whole % HOUR / MINUTE, "m")
        : pair(whole / DAY, "d", whole % DAY / HOUR, "h");
  }

  private static String pair(long large, String largeUnit, long small, String smallUnit) {
    return large + largeUnit + (small < 10 ? "0" : "") + small + smallUnit;
  }

  /** Formats with one decimal place, regardless of the locale. */
  public static String tenths(double value) {
    long tenths = Math.round(value * 10);
    return tenths / 10 + "." + Math.abs(tenths % 10);
  }

  /** Formats with two decimal places, or as {@code -} if unknown. */
  public static String hundredths(double value) {
    if (Double.isNaN(value)) {
      return "-";
    }
    long hundredths = Math.round(Math.abs(value) * 100);
    long fraction = hundredths % 100;
    return (value < 0 ? "-" : "") + hundredths / 100 + (fraction < 10 ? ".0" : ".") + fraction;
  }

  /** Formats MiB like {@code 200M} or {@code 1.5G}, or as {@code -} if unknown. */
  public static String size(double megabytes) {
    if (Double.isNaN(megabytes)) {
      return "-";
    }
    if (megabytes < 1024) {
      return Math.round(megabytes) + "M";
    }
    return megabytes < 1024 * 1024
        ? tenths(megabytes / 1024) + "G"
        : tenths(megabytes / 1024 / 1024) + "T";
  }

  /** Returns the seconds since an ISO 8601 time, or NaN if the time is null or malformed. */
  public static double since(String time, Instant now) {
    Instant then = instant(time);
    return then == null ? Double.NaN : Duration.between(then, now).toMillis() / 1000.0;
  }

  /** Parses an ISO 8601 time. Returns null if it is null or malformed. */
  public static Instant instant(String time) {
    try {
      return time == null ? null : Instant.parse(time);
    } catch (DateTimeParseException malformed) {
      return null;
    }
  }
}
