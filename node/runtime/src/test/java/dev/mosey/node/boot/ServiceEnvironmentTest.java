package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ServiceEnvironmentTest {
  @Test
  void appliesChangedAndRemovedVariablesButKeepsMultiUserMode() {
    Map<String, String> oldFile =
        Map.of("MOSD_SLOTS", "1", "MOSD_LABEL", "a", "MOSD_USERS_SHARED", "on");
    Map<String, String> environment = new HashMap<>(oldFile);
    environment.put("MOSD_PORT", "7");
    assertThat(
            ServiceEnvironment.merge(
                environment, oldFile, Map.of("MOSD_SLOTS", "2", "MOSD_HEAP", "2g")))
        .isEqualTo(
            Map.of(
                "MOSD_SLOTS", "2", "MOSD_HEAP", "2g", "MOSD_PORT", "7", "MOSD_USERS_SHARED", "on"));
  }
}
