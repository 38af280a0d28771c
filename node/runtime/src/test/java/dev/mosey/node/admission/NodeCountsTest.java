package dev.mosey.node.admission;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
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

  private static NodeCounts counts(int ranks) {
    String json =
        """
        {"options": {"nodes": "1-%d", "ranks": "%<d", "%s": "cores"}}
        """
            .formatted(ranks, NodeRequest.DIVIDED);
    return new NodeCounts(Json.parse(json.getBytes(UTF_8), SubmitRequest.class));
  }

  private static NodeState idle(double size) {
    int cores = (int) size;
    return new NodeState(
            new HostId(NodeName.of("n" + cores), 1),
            0,
            1,
            cores,
            cores,
            0,
            Resources.of(cores, 1_000),
            0,
            0,
            true,
            0,
            0)
        .withTotalResources(Resources.NONE.with(Resources.NODE_CORES, cores));
  }

  @ParameterizedTest
  @CsvSource({"9, 3", "10, 2", "17, 4", "25, 5"})
  void countsAbsentNodeOnlyIfTheOthersAreTooFew(int ranks, int expected) {
    JobSpec widened =
        counts(ranks)
            .widen(
                GuestSamples.spec(MoveMode.NEVER, Resources.of(ranks, 0)),
                List.of(node(8, false)),
                (_, absent) ->
                    Stream.concat(
                            Stream.of(2.0, 3.0, 4.0),
                            absent.values().stream().map(node -> node.get(Resources.NODE_CORES)))
                        .map(NodeCountsTest::idle)
                        .toList());
    assertThat(widened.options().nodeCount()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"4, false", "8, true", "16, true", "17, false"})
  void waitsOnlyForAbsentNodeThatAloneCanHoldTheJob(int ranks, boolean waits) {
    JobSpec spec = GuestSamples.spec(MoveMode.NEVER, Resources.of(ranks, 0));
    assertThat(counts(ranks).awaitsLargeNode(spec, List.of(node(4, true), node(16, false))))
        .isEqualTo(waits);
  }

  @Test
  void jobOfAnEarlierVersionKeepsItsOneNode() {
    JobSpec earlier =
        PlaceholderRulesTest.submit("'command':['x'],'resources':{'cores':6},'slurm':{'ntasks':6}");
    JobSpec current =
        earlier.toBuilder().options(earlier.options().withRequested(JobOptions.NONE)).build();
    assertThat(NodeCounts.ofStoredJob(earlier).hasChoice(earlier)).isFalse();
    assertThat(NodeCounts.ofStoredJob(current).hasChoice(current)).isTrue();
  }
}
