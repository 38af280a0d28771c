package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JsonText;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class LeaveAdviceTest {
  private final LeaveAdvice advice = new LeaveAdvice();

  private String verdictAt(long seconds, String state, String options) {
    String json =
        "{'id': 'server.1', 'state': '%s', 'options': {'copy_fetches': 'true'%s}}"
            .formatted(state, options);
    return advice.verdictOn(
        new JobText(JsonText.parse(json.replace('\'', '"'))), Duration.ofSeconds(seconds));
  }

  @Test
  void quietTimeStartsWithTheTaskAndAgainAfterEachFetch() {
    assertThat(verdictAt(9, "waiting", "")).isNull();
    assertThat(verdictAt(60, "starting", "")).isNull();
    assertThat(verdictAt(64, "running", "")).isNull();
    assertThat(verdictAt(66, "running", ", 'fetches': '1'")).isNull();
    assertThat(verdictAt(600, "running", ", 'fetches': '1', 'waiting_for': '/data'")).isNull();
    assertThat(verdictAt(604, "running", ", 'fetches': '1'")).isNull();
    assertThat(verdictAt(605, "running", ", 'fetches': '1'")).startsWith("you can turn");
  }

  @Test
  void jobThatCannotBeWatchedGetsNoAssurance() {
    assertThat(verdictAt(0, "held", "")).contains("has not started", "it waits");
    assertThat(verdictAt(10, "waiting", ", 'missing': 'skip'")).contains("it goes without");
    assertThat(verdictAt(11, "running", ", 'fetch_problem': 'full'")).startsWith("do not turn");
    assertThat(verdictAt(12, "failed", "")).contains("mosq logs server.1");
  }
}
