package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.capacity;
import static dev.mosey.policy.place.PlacementFixtures.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.OpportunityCostPolicy;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Tests sequences of immediate starts in which each task finishes before the next one is placed.
 */
class RecentPlacementsTest {
  private static final BalancePolicy POLICY = new OpportunityCostPolicy(Tunes.DEFAULTS);

  private final RecentPlacements recentPlacements = new RecentPlacements();
  private final Map<String, Integer> counts = new TreeMap<>();

  private NodeName placeImmediately(int job, long nowMillis, OfferedCapacity... capacities) {
    QueueHead normalHead = head(job, 1);
    QueueHead immediateHead =
        new QueueHead(
            normalHead.id(), normalHead.spec(), normalHead.tasks(), 1, 0, job - 1_000, 0, Set.of());
    Assignment assignment =
        Placement.match(
                POLICY,
                ALPHA,
                List.of(immediateHead),
                List.of(capacities),
                1,
                new SplittableRandom(job),
                null,
                recentPlacements.counts(nowMillis),
                (_, _) -> false)
            .assignments()
            .getFirst();
    NodeName host = assignment.host().node();
    recentPlacements.add(host, 1, nowMillis);
    counts.merge(host.value(), 1, Integer::sum);
    return host;
  }

  @Test
  void rotatesShortTasksOverIdleNodes() {
    for (int job = 1; job <= 42; job++) {
      placeImmediately(
          job,
          job * 100L,
          capacity("alpha", 0, 2),
          capacity("beta", 0, 2),
          capacity("gamma", 0, 2));
    }
    assertThat(counts).isEqualTo(Map.of("alpha", 14, "beta", 14, "gamma", 14));
  }

  @Test
  void skipsBusyNodeWithoutRecentPlacements() {
    for (int job = 1; job <= 10; job++) {
      assertThat(placeImmediately(job, 0, capacity("alpha", 0, 2), capacity("beta", 3, 2)))
          .isEqualTo(ALPHA);
    }
  }

  @Test
  void isolatedTaskStartsOnHome() {
    for (int job = 1; job <= 5; job++) {
      assertThat(
              placeImmediately(job, job * 60_000L, capacity("alpha", 0, 2), capacity("beta", 0, 2)))
          .isEqualTo(ALPHA);
    }
  }
}
