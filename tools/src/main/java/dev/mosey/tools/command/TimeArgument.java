package dev.mosey.tools.command;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.output.Units;
import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.zone.ZoneRules;

/** Parses the time arguments of options such as {@code --begin} and {@code --since}. */
public final class TimeArgument {
  private TimeArgument() {}

  /** Converts a {@code --begin} value to the API's format: {@code +SECONDS} or a UTC instant. */
  public static String parse(String text, ZoneRules zone) {
    if (isRelative(text)) {
      double seconds = Units.parseSeconds("--begin", text.substring(text.indexOf('+') + 1));
      return "+" + BigDecimal.valueOf(seconds).toPlainString();
    }
    if (text.equals("now")) {
      return "+0";
    }
    return parseFuture("--begin", text, Instant.now(), zone).toString();
  }

  /** True for a delay such as {@code +1h} or {@code now+1h}. */
  static boolean isRelative(String text) {
    return text.startsWith("+") || text.startsWith("now+");
  }

  /**
   * Parses a UTC instant, a local date with optional time, or {@code HH:MM} as its next occurrence.
   *
   * @throws Failure a usage error if the text is invalid
   */
  static Instant parseFuture(String optionName, String text, Instant now, ZoneRules zone) {
    return parseInstant(optionName, text, now, zone, 1);
  }

  /**
   * Parses a time or an age such as {@code 2d}, taking {@code HH:MM} as its most recent occurrence.
   */
  public static Instant parsePast(String optionName, String text, Instant now, ZoneRules zone) {
    if (text.matches("(now-)?\\d[\\d.a-z]*[a-z]")) {
      double seconds = Units.parseSeconds(optionName, text.substring(text.indexOf('-') + 1));
      return now.minusMillis((long) (seconds * 1000));
    }
    return parseInstant(optionName, text, now, zone, -1);
  }

  private static Instant parseInstant(
      String optionName, String text, Instant now, ZoneRules zone, int direction) {
    LocalDate date = LocalDate.ofInstant(now, zone.getOffset(now));
    String isoText =
        switch (text) {
          case "now" -> now.toString();
          case "yesterday" -> date.minusDays(1).toString();
          case "today" -> date.toString();
          case "tomorrow" -> date.plusDays(1).toString();
          case "midnight" -> "00:00";
          case "noon" -> "12:00";
          default -> text.replaceFirst(" +", "T").replaceFirst("(^|T)(?=\\d:)", "$1\\0");
        };
    try {
      if (isoText.matches(".*T.*[Z+-].*")) {
        return OffsetDateTime.parse(isoText).toInstant();
      }
      if (isoText.indexOf('-') < 0) {
        LocalDateTime today = date.atTime(LocalTime.parse(isoText));
        boolean isOtherDay = direction * Integer.signum(toInstant(today, zone).compareTo(now)) < 0;
        return toInstant(isOtherDay ? today.plusDays(direction) : today, zone);
      }
      return toInstant(
          isoText.indexOf('T') < 0
              ? LocalDate.parse(isoText).atStartOfDay()
              : LocalDateTime.parse(isoText),
          zone);
    } catch (DateTimeException e) {
      throw Failure.usage(
          "invalid value '" + text + "' for " + optionName + ": expected a time",
          (direction > 0 ? "use +90m" : "use 2d for two days ago")
              + ", 08:30, 2030-01-31, 2030-01-31T08:30 or 2030-01-31T08:30:00Z");
    }
  }

  /**
   * A time in a daylight saving gap is shifted forward. An ambiguous time uses the earlier instant.
   */
  private static Instant toInstant(LocalDateTime localTime, ZoneRules zone) {
    return localTime.toInstant(zone.getOffset(localTime));
  }
}
