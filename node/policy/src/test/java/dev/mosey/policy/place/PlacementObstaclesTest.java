package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static dev.mosey.policy.place.PlacementFixtures.capacity;
import static dev.mosey.policy.place.PlacementFixtures.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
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

  private static JobSpec requesting(double cores, double memoryMb) {
    return spec(Resources.of(cores, memoryMb), List.of(), List.of());
  }

  private static List<String> explain(JobSpec spec, OfferedCapacity... capacities) {
    return PlacementObstacles.explain(
            null,
            spec,
            Eligibility.of(spec).withRefusals(Map.of(BETA, NO_GZIP)::get),
            List.of(capacities))
        .stream()
        .map(candidate ->
            candidate.node()
                + (candidate.could()
                    ? " could"
                    : (candidate.lasting() ? " never: " : ": ") + candidate.cause()))
        .toList();
  }

  @Test
  void reportsFirstObstacleForEachNode() {
    JobSpec spec = spec(Resources.of(1, 100), List.of(), List.of(ALPHA));
    OfferedCapacity full = capacity("gamma", 1, 1, 0, Resources.NONE);
    OfferedCapacity small = capacity("delta", 1, 1, 4, Resources.of(4, 50));
    OfferedCapacity notOffering =
        new OfferedCapacity(capacity("epsilon", 0, 8).state(), 0, Resources.NONE, 0);
    assertThat(
            explain(
                spec,
                capacity("alpha", 0, 8),
                capacity("beta", 0, 8),
                full,
                small,
                notOffering,
                capacity("zeta", 0, 8)))
        .containsExactly(
            "alpha never: NODE_EXCLUDED",
            "beta never: COMMAND_NOT_FOUND",
            "gamma: NODE_BUSY",
            "delta: NODE_BUSY",
            "epsilon: NODE_BUSY",
            "zeta could");
    assertThat(
            PlacementObstacles.explain(
                null, spec, Eligibility.of(spec), List.of(full, small, notOffering)))
        .extracting(WhyView.Candidate::why)
        .containsExactly(
            NodeReasons.noFreeSlot(8).text(),
            NodeReasons.notFree(Resources.MEMORY_MB, 100, 50).text(),
            NodeReasons.NOT_OFFERED.text());
  }

  @Test
  void memoryUsedByOtherProcessesIsNotFree() {
    assertThat(explain(requesting(1, 9_000), capacity("alpha", 0, 8)))
        .containsExactly("alpha: NODE_BUSY");
    assertThat(explain(requesting(1, 8_000), capacity("alpha", 0, 8)))
        .containsExactly("alpha could");
  }

  private static OfferedCapacity nodeWithoutSlots(boolean isOpen) {
    HostId gamma = new HostId(PlacementFixtures.GAMMA, 7);
    Resources free = isOpen ? Resources.NONE : Resources.of(8, 10_000);
    NodeState state = new NodeState(gamma, 0, 1, 8, 0, 0, free, 0, 0, isOpen, 0, 60_000);
    return new OfferedCapacity(state, 0, Resources.NONE, 0);
  }

  @Test
  void closedNodeIsTemporaryObstacle() {
    assertThat(explain(requesting(1, 100), nodeWithoutSlots(false)))
        .containsExactly("gamma: NODE_CLOSED");
    assertThat(explain(requesting(1, 100), nodeWithoutSlots(true)))
        .containsExactly("gamma never: NODE_UNSUITABLE");
    assertThat(unschedulableReason(requesting(1, 100), nodeWithoutSlots(false))).isNull();
    assertThat(unschedulableReason(requesting(1, 100), nodeWithoutSlots(true)))
        .isEqualTo("gamma: " + NodeReasons.NOT_A_HOST.text());
  }

  private static String unschedulableReason(JobSpec spec, OfferedCapacity... capacities) {
    return PlacementObstacles.explainUnschedulable(spec, Arrays.asList(capacities)).orElse(null);
  }

  @Test
  void busyNodeDoesNotMakeJobUnschedulable() {
    OfferedCapacity busy = capacity("alpha", 1, 1, 0, Resources.NONE);
    assertThat(unschedulableReason(requesting(4, 9_000), busy)).isNull();
    assertThat(unschedulableReason(requesting(1, 900_000), capacity("alpha", 0, 8), busy))
        .isNotNull();
    assertThat(unschedulableReason(requesting(1, 100))).isNull();
  }

  @Test
  void explainsPermanentObstacles() {
    OfferedCapacity alpha = capacity("alpha", 0, 8);
    OfferedCapacity beta = capacity("beta", 0, 4);
    assertThat(unschedulableReason(spec(Resources.NONE, List.of(DELTA), List.of()), alpha, beta))
        .isEqualTo(NodeReasons.restrictedTo(List.of(DELTA)).text());
    assertThat(unschedulableReason(spec(Resources.NONE, List.of(ALPHA), List.of()), alpha, beta))
        .isNull();
    assertThat(unschedulableReason(requesting(4_000, 0), alpha, beta))
        .isEqualTo("alpha: " + tooSmall(Resources.CORES, 4000, 8) + " (same for beta)");
    assertThat(unschedulableReason(requesting(4_000, 0), alpha, beta, beta, beta, beta, beta))
        .endsWith(" (same for 5 other nodes)");
    assertThat(unschedulableReason(requesting(1, 900_000), alpha, beta))
        .isEqualTo(
            "alpha: "
                + tooSmall(Resources.MEMORY_MB, 900_000, 10_000)
                + "; beta: "
                + tooSmall(Resources.MEMORY_MB, 900_000, 16_000));
  }

  private static String tooSmall(String resource, double needed, double total) {
    return NodeReasons.tooSmall(resource, needed, total).text();
  }

  private static JobSpec requesting(Resources resources) {
    return spec(resources, List.of(), List.of());
  }

  private static OfferedCapacity withResources(OfferedCapacity capacity, Resources resources) {
    return new OfferedCapacity(
        capacity.state().withTotalResources(resources),
        capacity.slots(),
        capacity.free(),
        capacity.prefetchSlots());
  }

  @Test
  void reportsMissingResourcesEvenOnBusyNodes() {
    OfferedCapacity busy = capacity("alpha", 1, 1, 0, Resources.NONE);
    JobSpec gpuJob = requesting(Resources.of(Map.of("gpu", 2.0)));
    assertThat(unschedulableReason(gpuJob, busy)).isEqualTo("alpha: " + tooSmall("gpu", 2, 0));
    assertThat(unschedulableReason(gpuJob, withResources(busy, Resources.of(Map.of("gpu", 1.0)))))
        .isEqualTo("alpha: " + tooSmall("gpu", 2, 1));
    assertThat(unschedulableReason(gpuJob, withResources(busy, Resources.of(Map.of("gpu", 2.0)))))
        .as("the GPUs exist but are in use")
        .isNull();
    JobSpec ssdJob = requesting(Resources.NONE.withLabels(List.of("ssd"), 1));
    assertThat(unschedulableReason(ssdJob, busy, capacity("beta", 0, 8)))
        .isEqualTo("alpha: " + NodeReasons.missingLabel("ssd").text() + " (same for beta)");
    Resources labels = Resources.NONE.withLabels(List.of("ssd"), Resources.PLENTY);
    assertThat(
            explain(
                ssdJob, withResources(capacity("alpha", 0, 8), labels), capacity("gamma", 0, 8)))
        .containsExactly("alpha could", "gamma never: NODE_UNSUITABLE");
  }
}
