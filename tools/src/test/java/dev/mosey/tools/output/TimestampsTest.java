package dev.mosey.tools.output;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.ZoneId;
import java.time.zone.ZoneRules;
import org.junit.jupiter.api.Test;

class TimestampsTest {
  private static final ZoneRules BERLIN = ZoneId.of("Europe/Berlin").getRules();

  @Test
  void convertsToLocalTimeWithDaylightSaving() {
    assertThat(Timestamps.localize("2030-01-31T23:30:59.999Z", BERLIN))
        .isEqualTo("2030-02-01T00:30:59");
    assertThat(Timestamps.localize("2030-07-01T10:00:00Z", BERLIN))
        .isEqualTo("2030-07-01T12:00:00");
  }

  @Test
  void leavesOtherTextUnchanged() {
    assertThat(Timestamps.localize("a.2 begins at 2030-01-01T00:00:00Z, or never", BERLIN))
        .isEqualTo("a.2 begins at 2030-01-01T01:00:00, or never");
    assertThat(Timestamps.localize("2030-99-01T00:00:00Z", BERLIN))
        .isEqualTo("2030-99-01T00:00:00Z");
    assertThat(Timestamps.localize("-", BERLIN)).isEqualTo("-");
    assertThat(Timestamps.localize(null, BERLIN)).isNull();
  }
}
