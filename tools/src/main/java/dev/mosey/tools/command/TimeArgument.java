package dev.mosey.tools.command;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.output.Units;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.zone.ZoneRules;

/** Parses the time arguments of options such as {@code --begin} and {@code --since}. */
public final class TimeArgument {
  private TimeArgument() {}

  /** Converts a {@code --begin} value to the API's format: {@code +SECONDS} or a UTC instant. */
  public static String parse(String text, ZoneRules zone) {
    if (text.startsWith("+")) {
      return "+" + Units.parseSeconds("--begin", text.substring(1));
    }
    return parseFuture("--begin", text, Instant.now(), zone).toString();
  }

  /**
   * Parses a UTC instant, a local date with optional time, or {@code HH:MM} as its next occurrence.
   *
   * @throws Failure a usage error if the text is invalid
   */
  static Instant parseFuture(String optionName, String text, Instant now, ZoneRules zone) {
    return parseInstant(optionName, text, now, zone, 1);
  }

  /** Parses a time, taking {@code HH:MM} as its most recent occurrence. */
  public static Instant parsePast(String optionName, String text, Instant now, ZoneRules zone) {
    return parseInstant(optionName, text, now, zone, -1);
  }

  private static Instant parseInstant(
      String optionName, String text, Instant now, ZoneRules zone, int direction) {
    try {
      if (text.endsWith("Z")) {
        return Instant.parse(text);
      }
      if (text.indexOf('-') < 0) {
        LocalDateTime localTime = LocalDateTime.ofInstant(now, zone.getOffset(now));
        LocalDateTime today = localTime.with(LocalTime.parse(text));
        boolean isOtherDay = direction * toInstant(today, zone).compareTo(now) < 0;
        return toInstant(isOtherDay ? today.plusDays(direction) : today, zone);
      }
      return toInstant(
          text.indexOf('T') < 0 ? LocalDate.parse(text).atStartOfDay() : LocalDateTime.parse(text),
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
