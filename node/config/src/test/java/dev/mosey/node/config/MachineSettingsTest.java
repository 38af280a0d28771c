package dev.mosey.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MachineSettingsTest {
  private static MachineSettings twoGpus(String... types) {
    return new MachineSettings(
        OptionalInt.empty(),
        OptionalDouble.empty(),
        Map.of("gpu", 2.0),
        Set.of(),
        Map.of(),
        List.of(types));
  }

  @Test
  void combinesConfiguredAndDetectedGpuTypes() {
    MachineSettings machine =
        twoGpus("Big")
            .withGpus(List.of("x", "y"), Set.of())
            .withGpuTypes(Map.of("y", Set.of("a100")));
    assertThat(machine.devices())
        .containsEntry("gpu:big", List.of("x", "y"))
        .containsEntry("gpu:a100", List.of("y"));
    assertThat(machine.resources()).isEqualTo(Map.of("gpu", 2.0, "gpu:big", 2.0, "gpu:a100", 1.0));
  }

  @Test
  void typesUndetectedGpus() {
    assertThat(twoGpus("t4").withGpuTypes(Map.of()).resources()).containsEntry("gpu:t4", 2.0);
    assertThat(twoGpus("t4", "a100").withGpuTypes(Map.of()).devices())
        .containsEntry("gpu:a100", List.of("1"));
  }
}
