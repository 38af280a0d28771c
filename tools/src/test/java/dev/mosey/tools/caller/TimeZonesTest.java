package dev.mosey.tools.caller;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TimeZonesTest {
  private static final DateTimeFormatter OFFSET_FORMAT = DateTimeFormatter.ofPattern("xxxx");

  /**
   * Instants in winter, in summer, and on both sides of DST transitions in Europe, America and
   * Australia.
   */
  private static final List<Long> EPOCH_SECONDS =
      List.of(
          1_000_000_000L,
          1_767_225_600L,
          1_774_745_999L,
          1_774_746_000L,
          1_792_889_999L,
          1_792_890_000L,
          1_772_953_199L,
          1_772_953_200L,
          1_775_318_399L,
          1_775_318_400L,
          1_783_000_000L,
          4_086_000_000L);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Europe/Berlin",
        ":Europe/Berlin",
        "/usr/share/zoneinfo/America/New_York",
        ":/usr/share/zoneinfo/Australia/Lord_Howe",
        "CET-1CEST,M3.5.0,M10.5.0/3",
        "UTC-9",
        "UTC+3",
        "GMT+3",
        "Etc/GMT+3",
        "JST-9",
        "EST5EDT",
        "EST5EDT,M3.2.0,M11.1.0",
        "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0",
        "<-02>2<-01>,M3.5.0/-1,M10.5.0/0",
        "AEST-10AEDT,M10.1.0,M4.1.0/3",
        "NZST-12NZDT,J273/2,J94/3",
        "XXX3YYY,59/1,300",
        "IST-5:30",
        "Africa/Casablanca",
        "+09:00",
        "UTC",
        "",
        ":",
        "nowhere/at/all",
        "Mars"
      })
  void offsetsMatchCLibrary(String name) throws Exception {
    List<String> actual = new ArrayList<>();
    List<String> expected = new ArrayList<>();
    for (long epochSecond : EPOCH_SECONDS) {
      ZoneOffset offset =
          TimeZones.of(Map.of("TZ", name)).getOffset(Instant.ofEpochSecond(epochSecond));
      actual.add(OFFSET_FORMAT.format(offset));
      expected.add(offsetFromCLibrary(name, epochSecond));
    }
    assertThat(actual).isEqualTo(expected);
  }

  /** Asks bash, because the date of uutils has its own rules for time zones. */
  private static String offsetFromCLibrary(String zone, long epochSecond) throws Exception {
    ProcessBuilder bash = new ProcessBuilder("bash", "-c", "printf '%(%z)T' " + epochSecond);
    bash.environment().put("TZ", zone);
    Process process = bash.start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
  }

  @Test
  void resolvesStandardZonesWithoutZoneinfoFiles() {
    Map<String, String> environment = Map.of("TZ", "Europe/Berlin", "TZDIR", "/nowhere");
    assertThat(TimeZones.of(environment).getOffset(Instant.ofEpochSecond(1_783_000_000)))
        .isEqualTo(ZoneOffset.ofHours(2));
  }
}
