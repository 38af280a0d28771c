package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class JobsApiTest {
  @Test
  void mapsRetryableRejectionsTo503() {
    assertThat(List.of("closing", "busy", "not-open"))
        .allSatisfy(
            code ->
                assertThat(
                        JobsApi.toApiException(new BooksReply.Refused(code, "line", "hint"))
                            .problem()
                            .status())
                    .isEqualTo(503));
    assertThat(
            JobsApi.toApiException(new BooksReply.Refused("full", "line", "hint"))
                .problem()
                .status())
        .isEqualTo(422);
  }

  @Test
  void taskIsLargeWhenCheckpointExceedsLimit() {
    String job = "{\"id\":\"alpha.1\",\"checkpoint\":{\"bytes\":101}}";
    JobView view = Json.parse(job.getBytes(StandardCharsets.UTF_8), JobView.class);
    assertThat(JobsApi.isLarge(view, 100)).isTrue();
    assertThat(JobsApi.isLarge(view, 101)).isFalse();
    assertThat(JobsApi.isLarge(view.fixed("locked"), 100))
        .as("the task already cannot migrate for another reason")
        .isFalse();
  }
}
