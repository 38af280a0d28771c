package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class MigrateWaitTest {
  @Test
  void waitsOnlyBrieflyForRequeuedTask() throws IOException {
    JobView job =
        Json.MAPPER.readValue(
            """
            {"id": "alpha.1", "state": "waiting", "submitted": "2030-01-01T00:00:00Z",
             "attempts": [{"host": "beta", "incarnation": 1, "ended": "2030-01-01T01:00:00Z"}]}
            """,
            JobView.class);

    assertThat(MigrateApi.mayStartSoon(job, Instant.parse("2030-01-01T01:00:01Z"))).isTrue();
    assertThat(MigrateApi.mayStartSoon(job, Instant.parse("2030-01-01T01:01:00Z"))).isFalse();
  }
}
