package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.output.Units;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.zone.ZoneRules;

/** A time that a user typed. */
final class TimeArgument {
  private TimeArgument() {}

  /** As the interface wants it: {@code +SECONDS} or an instant in UTC. */
  static String parse(String text, ZoneRules zone) {
    if (text.startsWith("+")) {
      return "+" + Units.seconds("--begin", text.substring(1));
    }
    return instant("--begin", text, Instant.now(), zone).toString();
  }

  /**
   * The next such time ({@code HH:MM}), the local date and time, or the instant.
   *
   * @throws Failure wrong usage
   */
  static Instant instant(String what, String text, Instant now, ZoneRules zone) {
    return instant(what, text, now, zone, 1);
  }

  /** The same, but {@code HH:MM} is the last such time. */
  static Instant past(String what, String text, Instant now, ZoneRules zone) {
    return instant(what, text, now, zone, -1);
  }

  private static Instant instant(
      String what, String text, Instant now, ZoneRules zone, int direction) {
    try {
      if (text.endsWith("Z")) {
        return Instant.parse(text);
      }
      if (text.indexOf('-') < 0) {
        LocalDateTime local = LocalDateTime.ofInstant(now, zone.getOffset(now));
        LocalDateTime today = local.with(LocalTime.parse(text));
        boolean otherDay = direction * at(today, zone).compareTo(now) < 0;
        return at(otherDay ? today.plusDays(direction) : today, zone);
      }
      return at(
          text.indexOf('T') < 0 ? LocalDate.parse(text).atStartOfDay() : LocalDateTime.parse(text),
          zone);
    } catch (DateTimeException malformed) {
      throw Failure.usage(
          "invalid value '" + text + "' for " + what + ": expected a time",
          (direction > 0 ? "use +90m" : "use 2d for two days ago")
              + ", 08:30, 2030-01-31, 2030-01-31T08:30 or 2030-01-31T08:30:00Z");
    }
  }

  /**
   * A time that is skipped is as long after the change as it would have been; one of two is the
   * first.
   */
  private static Instant at(LocalDateTime local, ZoneRules zone) {
    return local.toInstant(zone.getOffset(local));
  }
}
