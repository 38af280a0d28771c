package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/** Factory methods for queue heads and capacity offers. */
public final class PlacementFixtures {
  static final NodeName ALPHA = NodeName.of("alpha");
  static final NodeName BETA = NodeName.of("beta");
  static final NodeName GAMMA = NodeName.of("gamma");

  private PlacementFixtures() {}

  static JobSpec spec(
      Resources resources, List<NodeName> allowedNodes, List<NodeName> excludedNodes) {
    return new JobSpec(
        Kind.COMMAND,
        "",
        "ann",
        List.of("true"),
        "/",
        resources,
        50,
        null,
        null,
        null,
        null,
        null,
        null,
        0,
        0,
        10_000,
        0,
        MoveMode.NEVER,
        NodeLoss.RESTART,
        false,
        allowedNodes,
        excludedNodes,
        List.of(),
        0,
        null,
        null);
  }

  static QueueHead head(long job, int taskCount) {
    return head(job, taskCount, Resources.of(1, 100));
  }

  static QueueHead head(long job, int taskCount, Resources resources) {
    return head(job, spec(resources, List.of(), List.of()), Set.of(), new Run(0, taskCount - 1));
  }

  static QueueHead head(long job, JobSpec spec, Set<NodeName> avoidedNodes, Run... ranges) {
    int count = Arrays.stream(ranges).mapToInt(Run::size).sum();
    return new QueueHead(
        new JobId(ALPHA, job), spec, List.of(ranges), count, 50, 0, 0, avoidedNodes);
  }

  static OfferedCapacity capacity(String name, double load, int slots) {
    return capacity(name, load, 1, slots, Resources.of(slots, 10_000));
  }

  static OfferedCapacity capacity(
      String name, double load, double speed, int slots, Resources free) {
    NodeState state =
        new NodeState(
            new HostId(NodeName.of(name), 7),
            load,
            speed,
            8,
            8,
            8 - slots,
            free,
            16_000,
            8_000,
            true,
            1_000,
            60_000);
    return new OfferedCapacity(state, slots, free, 0);
  }

  public static NodeName onlyHost(ReservationRequests.Request request) {
    assertThat(request.shares()).hasSize(1);
    return request.shares().keySet().iterator().next();
  }
}
