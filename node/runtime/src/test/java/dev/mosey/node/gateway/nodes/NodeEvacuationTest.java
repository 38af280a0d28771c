package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.schedule.Scheduler.EvacuationResult;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class NodeEvacuationTest {
  private static String describeRemaining(StayReason... reasons) {
    TreeMap<ProcessId, Stay> remainingTasks = new TreeMap<>();
    for (StayReason reason : reasons) {
      remainingTasks.put(
          ProcessId.parse("alpha." + (remainingTasks.size() + 1)), Stay.because(reason));
    }
    return NodeEvacuation.describeRemaining(new EvacuationResult(List.of(), remainingTasks));
  }

  @Test
  void distinguishesNonMigratableTasksFromTasksWithoutTarget() {
    assertThat(describeRemaining()).isEmpty();
    assertThat(describeRemaining(StayReason.CANNOT_MOVE)).isEqualTo("; 1 cannot migrate");
    assertThat(
            describeRemaining(StayReason.CANNOT_MOVE, StayReason.NO_ROOM, StayReason.NO_FRESH_PEER))
        .isEqualTo("; 1 cannot migrate, 2 found no available node");
  }

  @Test
  void reportsMigrationsThatContinue() {
    assertThat(describeRemaining(StayReason.NOT_SETTLED))
        .isEqualTo("; 1 still starting or migrating");
  }

  @Test
  void namesTheObstacleOfATask() {
    TreeMap<ProcessId, Stay> tasks = new TreeMap<>();
    tasks.put(ProcessId.parse("alpha.1"), Stay.because(StayReason.NO_ROOM, "beta is excluded"));
    assertThat(NodeEvacuation.describeRemaining(new EvacuationResult(List.of(), tasks)))
        .endsWith("(alpha.1: beta is excluded)");
  }

  @Test
  void ownTaskThatIsStillMigratingIsNotKept() {
    TreeMap<ProcessId, Stay> tasks = new TreeMap<>();
    tasks.put(ProcessId.parse("alpha.1"), Stay.because(StayReason.NOT_SETTLED));
    tasks.put(ProcessId.parse("alpha.2"), Stay.because(StayReason.NO_ROOM));
    assertThat(
            new EvacuationResult(List.of(), tasks)
                .guestsOnly(NodeName.of("alpha"))
                .remainingTasks())
        .containsOnlyKeys(tasks.firstKey());
  }
}
