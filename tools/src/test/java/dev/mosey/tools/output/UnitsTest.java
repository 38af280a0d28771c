package dev.mosey.tools.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.option.Failure;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class UnitsTest {
  @Test
  void warnsAboutImplausiblySmallSizeWithoutUnit() {
    assertThat(Units.smallSizeWarning("-m", "4")).isEqualTo("-m 4 means 4 MiB; write 4G for GiB");
    assertThat(Units.smallSizeWarning("-m", "4M")).isNull();
    assertThat(Units.smallSizeWarning("-m", "200")).isNull();
  }

  @ParameterizedTest
  @CsvSource({
    "90,90",
    "90s,90",
    "5m,300",
    "2h,7200",
    "1d,86400",
    "1h30m,5400",
    "500ms,0.5",
    "1.5h,5400",
    "01:30:00,5400",
    "1:30,90",
    "1-12,129600",
    "1-0:1:2,86462",
    "10min,600"
  })
  void parsesDurations(String text, double seconds) {
    assertThat(Units.parseSeconds("x", text)).isEqualTo(seconds);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "s", "5y", "-5s", "5 s", "1..5s", "99999d", "m5"})
  void rejectsInvalidDuration(String text) {
    assertThatThrownBy(() -> Units.parseSeconds("x", text)).isInstanceOf(Failure.class);
  }

  @ParameterizedTest
  @CsvSource({
    "200,200",
    "200M,200",
    "2G,2048",
    "2g,2048",
    "2GB,2048",
    "2GiB,2048",
    "1.5G,1536",
    "512K,0.5",
    "1T,1048576"
  })
  void parsesSizes(String text, double megabytes) {
    assertThat(Units.parseMegabytes("x", text)).isEqualTo(megabytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "G", "-1M", "2X", "NaN", "1e99"})
  void rejectsInvalidSize(String text) {
    assertThatThrownBy(() -> Units.parseMegabytes("x", text)).isInstanceOf(Failure.class);
  }

  @ParameterizedTest
  @CsvSource({
    "0,0.0s",
    "9.94,9.9s",
    "12.9,12s",
    "192,3m12s",
    "3600,1h00m",
    "7500,2h05m",
    "97200,1d03h",
    "NaN,-",
    "-1,-"
  })
  void formatsDurations(double seconds, String text) {
    assertThat(Units.formatDuration(seconds)).isEqualTo(text);
  }

  @ParameterizedTest
  @CsvSource({"0.004,0.00", "0.005,0.01", "1.5,1.50", "-0.25,-0.25", "NaN,-"})
  void formatsTwoDecimals(double value, String text) {
    assertThat(Units.formatHundredths(value)).isEqualTo(text);
  }

  @ParameterizedTest
  @CsvSource({"200,200M", "1536,1.5G", "2097152,2.0T", "NaN,-"})
  void formatsSizes(double megabytes, String text) {
    assertThat(Units.formatSize(megabytes)).isEqualTo(text);
  }

  @ParameterizedTest
  @CsvSource({
    "30,true",
    "+30,true",
    "1h30,true",
    "1:30,true",
    "0,false",
    "30s,false",
    "1m30,false",
    "1:30:00,false",
    "1-12,false"
  })
  void warnsAboutAmbiguousDuration(String text, boolean isAmbiguous) {
    assertThat(Units.ambiguousDurationWarning("-t", text) != null).isEqualTo(isAmbiguous);
  }
}
