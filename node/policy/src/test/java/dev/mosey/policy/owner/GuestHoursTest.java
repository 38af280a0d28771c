package dev.mosey.policy.owner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.DayOfWeek;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Locale;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GuestHoursTest {
  /** 4 January 2027 is a Monday. */
  private static final LocalDateTime MONDAY = LocalDateTime.of(2027, 1, 4, 0, 0);

  private static final int WEEK_MINUTES = 7 * 24 * 60;

  @ParameterizedTest
  @CsvSource({
    "2027-01-04T18:59, false",
    "2027-01-04T19:00, true",
    "2027-01-05T06:59, true",
    "2027-01-05T07:00, false",
    "2027-01-08T23:59, true",
    "2027-01-09T07:00, true",
    "2027-01-10T23:59, true",
    "2027-01-11T00:00, false"
  })
  void nightsGoOnOverMidnightAndWeekendsAreWhole(String moment, boolean open) {
    GuestHours hours = GuestHours.parse("mon-fri 19:00-07:00, sat-sun");
    assertThat(hours.contains(LocalDateTime.parse(moment))).isEqualTo(open);
  }

  @Test
  void aNightBelongsToTheDayOnWhichItBegins() {
    GuestHours hours = GuestHours.parse("fri 22:00-6:00");
    assertThat(hours.contains(MONDAY.plusDays(5).withHour(5))).as("Saturday morning").isTrue();
    assertThat(hours.contains(MONDAY.plusDays(4).withHour(5))).as("Friday morning").isFalse();
  }

  /**
   * Guest hours follow the local wall clock, so the hour from 02:00 occurs twice or not at all on
   * DST changes.
   */
  @Test
  void whenClocksAreSetBackAnHourComesTwiceAndWhenTheyAreSetForwardNever() {
    GuestHours hours = GuestHours.parse("02:00-03:00");
    ZoneId berlin = ZoneId.of("Europe/Berlin");
    ZonedDateTime back = ZonedDateTime.of(2026, 10, 25, 0, 0, 0, 0, berlin);
    ZonedDateTime forward = ZonedDateTime.of(2027, 3, 28, 0, 0, 0, 0, berlin);
    assertThat(minutesOpen(hours, back)).isEqualTo(120);
    assertThat(minutesOpen(hours, forward)).isZero();
    assertThat(minutesOpen(hours, back.plusDays(1))).isEqualTo(60);
  }

  private static long minutesOpen(GuestHours hours, ZonedDateTime day) {
    long open = 0;
    for (ZonedDateTime at = day; at.getDayOfYear() == day.getDayOfYear(); at = at.plusMinutes(1)) {
      open += hours.contains(at.toLocalDateTime()) ? 1 : 0;
    }
    return open;
  }

  @Property(seed = "1")
  void aSpanIsAsLongAsItSaysAndBeginsWhereItSays(
      @ForAll DayOfWeek day,
      @ForAll @IntRange(max = 1439) int from,
      @ForAll @IntRange(max = 1439) int to) {
    LocalTime begins = LocalTime.MIN.plusMinutes(from);
    LocalTime ends = LocalTime.MIN.plusMinutes(to);
    String word = day.name().toLowerCase(Locale.ROOT).substring(0, 3);
    GuestHours hours = GuestHours.parse(word + " " + begins + "-" + ends);
    long open = 0;
    for (int minute = 0; minute < WEEK_MINUTES; minute++) {
      open += hours.contains(MONDAY.plusMinutes(minute)) ? 1 : 0;
    }
    assertThat(open).isEqualTo(to > from ? to - from : 1440 - from + to);
    LocalDateTime first = MONDAY.plusDays(day.getValue() - 1).plusMinutes(from);
    assertThat(hours.contains(first)).isTrue();
    assertThat(hours.contains(first.plusMinutes(open))).isFalse();
  }

  @Property(seed = "1")
  void hoursOfAListAreThoseOfItsParts(
      @ForAll DayOfWeek one,
      @ForAll DayOfWeek other,
      @ForAll @IntRange(max = 23) int hour,
      @ForAll @IntRange(max = WEEK_MINUTES - 1) int minute) {
    String first = one.name() + "-" + other.name();
    String second = "%02d:00-%02d:30".formatted(hour, (hour + 9) % 24);
    LocalDateTime moment = MONDAY.plusMinutes(minute);
    assertThat(GuestHours.parse(first + ", " + second).contains(moment))
        .isEqualTo(
            GuestHours.parse(first).contains(moment) || GuestHours.parse(second).contains(moment));
  }

  @Test
  void nothingSaidIsAlways() {
    assertThat(GuestHours.parse("  ")).isEqualTo(GuestHours.ALWAYS);
    assertThat(GuestHours.ALWAYS.contains(MONDAY)).isTrue();
    assertThat(GuestHours.parse("sat-mon").spans())
        .isEqualTo(GuestHours.parse("Saturday-Monday 0:00-24:00").spans());
    assertThat(List.of(MONDAY, MONDAY.plusDays(1), MONDAY.plusDays(5), MONDAY.plusDays(6)))
        .extracting(GuestHours.parse("sat-mon")::contains)
        .containsExactly(true, false, true, true);
  }

  @ParameterizedTest
  @ValueSource(strings = {"mo", "mon-", "19:00", "25:00-07:00", "mon 19-7", "nights", "sat,,sun"})
  void whatIsNoTimeIsRefusedWithAnExample(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> GuestHours.parse(text))
        .withMessageContaining("expected days and times, e.g. mon-fri 19:00-07:00, sat-sun");
  }
}
