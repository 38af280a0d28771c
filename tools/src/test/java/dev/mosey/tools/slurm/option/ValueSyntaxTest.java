package dev.mosey.tools.slurm.option;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.option.Failure;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ValueSyntaxTest {
  private static final Instant NOW = Instant.parse("2030-07-10T11:30:00Z");

  @ParameterizedTest
  @CsvSource({
    "now+90, 2030-07-10T11:31:30Z", "now-2days, 2030-07-08T11:30:00Z",
        "tomorrow, 2030-07-10T22:00:00Z",
    "midnight, 2030-07-10T22:00:00Z", "noon, 2030-07-11T10:00:00Z", "teatime, 2030-07-10T14:00:00Z",
    "4:30PM, 2030-07-10T14:30:00Z", "12am, 2030-07-10T22:00:00Z",
        "tomorrow 16:00, 2030-07-11T14:00:00Z",
    "0102, 2031-01-01T22:00:00Z", "08/01/32-09:15, 2032-08-01T07:15:00Z",
        "2031-01-20T12:34:56, 2031-01-20T10:34:56Z"
  })
  void parsesFutureTimesInTheLocalZone(String text, Instant expected) {
    assertThat(SlurmTimes.future("--begin", text, NOW, ZoneOffset.ofHours(2).getRules()))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"midnight, 2030-07-10T00:00:00Z", "12/24, 2029-12-24T00:00:00Z"})
  void parsesPastTimes(String text, Instant expected) {
    assertThat(SlurmTimes.past("-S", text, NOW, ZoneOffset.UTC.getRules())).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "25:00", "13pm", "02/30", "now+1moon", "noonish", "112:30"})
  void rejectsMalformedTimes(String text) {
    assertThatThrownBy(() -> SlurmTimes.future("--begin", text, NOW, ZoneOffset.UTC.getRules()))
        .isInstanceOf(Failure.class);
  }

  @Test
  void expandsHostLists() {
    assertThat(HostList.expand("n[08-10,3],login r[1-2]c[1]"))
        .containsExactly("n08", "n09", "n10", "n3", "login", "r1c1", "r2c1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"n[1", "n1]", "n[]", "n[3-1]", "n[a]", "n[1-999][1-999]"})
  void rejectsMalformedHostLists(String text) {
    assertThatThrownBy(() -> HostList.expand(text)).isInstanceOf(Failure.class);
  }

  @Test
  void rejectsHostNameWithLongSuffix() {
    assertThatThrownBy(() -> HostList.expand("n[1-9]" + "x".repeat(300)))
        .hasMessageEndingWith("a name is too long");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "[a|b]; [[a, b]]",
        "a&b|c; [[a, c], [b, c]]",
        "a|b&c; [[a, b], [c]]",
        "a*1,(b|c); [[a], [b, c]]"
      })
  void convertsConstraintsToAlternatives(String text, String expected) {
    assertThat(Constraints.alternatives(text)).hasToString(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a|", "(a", "a)", "a b", "!a", "a*2"})
  void rejectsMalformedConstraints(String text) {
    assertThatThrownBy(() -> Constraints.alternatives(text)).isInstanceOf(Failure.class);
  }

  @Test
  void exportsNamedAndLoginVariables() {
    assertThat(
            ExportList.parse("A,C='1,2',\"D=3,4\",E=it's")
                .apply(Map.of("A", "a", "B", "b", "HOME", "/")))
        .isEqualTo(Map.of("A", "a", "C", "1,2", "D", "3,4", "E", "it's", "HOME", "/"));
  }
}
