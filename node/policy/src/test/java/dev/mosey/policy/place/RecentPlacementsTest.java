package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlaceSamples.ALPHA;
import static dev.mosey.policy.place.PlaceSamples.head;
import static dev.mosey.policy.place.PlaceSamples.room;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.OpportunityCostPolicy;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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

  private final RecentPlacements given = new RecentPlacements();
  private final Map<String, Integer> counts = new TreeMap<>();

  private NodeName starts(int job, long nowMillis, OfferedCapacity... rooms) {
    QueueHead usual = head(job, 1);
    QueueHead now =
        new QueueHead(usual.id(), usual.spec(), usual.tasks(), 1, 0, job - 1_000, 0, Set.of());
    Assignment placed =
        Placement.match(
                POLICY,
                ALPHA,
                List.of(now),
                List.of(rooms),
                1,
                new SplittableRandom(job),
                null,
                given.counts(nowMillis),
                (_, _) -> false)
            .assignments()
            .getFirst();
    NodeName host = placed.host().node();
    given.add(host, 1, nowMillis);
    counts.merge(host.value(), 1, Integer::sum);
    return host;
  }

  @Test
  void idleNodesTakeTurnsThoughNothingRunsAnyMore() {
    for (int job = 1; job <= 42; job++) {
      starts(job, job * 100L, room("alpha", 0, 2), room("beta", 0, 2), room("gamma", 0, 2));
    }
    assertThat(counts).isEqualTo(Map.of("alpha", 14, "beta", 14, "gamma", 14));
  }

  @Test
  void whoIsBusyGetsNothingForHavingHadNothing() {
    for (int job = 1; job <= 10; job++) {
      assertThat(starts(job, 0, room("alpha", 0, 2), room("beta", 3, 2))).isEqualTo(ALPHA);
    }
  }

  @Test
  void oneThatComesAloneStartsAtHome() {
    for (int job = 1; job <= 5; job++) {
      assertThat(starts(job, job * 60_000L, room("alpha", 0, 2), room("beta", 0, 2)))
          .isEqualTo(ALPHA);
    }
  }
}
