package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Homes of different releases ask each other for the outcome of a dependency. */
class DependencyFormatTest {
  private static final String RELEASED_JSON =
      """
      {"job": "alpha.3", "ok": [{"from": 0, "to": 1}], "bad": [{"from": 2, "to": 2}]}
      """;

  @Test
  void readsAndWritesReleasedFormat() throws IOException {
    DependencyEnded outcome =
        new DependencyEnded(
            JobId.parse("alpha.3"), null, List.of(new Run(0, 1)), List.of(new Run(2, 2)));
    assertThat(Json.MAPPER.readTree(Json.bytes(outcome)))
        .isEqualTo(Json.MAPPER.readTree(RELEASED_JSON));
    assertThat(Json.MAPPER.readValue(RELEASED_JSON, DependencyEnded.class)).isEqualTo(outcome);
  }
}
