package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Homes store digests. If these change, an upgraded home refuses repeated submissions. */
class RequestDigestTest {
  private static long digestOf(String json) {
    return Json.parse(json.getBytes(StandardCharsets.UTF_8), JobSpec.class).requestDigest();
  }

  @Test
  void digestOfPlainJobNeverChanges() {
    assertThat(digestOf("{\"command\": [\"true\"]}")).isEqualTo(7840395500881143325L);
  }

  @Test
  void digestOfNestedSettingsNeverChanges() {
    String json =
        """
        {"user": "ann", "command": ["echo", "{}"], "array": "1,5-9%2", "on": ["beta"],
         "resources": {"cores": 2}, "slurm": {"ntasks": 2}, "staging": {"out": ["a"]},
         "attached": {"terminal": {}}, "options": {"system": "home", "snapshot": "x"},
         "placeholders": {"source": "index", "variables": {"C": "", "A": "", "D": "", "B": ""}}}
        """;
    assertThat(digestOf(json)).isEqualTo(2327600296304367362L);
  }
}
