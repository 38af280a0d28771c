package dev.mosey.tools.slurm.option;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.zone.ZoneRules;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses durations and points in time in Slurm's notation. */
public final class SlurmTimes {
  private static final long SECONDS_PER_DAY = 86_400;
  private static final long LIMIT_SECONDS_MAX = 10 * 365 * SECONDS_PER_DAY;
  private static final Pattern LIMIT =
      Pattern.compile("(?:(\\d{1,9})-)?(\\d{1,9}(?::\\d{1,9}){0,2})");
  private static final Pattern RELATIVE = Pattern.compile("now(?: *([+-]\\d{1,9}) *([a-z]*))?");
  private static final Pattern CLOCK =
      Pattern.compile(
          "[-t ]?(?:(\\d\\d?)(?=:| ?[ap]m)(?::(\\d\\d?))?(?::(\\d\\d?))? ?([ap]m)?"
              + "|(midnight|elevenses|noon|fika|teatime))");
  private static final Pattern MONTH_FIRST_DATE =
      Pattern.compile("(\\d\\d)[/.]?(\\d\\d)(?:[/.]?(\\d\\d))?");
  private static final Map<String, Integer> NAMED_HOURS =
      Map.of("midnight", 0, "elevenses", 11, "noon", 12, "fika", 15, "teatime", 16);

  private SlurmTimes() {}

  /** Converts minutes, MM:SS, HH:MM:SS or D-HH[:MM[:SS]] to seconds. Returns null for no limit. */
  public static Long limitSeconds(String option, String text) {
    if (text.matches("(?i)-1|unlimited|infinite")) {
      return null;
    }
    Matcher limit = LIMIT.matcher(text);
    if (!limit.matches()) {
      throw SlurmValues.invalid(
          option, text, "expected a duration such as 90 (minutes), 1:30:00 or 2-12:00:00");
    }
    boolean hasDays = limit.group(1) != null;
    String[] fields = limit.group(2).split(":");
    long seconds = hasDays ? Long.parseLong(limit.group(1)) * SECONDS_PER_DAY : 0;
    // The first field is hours if it follows days or is one of three; otherwise it is minutes.
    int unitSeconds = hasDays || fields.length == 3 ? 3600 : 60;
    for (String field : fields) {
      seconds += Long.parseLong(field) * unitSeconds;
      unitSeconds /= 60;
    }
    // Scripts write limits such as 9999-0 to mean none.
    return seconds == 0 || seconds > LIMIT_SECONDS_MAX ? null : seconds;
  }

  /** Parses a time. Without a date or year, it means the next such time. */
  public static Instant future(String option, String text, Instant now, ZoneRules zone) {
    return parse(option, text, now, zone, /* isFuture= */ true);
  }

  /** Parses a time. Without a date it means today, and without a year the latest such date. */
  public static Instant past(String option, String text, Instant now, ZoneRules zone) {
    return parse(option, text, now, zone, /* isFuture= */ false);
  }

  private static Instant parse(
      String option, String text, Instant now, ZoneRules zone, boolean isFuture) {
    String lowerCase = text.strip().toLowerCase(Locale.ROOT);
    try {
      Matcher relative = RELATIVE.matcher(lowerCase);
      if (relative.matches()) {
        return relative.group(1) == null
            ? now
            : now.plusSeconds(Long.parseLong(relative.group(1)) * unitSeconds(relative.group(2)));
      }
      LocalDateTime localNow = LocalDateTime.ofInstant(now, zone.getOffset(now));
      LocalDateTime local = parseLocal(lowerCase, localNow, isFuture);
      return local.toInstant(zone.getOffset(local));
    } catch (DateTimeException e) {
      throw SlurmValues.invalid(
          option,
          text,
          "expected a time such as 22:30, 2030-07-01T12:00, "
              + (isFuture ? "tomorrow or now+1hour" : "today or now-2days"));
    }
  }

  private static long unitSeconds(String unit) {
    return switch (unit) {
      case "", "s", "sec", "second", "seconds" -> 1;
      case "m", "min", "minute", "minutes" -> 60;
      case "h", "hour", "hours" -> 3600;
      case "d", "day", "days" -> SECONDS_PER_DAY;
      case "w", "week", "weeks" -> 7 * SECONDS_PER_DAY;
      default -> throw new DateTimeException("unknown unit " + unit);
    };
  }

  private static LocalDateTime parseLocal(String text, LocalDateTime now, boolean isFuture) {
    Matcher clock = CLOCK.matcher(text);
    if (!clock.find()) {
      return parseDate(text, now.toLocalDate(), isFuture).atStartOfDay();
    }
    LocalTime time = parseClock(clock);
    String date = (text.substring(0, clock.start()) + " " + text.substring(clock.end())).strip();
    if (!date.isEmpty()) {
      return parseDate(date, now.toLocalDate(), isFuture).atTime(time);
    }
    LocalDateTime today = now.toLocalDate().atTime(time);
    return isFuture && !today.isAfter(now) ? today.plusDays(1) : today;
  }

  private static LocalTime parseClock(Matcher clock) {
    if (clock.group(5) != null) {
      return LocalTime.of(NAMED_HOURS.get(clock.group(5)), 0);
    }
    int hour = number(clock, 1);
    if (clock.group(4) != null) {
      if (hour > 12) {
        throw new DateTimeException("not a 12-hour time");
      }
      hour = hour % 12 + (clock.group(4).equals("pm") ? 12 : 0);
    }
    return LocalTime.of(hour, number(clock, 2), number(clock, 3));
  }

  private static LocalDate parseDate(String text, LocalDate today, boolean isFuture) {
    Matcher fields = MONTH_FIRST_DATE.matcher(text);
    if (!fields.matches()) {
      return switch (text) {
        case "today" -> today;
        case "tomorrow" -> today.plusDays(1);
        default -> LocalDate.parse(text);
      };
    }
    if (fields.group(3) != null) {
      return LocalDate.of(2000 + number(fields, 3), number(fields, 1), number(fields, 2));
    }
    LocalDate date = LocalDate.of(today.getYear(), number(fields, 1), number(fields, 2));
    if (isFuture) {
      return date.isBefore(today) ? date.plusYears(1) : date;
    }
    return date.isAfter(today) ? date.minusYears(1) : date;
  }

  private static int number(Matcher matcher, int group) {
    return matcher.group(group) == null ? 0 : Integer.parseInt(matcher.group(group));
  }
}
