package dev.mosey.policy.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class WakePolicyTest {
  private static final NodeName PC1 = NodeName.of("pc1");
  private static final NodeName PC2 = NodeName.of("pc2");
  private static final List<WakePolicy.Sleeper> SLEEPERS =
      List.of(
          new WakePolicy.Sleeper(PC1, Resources.of(4, 8_000), 0),
          new WakePolicy.Sleeper(PC2, Resources.of(4, 64_000), 0));

  private final WakePolicy policy = new WakePolicy(120, 90);

  private static QueueHead head(int tasks, double memoryMb) {
    JobSpec spec =
        JobFixtures.job().spec().toBuilder().resources(Resources.of(1, memoryMb)).build();
    return new QueueHead(
        new JobId(NodeName.of("alpha"), 1), spec, List.of(), tasks, 50, 0, 0, Set.of());
  }

  private List<NodeName> update(QueueHead head, long nowMillis) {
    return policy.update(List.of(head), SLEEPERS, Set.of(), nowMillis);
  }

  @Test
  void wakesOnlyAfterWaitAndOnlyAsManyNodesAsNeeded() {
    assertThat(update(head(4, 0), 119)).isEmpty();
    assertThat(update(head(4, 0), 120)).containsExactly(PC1);
    assertThat(update(head(4, 0), 130)).isEmpty();
    assertThat(update(head(5, 0), 140)).containsExactly(PC2);
  }

  @Test
  void wakesOnlyNodesThatFit() {
    assertThat(update(head(100, 16_000), 120)).containsExactly(PC2);
  }

  @Test
  void triesNextNodeAfterThreeFailuresUntilFirstHasReturned() {
    for (long now = 120; now <= 300; now += 90) {
      assertThat(update(head(1, 0), now)).containsExactly(PC1);
    }
    assertThat(update(head(1, 0), 390)).containsExactly(PC2);
    assertThat(policy.hasGivenUp(PC1, 390)).isTrue();
    policy.update(List.of(), List.of(), Set.of(PC1), 400);
    assertThat(policy.hasGivenUp(PC1, 400)).isFalse();
  }

  @Test
  void doesNotWakeNodeTwiceForOneJob() {
    assertThat(update(head(1, 16_000), 120)).containsExactly(PC2);
    policy.update(List.of(head(1, 16_000)), List.of(), Set.of(PC2), 300);
    assertThat(update(head(1, 16_000), 2_000)).isEmpty();
  }
}
