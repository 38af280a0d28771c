package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DependencyPageTest {
  private static final JobId JOB = JobId.parse("alpha.1");

  @Test
  void splitsScatteredFailuresIntoPagesThatFitIntoMessages() {
    List<Run> ok = IntStream.range(0, 3_000).mapToObj(i -> Run.of(2 * i)).toList();
    List<Run> bad = IntStream.range(0, 3_000).mapToObj(i -> Run.of(2 * i + 1)).toList();
    DependencyEnded outcome = new DependencyEnded(JOB, ArraySpec.parse("1-6000"), ok, bad);
    List<DependencyPage> pages = new ArrayList<>();
    for (Integer from = 0; from != null; from = pages.getLast().next()) {
      byte[] body = Json.bytes(DependencyPage.of(outcome, from));
      assertThat(body.length).isLessThan(SizeLimits.UNFRAGMENTED_BYTES);
      pages.add(Json.parse(body, DependencyPage.class));
    }
    assertThat(DependencyPage.join(pages)).isEqualTo(outcome);
  }

  @Test
  void readsResponseOfOlderNodeAsFinal() {
    DependencyEnded outcome = new DependencyEnded(JOB, null, List.of(Run.of(0)), List.of());
    assertThat(DependencyPage.join(List.of(Json.parse(Json.bytes(outcome), DependencyPage.class))))
        .isEqualTo(outcome);
  }
}
