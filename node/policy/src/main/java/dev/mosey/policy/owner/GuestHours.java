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

  private static final Pattern PART =
      Pattern.compile(
          "(?:([a-z]+)(?:-([a-z]+))?)?\\s*(?:(\\d{1,2}:\\d\\d)\\s*-\\s*(\\d{1,2}:\\d\\d))?");

  private static final int SHORT = 3;

  /**
   * A time range that repeats on certain days.
   *
   * @param days the days on which the range starts
   * @param from the start time, inclusive
   * @param to the end time, exclusive; on the next day if not after {@code from}
   */
  public record Span(Set<DayOfWeek> days, LocalTime from, LocalTime to) {
    boolean contains(LocalDateTime moment) {
      LocalTime time = moment.toLocalTime();
      boolean today = days.contains(moment.getDayOfWeek());
      if (from.isBefore(to)) {
        return today && !time.isBefore(from) && time.isBefore(to);
      }
      boolean yesterday = days.contains(moment.getDayOfWeek().minus(1));
      return today && !time.isBefore(from) || yesterday && time.isBefore(to);
    }
  }

  /** Copies the list. */
  public GuestHours {
    spans = List.copyOf(spans);
  }

  /** True if the schedule includes the given time. */
  public boolean contains(LocalDateTime moment) {
    return spans.isEmpty() || spans.stream().anyMatch(span -> span.contains(moment));
  }

  /**
   * Parses a schedule. Blank text means always.
   *
   * @throws IllegalArgumentException with a user-facing message if the text is invalid
   */
  public static GuestHours parse(String text) {
    List<Span> spans = new ArrayList<>();
    for (String part : text.isBlank() ? new String[0] : text.split(",", -1)) {
      Matcher found = PART.matcher(part.strip().toLowerCase(Locale.ROOT));
      if (part.isBlank() || !found.matches()) {
        throw unclear(part);
      }
      LocalTime from = found.group(3) == null ? LocalTime.MIN : time(found.group(3), part);
      LocalTime to = found.group(4) == null ? LocalTime.MIN : time(found.group(4), part);
      spans.add(new Span(days(found.group(1), found.group(2), part), from, to));
    }
    return new GuestHours(spans);
  }

  private static Set<DayOfWeek> days(String first, String last, String part) {
    if (first == null) {
      return EnumSet.allOf(DayOfWeek.class);
    }
    DayOfWeek day = day(first, part);
    DayOfWeek end = last == null ? day : day(last, part);
    Set<DayOfWeek> days = EnumSet.of(day);
    while (day != end) {
      day = day.plus(1);
      days.add(day);
    }
    return days;
  }

  private static DayOfWeek day(String word, String part) {
    for (DayOfWeek day : DayOfWeek.values()) {
      if (word.length() >= SHORT && day.name().toLowerCase(Locale.ROOT).startsWith(word)) {
        return day;
      }
    }
    throw unclear(part);
  }

  private static LocalTime time(String text, String part) {
    try {
      return text.equals("24:00")
          ? LocalTime.MIN
          : LocalTime.parse(text.length() == "7:00".length() ? "0" + text : text);
    } catch (DateTimeException none) {
      throw unclear(part);
    }
  }

  private static IllegalArgumentException unclear(String part) {
    return new IllegalArgumentException(
        "invalid hours '"
            + part.strip()
            + "': expected days and times, e.g. mon-fri 19:00-07:00, sat-sun");
  }
}
