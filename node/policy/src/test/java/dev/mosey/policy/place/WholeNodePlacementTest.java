package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.capacity;
import static dev.mosey.policy.place.PlacementFixtures.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class WholeNodePlacementTest {
  private static final Resources EXCLUSIVE =
      Resources.of(1, 0).with(Resources.EXCLUSIVE, 1).with(Resources.NODE_CORES, 64);

  private static OfferedCapacity node(String name, int cores, Resources... tasks) {
    Resources total = Resources.NONE.with(Resources.EXCLUSIVE, 1).with(Resources.NODE_CORES, cores);
    NodeState state =
        capacity(name, 0, 1, 8, Resources.of(cores, 1000).with(Resources.EXCLUSIVE, 1))
            .state()
            .withTotalResources(total.withLabels(List.of(name), Resources.PLENTY));
    for (Resources task : tasks) {
      state = state.withArrival(task);
    }
    return new OfferedCapacity(state, state.freeSlots(), state.free(), 0);
  }

  private static List<String> place(List<QueueHead> heads, OfferedCapacity... nodes) {
    return Placement.match(
            new ThresholdPolicy(Tunes.DEFAULTS),
            ALPHA,
            heads,
            List.of(nodes),
            5,
            new SplittableRandom(1),
            new ReservationRequests(),
            Map.of(),
            (spec, host) -> false)
        .assignments()
        .stream()
        .map(each -> each.size() + " of job " + each.job() + " on " + each.host().node())
        .toList();
  }

  @Test
  void givesEachTaskAnEmptyNodeOfAnySize() {
    assertThat(
            place(
                List.of(head(1, 5, EXCLUSIVE)),
                node("alpha", 2),
                node("beta", 8),
                node("gamma", 8, Resources.NONE)))
        .containsExactly("1 of job 1 on alpha", "1 of job 1 on beta");
  }

  @Test
  void nothingJoinsAnExclusiveTask() {
    assertThat(
            place(
                List.of(head(1, 1, EXCLUSIVE), head(2, 1, Resources.NONE), head(3, 1)),
                node("alpha", 8)))
        .containsExactly("1 of job 1 on alpha");
  }

  @Test
  void laterJobsDoNotRefillTheReservedNode() {
    assertThat(
            place(List.of(head(1, 1, EXCLUSIVE), head(2, 1)), node("alpha", 8, Resources.of(1, 0))))
        .isEmpty();
  }

  @Test
  void impossibleJobDoesNotBlockTheReservation() {
    QueueHead exclusive = head(2, 1, EXCLUSIVE);
    assertThat(
            new ReservationRequests()
                .nextRequest(
                    ALPHA,
                    List.of(head(1, 1, Resources.of(999, 0)), exclusive),
                    List.of(node("alpha", 8, Resources.of(1, 0)))))
        .hasValueSatisfying(made -> {
          assertThat(made.head()).isEqualTo(exclusive);
          assertThat(made.shares()).containsOnlyKeys(ALPHA);
        });
  }

  @Test
  void olderNodeGetsNoExclusiveTask() {
    QueueHead head = head(1, 1, EXCLUSIVE);
    assertThat(place(List.of(head), capacity("alpha", 0, 8))).isEmpty();
    assertThat(
            head.eligibility().findObstacle(capacity("alpha", 0, 8).state()).orElseThrow().reason())
        .isEqualTo(NodeReasons.TOO_OLD);
  }

  @Test
  void acceptsEitherAlternativeLabel() {
    assertThat(
            place(
                List.of(head(1, 3, EXCLUSIVE.withLabels(List.of("alpha|gamma"), 1))),
                node("alpha", 2),
                node("beta", 2),
                node("gamma", 2)))
        .containsExactly("1 of job 1 on alpha", "1 of job 1 on gamma");
  }
}
