package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MigrationExplainerTest {
  /** A task's first output can reach its home before the report that it is running. */
  @ParameterizedTest
  @ValueSource(strings = {"starting", "running"})
  void saysWhyJobIsNotLive(String state) {
    JobView job =
        Json.MAPPER.convertValue(
            Map.of(
                "id",
                "alpha.1",
                "state",
                state,
                "host",
                "alpha",
                "move",
                "never",
                "options",
                JobOptions.NONE.withLiveObstacle("the job uses a GPU")),
            JobView.class);
    WhyView explanation =
        Json.MAPPER.convertValue(Map.of("id", "alpha.1", "summary", state), WhyView.class);

    WhyView result =
        new MigrationExplainer(null, null).addMigrationDetails(explanation, job).join();

    assertThat(result.summary()).contains("the job uses a GPU");
  }

  @Test
  void taskIsLargeWhenCheckpointExceedsLimit() {
    String job = "{\"id\":\"alpha.1\",\"move\":\"live\",\"checkpoint\":{\"bytes\":101}}";
    JobView view = Json.parse(job.getBytes(StandardCharsets.UTF_8), JobView.class);
    MigrationExplainer explainer = new MigrationExplainer(null, null);
    assertThat(explainer.markIfLarge(view, 100).join().cantMove()).isEqualTo("large");
    assertThat(explainer.markIfLarge(view, 101).join().cantMove()).isNull();
    assertThat(explainer.markIfLarge(view.fixed("locked"), 100).join().cantMove())
        .isEqualTo("locked");
  }

  @Test
  void namesOptionsThatPinAnAttachedJob() {
    JobView job =
        Json.MAPPER.convertValue(
            Map.of("id", "alpha.1", "state", "running", "move", "never", "cant_move", "attached"),
            JobView.class);
    WhyView explanation =
        Json.MAPPER.convertValue(Map.of("id", "alpha.1", "summary", "running"), WhyView.class);
    WhyView result =
        new MigrationExplainer(null, null).addMigrationDetails(explanation, job).join();
    assertThat(result.summary()).contains("--forward").doesNotContain("--move live");
  }
}
