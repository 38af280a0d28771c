package dev.mosey.policy.owner;

import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A weekly schedule in local time, such as {@code mon-fri 19:00-07:00, sat-sun}. A span that ends
 * before it starts continues past midnight, and belongs to the day on which it starts.
 *
 * @param spans the time spans; an empty list means always
 */
public record GuestHours(List<Span> spans) {
  /** The schedule that covers the whole week. */
  public static final GuestHours ALWAYS = new GuestHours(List.of());

  private static final Pattern SPAN_PATTERN =
      Pattern.compile(
          "(?:([a-z]+)(?:-([a-z]+))?)?\\s*(?:(\\d{1,2}:\\d\\d)\\s*-\\s*(\\d{1,2}:\\d\\d))?");

  private static final int DAY_PREFIX_LENGTH_MIN = 3;

  /**
   * A time range that repeats on certain days.
   *
   * @param days the days on which the range starts
   * @param from the start time, inclusive
   * @param to the end time, exclusive; on the next day if not after {@code from}
   */
  public record Span(Set<DayOfWeek> days, LocalTime from, LocalTime to) {
    boolean contains(LocalDateTime dateTime) {
      LocalTime time = dateTime.toLocalTime();
      boolean startsToday = days.contains(dateTime.getDayOfWeek());
      if (from.isBefore(to)) {
        return startsToday && !time.isBefore(from) && time.isBefore(to);
      }
      boolean startedYesterday = days.contains(dateTime.getDayOfWeek().minus(1));
      return startsToday && !time.isBefore(from) || startedYesterday && time.isBefore(to);
    }
  }

  /** Copies the list. */
  public GuestHours {
    spans = List.copyOf(spans);
  }

  /** True if the schedule includes the given time. */
  public boolean contains(LocalDateTime dateTime) {
    return spans.isEmpty() || spans.stream().anyMatch(span -> span.contains(dateTime));
  }

  /**
   * Parses a schedule. Blank text means always.
   *
   * @throws IllegalArgumentException with a user-facing message if the text is invalid
   */
  public static GuestHours parse(String text) {
    List<Span> spans = new ArrayList<>();
    for (String spanText : text.isBlank() ? new String[0] : text.split(",", -1)) {
      Matcher matcher = SPAN_PATTERN.matcher(spanText.strip().toLowerCase(Locale.ROOT));
      if (spanText.isBlank() || !matcher.matches()) {
        throw invalidHours(spanText);
      }
      LocalTime from =
          matcher.group(3) == null ? LocalTime.MIN : parseTime(matcher.group(3), spanText);
      LocalTime to =
          matcher.group(4) == null ? LocalTime.MIN : parseTime(matcher.group(4), spanText);
      spans.add(new Span(parseDays(matcher.group(1), matcher.group(2), spanText), from, to));
    }
    return new GuestHours(spans);
  }

  private static Set<DayOfWeek> parseDays(String first, String last, String spanText) {
    if (first == null) {
      return EnumSet.allOf(DayOfWeek.class);
    }
    DayOfWeek day = parseDay(first, spanText);
    DayOfWeek end = last == null ? day : parseDay(last, spanText);
    Set<DayOfWeek> days = EnumSet.of(day);
    while (day != end) {
      day = day.plus(1);
      days.add(day);
    }
    return days;
  }

  private static DayOfWeek parseDay(String name, String spanText) {
    for (DayOfWeek day : DayOfWeek.values()) {
      if (name.length() >= DAY_PREFIX_LENGTH_MIN
          && day.name().toLowerCase(Locale.ROOT).startsWith(name)) {
        return day;
      }
    }
    throw invalidHours(spanText);
  }

  private static LocalTime parseTime(String text, String spanText) {
    try {
      return text.equals("24:00")
          ? LocalTime.MIN
          : LocalTime.parse(text.length() == "7:00".length() ? "0" + text : text);
    } catch (DateTimeException e) {
      throw invalidHours(spanText);
    }
  }

  private static IllegalArgumentException invalidHours(String spanText) {
    return new IllegalArgumentException(
        "invalid hours '"
            + spanText.strip()
            + "': expected days and times, e.g. mon-fri 19:00-07:00, sat-sun");
  }
}
