package dev.mosey.policy.tune;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.TuneSet;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class TunesTest {
  private static final NodeName ALPHA = NodeName.of("alpha");

  @Test
  void unsetTuneHasDefaultValue() {
    assertThat(Tunes.DEFAULTS.number(Tune.DIFFERENTIAL)).isEqualTo(0.3);
    assertThat(Tunes.DEFAULTS.text(Tune.POLICY)).isEqualTo("opportunity-cost");
    assertThat(Tunes.DEFAULTS.millis(Tune.LEASE_NEVER)).isEqualTo(600_000);
  }

  @ParameterizedTest
  @EnumSource(Tune.class)
  void everyDefaultIsValid(Tune tune) {
    assertThat(tune.normalise(tune.defaultValue())).isEqualTo(tune.defaultValue());
    assertThat(tune.description()).isNotBlank();
    assertThat(Tune.findByName(tune.wireName())).contains(tune);
  }

  @ParameterizedTest
  @CsvSource({
    "residency, 10, 10",
    "residency, 10s, 10",
    "residency, 2m, 120",
    "residency, 1500ms, 1.5",
    "residency, 1h, 3600",
    "memory-low, 7%, 7",
    "differential, 0.5, 0.5",
    "cost.bandwidth, 100MiB/s, 100",
    "policy, STATIC, static"
  })
  void normalisesUnitsAndCase(String name, String input, String expected) {
    assertThat(Tune.findByName(name).orElseThrow().normalise(input)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "differential, -1, expected a number", "differential, 1e3, expected a number",
    "residency, NaN, expected a number", "residency, 10x, expected a number",
    "residency, 99d, out of range", "policy, best, expected opportunity-cost or threshold",
    "memory-low, '  ', expected a number"
  })
  void rejectsInvalidValueWithMessage(String name, String input, String message) {
    assertThatThrownBy(() -> Tune.findByName(name).orElseThrow().normalise(input))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }

  @Test
  void changeIncrementsVersionAndOmitsDefaults() {
    Tunes tunes = Tunes.DEFAULTS.with(Map.of("differential", "0.50", "residency", "5"), ALPHA);
    assertThat(tunes.tuneSet())
        .isEqualTo(
            new TuneSet(
                1,
                ALPHA,
                null,
                Map.of("differential", "0.5"),
                Map.of("differential", 1L, "residency", 1L)));
    assertThat(tunes.tuneSet().beats(Tunes.DEFAULTS.tuneSet())).isTrue();
    Tunes reverted = tunes.with(Map.of("differential", ""), ALPHA);
    assertThat(reverted.tuneSet())
        .isEqualTo(
            new TuneSet(2, ALPHA, null, Map.of(), Map.of("differential", 2L, "residency", 1L)));
  }

  @Test
  void describesChangesSinceEarlierVersion() {
    Tunes earlier = Tunes.DEFAULTS.with(Map.of("residency", "10s"), ALPHA);
    Tunes current = earlier.with(Map.of("differential", "0.5", "residency", ""), ALPHA);
    assertThat(current.changesSince(earlier))
        .isEqualTo("differential 0.3 -> 0.5, residency 10 -> 5");
    assertThat(current.changesSince(current)).isEmpty();
  }

  @Test
  void rejectsUnknownNamesAndContradictions() {
    assertThat(Tunes.DEFAULTS.validate(Map.of("speed", "1"))).containsOnlyKeys("speed");
    assertThat(Tunes.DEFAULTS.validate(Map.of("memory-low", "20")))
        .containsEntry("memory-low", "memory-high must not be lower than memory-low");
    assertThat(Tunes.DEFAULTS.validate(Map.of("memory-low", "20", "memory-high", "30"))).isEmpty();
  }

  @Test
  void preservesButIgnoresValuesFromNewerRelease() {
    TuneSet newer = new TuneSet(7, ALPHA, Map.of("policy", "auction", "haste", "9"));
    Tunes tunes = new Tunes(newer);
    assertThat(tunes.text(Tune.POLICY)).isEqualTo("opportunity-cost");
    assertThat(tunes.with(Map.of("residency", "9"), ALPHA).tuneSet().values())
        .containsEntry("haste", "9")
        .containsEntry("policy", "auction");
  }
}
