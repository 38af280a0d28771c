package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which remarks in a node's response reach the user. */
class NodeWarningsTest extends ToolTestBase {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "mosq submit true",
        "mosq submit --dry-run true",
        "mosq update alpha.1 -p 60",
        "mosq retry alpha.1",
        "mosq cancel alpha.1",
        "moskillall",
        "moskillall -USR1",
        "mosrun true",
        "sbatch --wrap true",
        "sbatch --parsable --wrap true",
        "sbatch --test-only --wrap true",
        "srun true",
        "srun --test-only true",
        "salloc true",
        "scontrol requeue 101"
      })
  void printsWarningOnce(String command) {
    String job =
        """
        {"id":"alpha.1","job":"alpha.1","number":101,"state":"running","warning":"ignoring /etc"}
        """;
    node.on("POST /jobs", job).on("POST /jobs?dry_run=true", job);
    node.on("PUT /blobs", "{\"sha256\":\"ab\",\"bytes\":1}");
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[" + job + "]}");
    for (String action : List.of("update", "retry", "cancel", "signal")) {
      node.on("POST /jobs/alpha.1/" + action, job).on("POST /jobs/101/" + action, job);
    }
    assertThat(cli.run(command).err())
        .as("%s", node.requestLines())
        .containsOnlyOnce("ignoring /etc");
  }

  @Test
  void mentionsRepeatedSubmissionOnlyWithExplicitKey() {
    node.on("POST /jobs", "{\"id\":\"alpha.1\",\"repeated\":true}");
    assertThat(cli.run("mosq submit true").err()).isEmpty();
    assertThat(cli.run("mosq submit --key a true").err()).contains("--key");
  }
}
