package dev.mosey.tools.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.zone.ZoneRules;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimeArgumentTest {
  private static final Instant NOW = Instant.parse("2030-01-10T09:00:00Z");
  private static final ZoneRules ZONE = ZoneOffset.ofHours(1).getRules();

  @ParameterizedTest
  @CsvSource({
    "2030-07-01 12:00,2030-07-01T11:00:00Z",
    "2030-07-01 8:00:05,2030-07-01T07:00:05Z",
    "2030-07-01T12:00Z,2030-07-01T12:00:00Z",
    "2030-07-01T12:00-05:00,2030-07-01T17:00:00Z",
    "8:30,2030-01-11T07:30:00Z",
    "noon,2030-01-10T11:00:00Z",
    "tomorrow,2030-01-10T23:00:00Z"
  })
  void parsesStartTimes(String text, Instant expected) {
    assertThat(TimeArgument.parseFuture("--begin", text, NOW, ZONE)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "2d,2030-01-08T09:00:00Z",
    "now-1week,2030-01-03T09:00:00Z",
    "yesterday,2030-01-08T23:00:00Z"
  })
  void parsesPastTimes(String text, Instant expected) {
    assertThat(TimeArgument.parsePast("--since", text, NOW, ZONE)).isEqualTo(expected);
  }
}
