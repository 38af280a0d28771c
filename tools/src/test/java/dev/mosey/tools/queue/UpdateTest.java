package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import org.junit.jupiter.api.Test;

class UpdateTest extends ToolTestBase {
  @Test
  void sendsOnlyTheGivenOptions() {
    node.on("POST /jobs/alpha.1/update", "{\"message\":\"updated\",\"warning\":\"too large\"}");
    assertThat(cli.run("mosq update alpha.1 -t 01:30:00 -m 2GB --clear on --max-running 4"))
        .isEqualTo(new CliResult(0, "alpha.1: updated\n", "mosq: warning: too large\n"));
    assertThat(node.requests().getLast().body())
        .isEqualTo(
            "{\"on\":[],\"resources\":{\"memory_mb\":2048},"
                + "\"time_limit_seconds\":5400,\"max_running\":4}");
  }
}
