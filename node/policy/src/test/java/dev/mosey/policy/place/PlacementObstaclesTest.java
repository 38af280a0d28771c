package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlaceSamples.ALPHA;
import static dev.mosey.policy.place.PlaceSamples.BETA;
import static dev.mosey.policy.place.PlaceSamples.room;
import static dev.mosey.policy.place.PlaceSamples.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PlacementObstaclesTest {
  private static final NodeName DELTA = NodeName.of("delta");

  private static final Reason NO_GZIP = new Reason(Cause.COMMAND_NOT_FOUND, "no gzip");

  private static JobSpec wants(double cores, double memory) {
    return spec(Resources.of(cores, memory), List.of(), List.of());
  }

  private static List<String> explained(JobSpec spec, OfferedCapacity... rooms) {
    return PlacementObstacles.explain(null, spec, Map.of(BETA, NO_GZIP), List.of(rooms)).stream()
        .map(
            each ->
                each.node()
                    + (each.could()
                        ? " could"
                        : (each.lasting() ? " never: " : ": ") + each.cause()))
        .toList();
  }

  @Test
  void namesTheFirstThingThatKeepsAJobFromEachNode() {
    JobSpec spec = spec(Resources.of(1, 100), List.of(), List.of(ALPHA));
    OfferedCapacity full = room("gamma", 1, 1, 0, Resources.NONE);
    OfferedCapacity small = room("delta", 1, 1, 4, Resources.of(4, 50));
    OfferedCapacity shy = new OfferedCapacity(room("epsilon", 0, 8).state(), 0, Resources.NONE, 0);
    assertThat(
            explained(
                spec,
                room("alpha", 0, 8),
                room("beta", 0, 8),
                full,
                small,
                shy,
                room("zeta", 0, 8)))
        .containsExactly(
            "alpha never: NODE_EXCLUDED",
            "beta never: COMMAND_NOT_FOUND",
            "gamma: NODE_BUSY",
            "delta: NODE_BUSY",
            "epsilon: NODE_BUSY",
            "zeta could");
    assertThat(PlacementObstacles.explain(null, spec, Map.of(), List.of(full, small, shy)))
        .extracting(WhyView.Candidate::why)
        .containsExactly(
            NodeReasons.noFreeSlot(8).text(),
            NodeReasons.notFree(Resources.MEMORY_MB, 100, 50).text(),
            NodeReasons.NOT_OFFERED.text());
  }

  @Test
  void memoryThatOthersUseIsNotFree() {
    assertThat(explained(wants(1, 9_000), room("alpha", 0, 8))).containsExactly("alpha: NODE_BUSY");
    assertThat(explained(wants(1, 8_000), room("alpha", 0, 8))).containsExactly("alpha could");
  }

  private static OfferedCapacity without(boolean open) {
    HostId gamma = new HostId(PlaceSamples.GAMMA, 7);
    Resources free = open ? Resources.NONE : Resources.of(8, 10_000);
    NodeState state = new NodeState(gamma, 0, 1, 8, 0, 0, free, 0, 0, open, 0, 60_000);
    return new OfferedCapacity(state, 0, Resources.NONE, 0);
  }

  @Test
  void aNodeThatIsClosedForNowHostsAgainLater() {
    assertThat(explained(wants(1, 100), without(false))).containsExactly("gamma: NODE_CLOSED");
    assertThat(explained(wants(1, 100), without(true)))
        .containsExactly("gamma never: NODE_UNSUITABLE");
    assertThat(hopeless(wants(1, 100), without(false))).isNull();
    assertThat(hopeless(wants(1, 100), without(true)))
        .isEqualTo("gamma: " + NodeReasons.NOT_A_HOST.text());
  }

  private static String hopeless(JobSpec spec, OfferedCapacity... rooms) {
    return PlacementObstacles.hopeless(spec, Arrays.asList(rooms)).orElse(null);
  }

  @Test
  void aNodeThatIsOnlyBusyGivesHope() {
    OfferedCapacity busy = room("alpha", 1, 1, 0, Resources.NONE);
    assertThat(hopeless(wants(4, 9_000), busy)).isNull();
    assertThat(hopeless(wants(1, 900_000), room("alpha", 0, 8), busy)).isNotNull();
    assertThat(hopeless(wants(1, 100))).isNull();
  }

  @Test
  void saysWhatNoWaitingCanMend() {
    OfferedCapacity alpha = room("alpha", 0, 8);
    OfferedCapacity beta = room("beta", 0, 4);
    assertThat(hopeless(spec(Resources.NONE, List.of(DELTA), List.of()), alpha, beta))
        .isEqualTo(NodeReasons.restrictedTo(List.of(DELTA)).text());
    assertThat(hopeless(spec(Resources.NONE, List.of(ALPHA), List.of()), alpha, beta)).isNull();
    assertThat(hopeless(wants(4_000, 0), alpha, beta))
        .isEqualTo("alpha: " + tooSmall(Resources.CORES, 4000, 8) + " (same for beta)");
    assertThat(hopeless(wants(4_000, 0), alpha, beta, beta, beta, beta, beta))
        .endsWith(" (same for 5 other nodes)");
    assertThat(hopeless(wants(1, 900_000), alpha, beta))
        .isEqualTo(
            "alpha: "
                + tooSmall(Resources.MEMORY_MB, 900_000, 10_000)
                + "; beta: "
                + tooSmall(Resources.MEMORY_MB, 900_000, 16_000));
  }

  private static String tooSmall(String resource, double needed, double total) {
    return NodeReasons.tooSmall(resource, needed, total).text();
  }

  private static JobSpec asks(Resources resources) {
    return spec(resources, List.of(), List.of());
  }

  private static OfferedCapacity having(OfferedCapacity room, Resources has) {
    return new OfferedCapacity(room.state().having(has), room.slots(), room.free(), room.ahead());
  }

  @Test
  void namesWhatNoNodeHasHoweverBusyTheyAre() {
    OfferedCapacity busy = room("alpha", 1, 1, 0, Resources.NONE);
    JobSpec gpus = asks(Resources.of(Map.of("gpu", 2.0)));
    assertThat(hopeless(gpus, busy)).isEqualTo("alpha: " + tooSmall("gpu", 2, 0));
    assertThat(hopeless(gpus, having(busy, Resources.of(Map.of("gpu", 1.0)))))
        .isEqualTo("alpha: " + tooSmall("gpu", 2, 1));
    assertThat(hopeless(gpus, having(busy, Resources.of(Map.of("gpu", 2.0)))))
        .as("the GPUs exist but are in use")
        .isNull();
    JobSpec ssd = asks(Resources.NONE.withLabels(List.of("ssd"), 1));
    assertThat(hopeless(ssd, busy, room("beta", 0, 8)))
        .isEqualTo("alpha: " + NodeReasons.missingLabel("ssd").text() + " (same for beta)");
    Resources labels = Resources.NONE.withLabels(List.of("ssd"), Resources.PLENTY);
    assertThat(explained(ssd, having(room("alpha", 0, 8), labels), room("gamma", 0, 8)))
        .containsExactly("alpha could", "gamma never: NODE_UNSUITABLE");
  }
}
