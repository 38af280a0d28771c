package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QueueOutlookTest {
  @ParameterizedTest
  @CsvSource({
    "QUEUED, NODE_EXCLUDED, NODE_COPYING, false",
    "QUEUED, NODE_BUSY, NODE_COPYING, false",
    "QUEUED, NODE_EXCLUDED, NODE_CLOSED, false",
    "QUEUED, NODE_BUSY, NODE_CLOSED, true",
    "BEGIN_TIME, NODE_BUSY, NODE_COPYING, true"
  })
  void estimatesStartOnlyIfRunningTasksOrTheBeginTimeDecideIt(
      Cause cause, Cause alpha, Cause beta, boolean hasEstimate) {
    JobView job =
        Json.MAPPER.convertValue(
            Map.of("id", "alpha.1", "cause", cause.word(), "starts", "2030-01-01T00:00:00Z"),
            JobView.class);
    JobView corrected =
        QueueOutlook.Outlook.of(List.of(node("alpha", alpha), node("beta", beta))).applyTo(job);
    assertThat(corrected.starts()).isEqualTo(hasEstimate ? job.starts() : null);
    assertThat(corrected.cause()).isEqualTo(cause);
  }

  private static Candidate node(String name, Cause cause) {
    return new Candidate(
        name,
        /* could= */ false,
        cause.word(),
        cause == Cause.NODE_EXCLUDED,
        /* keptFor= */ null,
        cause);
  }
}
