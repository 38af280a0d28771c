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
  void nightsSpanMidnightAndWeekendsCoverWholeDays(String time, boolean isOpen) {
    GuestHours hours = GuestHours.parse("mon-fri 19:00-07:00, sat-sun");
    assertThat(hours.contains(LocalDateTime.parse(time))).isEqualTo(isOpen);
  }

  @Test
  void overnightSpanBelongsToStartDay() {
    GuestHours hours = GuestHours.parse("fri 22:00-6:00");
    assertThat(hours.contains(MONDAY.plusDays(5).withHour(5))).as("Saturday morning").isTrue();
    assertThat(hours.contains(MONDAY.plusDays(4).withHour(5))).as("Friday morning").isFalse();
  }

  /**
   * Guest hours follow the local wall clock, so the hour from 02:00 occurs twice or not at all on
   * DST changes.
   */
  @Test
  void followsWallClockAcrossDaylightSavingChanges() {
    GuestHours hours = GuestHours.parse("02:00-03:00");
    ZoneId berlin = ZoneId.of("Europe/Berlin");
    ZonedDateTime fallBackDay = ZonedDateTime.of(2026, 10, 25, 0, 0, 0, 0, berlin);
    ZonedDateTime springForwardDay = ZonedDateTime.of(2027, 3, 28, 0, 0, 0, 0, berlin);
    assertThat(minutesOpen(hours, fallBackDay)).isEqualTo(120);
    assertThat(minutesOpen(hours, springForwardDay)).isZero();
    assertThat(minutesOpen(hours, fallBackDay.plusDays(1))).isEqualTo(60);
  }

  private static long minutesOpen(GuestHours hours, ZonedDateTime day) {
    long openMinutes = 0;
    for (ZonedDateTime time = day;
        time.getDayOfYear() == day.getDayOfYear();
        time = time.plusMinutes(1)) {
      openMinutes += hours.contains(time.toLocalDateTime()) ? 1 : 0;
    }
    return openMinutes;
  }

  @Property(seed = "1")
  void spanHasSpecifiedStartAndLength(
      @ForAll DayOfWeek day,
      @ForAll @IntRange(max = 1439) int from,
      @ForAll @IntRange(max = 1439) int to) {
    LocalTime startTime = LocalTime.MIN.plusMinutes(from);
    LocalTime endTime = LocalTime.MIN.plusMinutes(to);
    String dayName = day.name().toLowerCase(Locale.ROOT).substring(0, 3);
    GuestHours hours = GuestHours.parse(dayName + " " + startTime + "-" + endTime);
    long openMinutes = 0;
    for (int minute = 0; minute < WEEK_MINUTES; minute++) {
      openMinutes += hours.contains(MONDAY.plusMinutes(minute)) ? 1 : 0;
    }
    assertThat(openMinutes).isEqualTo(to > from ? to - from : 1440 - from + to);
    LocalDateTime spanStart = MONDAY.plusDays(day.getValue() - 1).plusMinutes(from);
    assertThat(hours.contains(spanStart)).isTrue();
    assertThat(hours.contains(spanStart.plusMinutes(openMinutes))).isFalse();
  }

  @Property(seed = "1")
  void listIsUnionOfSpans(
      @ForAll DayOfWeek firstDay,
      @ForAll DayOfWeek lastDay,
      @ForAll @IntRange(max = 23) int hour,
      @ForAll @IntRange(max = WEEK_MINUTES - 1) int minute) {
    String dayRange = firstDay.name() + "-" + lastDay.name();
    String timeRange = "%02d:00-%02d:30".formatted(hour, (hour + 9) % 24);
    LocalDateTime time = MONDAY.plusMinutes(minute);
    assertThat(GuestHours.parse(dayRange + ", " + timeRange).contains(time))
        .isEqualTo(
            GuestHours.parse(dayRange).contains(time)
                || GuestHours.parse(timeRange).contains(time));
  }

  @Test
  void omittedDaysOrTimesMeanNoRestriction() {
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
  void rejectsInvalidTextWithExample(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> GuestHours.parse(text))
        .withMessageContaining("expected days and times, e.g. mon-fri 19:00-07:00, sat-sun");
  }
}
