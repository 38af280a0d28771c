package dev.mosey.tools.caller;

import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.Year;
import java.time.ZoneOffset;
import java.time.temporal.TemporalAdjusters;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A time zone in POSIX {@code TZ} format, such as {@code CET-1CEST,M3.5.0,M10.5.0/3}: the name and
 * UTC offset (positive to the west) of standard time, those of daylight saving time (DST), and the
 * rules for the start and end of DST.
 *
 * @param standard the offset outside DST
 * @param daylight the offset during DST; equals the standard offset in a zone without DST
 * @param startRule the start of DST, in local standard time
 * @param endRule the end of DST, in local daylight saving time
 */
record PosixZone(ZoneOffset standard, ZoneOffset daylight, String startRule, String endRule) {
  private static final String NAME = "(?:[A-Za-z]{3,}|<[A-Za-z0-9+-]+>)";
  private static final String TIME = "([+-]?\\d{1,3}(?::\\d{1,2}){0,2})";
  private static final String DAY = "(?:J?\\d{1,3}|M\\d{1,2}\\.[1-5]\\.[0-6])";
  private static final String RULE = "(" + DAY + "(?:/" + TIME + ")?)";
  private static final Pattern STANDARD_PATTERN = Pattern.compile(NAME + TIME);
  private static final Pattern DAYLIGHT_PATTERN =
      Pattern.compile(NAME + TIME + "?(?:," + RULE + "," + RULE + ")?");

  /** The conventional default for a zone that specifies no DST rules. */
  private static final String DEFAULT_START_RULE = "M3.2.0";

  private static final String DEFAULT_END_RULE = "M11.1.0";
  private static final int SECONDS_PER_HOUR = 3600;
  private static final int DEFAULT_TRANSITION_SECONDS = 2 * SECONDS_PER_HOUR;

  /** Parses a zone, falling back to UTC if the text is invalid. */
  static PosixZone parse(String text) {
    Matcher standard = STANDARD_PATTERN.matcher(text);
    if (!standard.lookingAt()) {
      return fixed(ZoneOffset.UTC);
    }
    try {
      int standardSecondsWest = parseSeconds(standard.group(1));
      ZoneOffset standardOffset = ZoneOffset.ofTotalSeconds(-standardSecondsWest);
      Matcher daylight = DAYLIGHT_PATTERN.matcher(text.substring(standard.end()));
      if (!daylight.matches()) {
        return fixed(standardOffset);
      }
      int daylightSecondsWest =
          daylight.group(1) == null
              ? standardSecondsWest - SECONDS_PER_HOUR
              : parseSeconds(daylight.group(1));
      boolean hasRules = daylight.group(2) != null;
      return new PosixZone(
          standardOffset,
          ZoneOffset.ofTotalSeconds(-daylightSecondsWest),
          hasRules ? daylight.group(2) : DEFAULT_START_RULE,
          hasRules ? daylight.group(4) : DEFAULT_END_RULE);
    } catch (DateTimeException e) {
      return fixed(ZoneOffset.UTC);
    }
  }

  private static PosixZone fixed(ZoneOffset offset) {
    return new PosixZone(offset, offset, DEFAULT_START_RULE, DEFAULT_END_RULE);
  }

  /** Converts {@code [+-]hh[:mm[:ss]]} to seconds. */
  private static int parseSeconds(String time) {
    int seconds = 0;
    int unit = SECONDS_PER_HOUR;
    for (String part : time.replaceAll("[+-]", "").split(":")) {
      seconds += Integer.parseInt(part) * unit;
      unit /= 60;
    }
    return time.startsWith("-") ? -seconds : seconds;
  }

  /** Returns the transitions of one year, as a map from epoch second to new offset. */
  Map<Long, ZoneOffset> transitions(Year year) {
    Map<Long, ZoneOffset> transitions = new LinkedHashMap<>();
    if (!daylight.equals(standard)) {
      transitions.put(localEpochSecond(startRule, year) - standard.getTotalSeconds(), daylight);
      transitions.put(localEpochSecond(endRule, year) - daylight.getTotalSeconds(), standard);
    }
    return transitions;
  }

  /**
   * Returns the time at which a rule applies, in the local time in effect before the transition.
   */
  private static long localEpochSecond(String rule, Year year) {
    String[] parts = rule.split("/");
    long day = transitionDate(parts[0], year).toEpochDay();
    return day * 24 * SECONDS_PER_HOUR
        + (parts.length == 1 ? DEFAULT_TRANSITION_SECONDS : parseSeconds(parts[1]));
  }

  private static LocalDate transitionDate(String rule, Year year) {
    LocalDate firstDay = year.atDay(1);
    if (rule.startsWith("J")) {
      // The Jn form does not count 29 February.
      int day = Integer.parseInt(rule.substring(1));
      return firstDay.plusDays(day - 1L + (year.isLeap() && day >= 60 ? 1 : 0));
    }
    if (!rule.startsWith("M")) {
      return firstDay.plusDays(Integer.parseInt(rule));
    }
    String[] parts = rule.substring(1).split("\\.");
    int week = Integer.parseInt(parts[1]);
    DayOfWeek day = DayOfWeek.SUNDAY.plus(Integer.parseInt(parts[2]));
    LocalDate month = year.atMonth(Integer.parseInt(parts[0])).atDay(1);
    return month.with(TemporalAdjusters.dayOfWeekInMonth(week == 5 ? -1 : week, day));
  }
}
