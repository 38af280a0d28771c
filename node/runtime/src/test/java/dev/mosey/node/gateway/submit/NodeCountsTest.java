package dev.mosey.node.gateway.submit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeCountsTest {
  private static MembershipView.Node node(int cores, boolean isUp) {
    return new MembershipView.Node(
        NodeName.of("n" + cores),
        "",
        isUp,
        isUp,
        0,
        null,
        isUp,
        Resources.NONE.with(Resources.NODE_CORES, cores));
  }

  @ParameterizedTest
  @CsvSource({"4, false", "8, true", "16, true", "17, false"})
  void waitsOnlyForAbsentNodeThatAloneCanHoldTheJob(int ranks, boolean waits) {
    String json = "{\"options\": {\"nodes\": \"1-%d\", \"ranks\": \"%<d\"}}".formatted(ranks);
    NodeCounts counts = new NodeCounts(Json.parse(json.getBytes(UTF_8), SubmitRequest.class));
    JobSpec spec = GuestSamples.spec(MoveMode.NEVER, Resources.of(ranks, 0));
    assertThat(counts.awaitsLargeNode(spec, List.of(node(4, true), node(16, false))))
        .isEqualTo(waits);
  }
}
