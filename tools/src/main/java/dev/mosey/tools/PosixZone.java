package dev.mosey.tools;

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
 * @param summer the offset during DST; equals the standard offset in a zone without DST
 * @param begin the start of DST, in local standard time
 * @param end the end of DST, in local daylight saving time
 */
record PosixZone(ZoneOffset standard, ZoneOffset summer, String begin, String end) {
  private static final String NAME = "(?:[A-Za-z]{3,}|<[A-Za-z0-9+-]+>)";
  private static final String TIME = "([+-]?\\d{1,3}(?::\\d{1,2}){0,2})";
  private static final String DAY = "(?:J?\\d{1,3}|M\\d{1,2}\\.[1-5]\\.[0-6])";
  private static final String RULE = "(" + DAY + "(?:/" + TIME + ")?)";
  private static final Pattern STANDARD = Pattern.compile(NAME + TIME);
  private static final Pattern SUMMER =
      Pattern.compile(NAME + TIME + "?(?:," + RULE + "," + RULE + ")?");

  /** The conventional default for a zone that specifies no DST rules. */
  private static final String BEGIN = "M3.2.0";

  private static final String END = "M11.1.0";
  private static final int HOUR = 3600;
  private static final int SWITCH = 2 * HOUR;

  /** Parses a zone, falling back to UTC if the text is invalid. */
  static PosixZone parse(String text) {
    Matcher standard = STANDARD.matcher(text);
    if (!standard.lookingAt()) {
      return fixed(ZoneOffset.UTC);
    }
    try {
      int west = seconds(standard.group(1));
      ZoneOffset outside = ZoneOffset.ofTotalSeconds(-west);
      Matcher summer = SUMMER.matcher(text.substring(standard.end()));
      if (!summer.matches()) {
        return fixed(outside);
      }
      int inside = summer.group(1) == null ? west - HOUR : seconds(summer.group(1));
      boolean ruled = summer.group(2) != null;
      return new PosixZone(
          outside,
          ZoneOffset.ofTotalSeconds(-inside),
          ruled ? summer.group(2) : BEGIN,
          ruled ? summer.group(4) : END);
    } catch (DateTimeException tooFar) {
      return fixed(ZoneOffset.UTC);
    }
  }

  private static PosixZone fixed(ZoneOffset offset) {
    return new PosixZone(offset, offset, BEGIN, END);
  }

  /** Converts {@code [+-]hh[:mm[:ss]]} to seconds. */
  private static int seconds(String time) {
    int seconds = 0;
    int unit = HOUR;
    for (String part : time.replaceAll("[+-]", "").split(":")) {
      seconds += Integer.parseInt(part) * unit;
      unit /= 60;
    }
    return time.startsWith("-") ? -seconds : seconds;
  }

  /** Returns the transitions of one year, as a map from epoch second to new offset. */
  Map<Long, ZoneOffset> changes(Year year) {
    Map<Long, ZoneOffset> changes = new LinkedHashMap<>();
    if (!summer.equals(standard)) {
      changes.put(moment(begin, year) - standard.getTotalSeconds(), summer);
      changes.put(moment(end, year) - summer.getTotalSeconds(), standard);
    }
    return changes;
  }

  /**
   * Returns the time at which a rule applies, in the local time in effect before the transition.
   */
  private static long moment(String rule, Year year) {
    String[] parts = rule.split("/");
    long day = day(parts[0], year).toEpochDay();
    return day * 24 * HOUR + (parts.length == 1 ? SWITCH : seconds(parts[1]));
  }

  private static LocalDate day(String rule, Year year) {
    LocalDate first = year.atDay(1);
    if (rule.startsWith("J")) {
      // The Jn form does not count 29 February.
      int day = Integer.parseInt(rule.substring(1));
      return first.plusDays(day - 1L + (year.isLeap() && day >= 60 ? 1 : 0));
    }
    if (!rule.startsWith("M")) {
      return first.plusDays(Integer.parseInt(rule));
    }
    String[] parts = rule.substring(1).split("\\.");
    int week = Integer.parseInt(parts[1]);
    DayOfWeek day = DayOfWeek.SUNDAY.plus(Integer.parseInt(parts[2]));
    LocalDate month = year.atMonth(Integer.parseInt(parts[0])).atDay(1);
    return month.with(TemporalAdjusters.dayOfWeekInMonth(week == 5 ? -1 : week, day));
  }
}
