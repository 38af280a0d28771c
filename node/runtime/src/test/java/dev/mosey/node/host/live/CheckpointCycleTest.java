package dev.mosey.node.host.live;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.program.worker.CheckpointPace;
import org.junit.jupiter.api.Test;

class CheckpointCycleTest {
  private static final long SECOND = 1_000_000_000L;

  private final CheckpointCycle cycle = new CheckpointCycle(new CheckpointPace(60_000, 86_400_000));

  @Test
  void staysBusyUntilDumpIsArchived() {
    cycle.onDumpRequested(0);
    assertThat(cycle.isIdle()).isFalse();
    cycle.onDumped(1);
    cycle.onDumpFailed(2);
    assertThat(cycle.isIdle()).isFalse();
    cycle.onArchivingFinished(/* hasSucceeded= */ true);
    assertThat(cycle.isIdle()).isTrue();
  }

  @Test
  void backsOffAfterRepeatedFailuresUntilSuccess() {
    for (int i = 0; i < 4; i++) {
      cycle.onDumpRequested(0);
      cycle.onDumpFailed(0);
    }
    assertThat(cycle.isIdle()).isTrue();
    assertThat(cycle.isDue(120 * SECOND - 1)).isFalse();
    assertThat(cycle.isDue(120 * SECOND)).isTrue();
    cycle.onDumpRequested(0);
    cycle.onDumped(0);
    cycle.onArchivingFinished(/* hasSucceeded= */ true);
    assertThat(cycle.isDue(60 * SECOND - 1)).isFalse();
    assertThat(cycle.isDue(60 * SECOND)).isTrue();
  }

  @Test
  void backsOffWhenDumpsCannotBeStored() {
    for (int i = 0; i < 4; i++) {
      cycle.onDumpRequested(0);
      cycle.onDumped(0);
      cycle.onArchivingFinished(/* hasSucceeded= */ false);
    }
    assertThat(cycle.isDue(120 * SECOND - 1)).isFalse();
    assertThat(cycle.isDue(120 * SECOND)).isTrue();
  }

  @Test
  void dumpRequestedByPreviousDaemonDoesNotStretchInterval() {
    long uptimeNanos = 1_000_000 * SECOND;
    cycle.onDumped(uptimeNanos);
    cycle.onArchivingFinished(/* hasSucceeded= */ true);
    assertThat(cycle.isDue(uptimeNanos + 60 * SECOND)).isTrue();
  }

  @Test
  void failedFreezesDoNotDelayCheckpoints() {
    cycle.scheduleFirst(0);
    for (int i = 0; i < 20; i++) {
      cycle.onDumpFailed(0);
    }
    assertThat(cycle.isDue(60 * SECOND)).isTrue();
  }

  @Test
  void largeCheckpointWaitsUntilItCostsTwoPercent() {
    cycle.scheduleFirst(0);
    assertThat(cycle.canAfford(10_000_000, 29 * SECOND)).isFalse();
    assertThat(cycle.canAfford(10_000_000, 30 * SECOND)).isTrue();
    assertThat(cycle.canAfford(450_000_000, 249 * SECOND)).isFalse();
    assertThat(cycle.canAfford(450_000_000, 250 * SECOND)).isTrue();
    cycle.onDumpRequested(250 * SECOND);
    cycle.onDumped(252 * SECOND);
    assertThat(cycle.canAfford(0, 351 * SECOND)).isFalse();
    assertThat(cycle.canAfford(0, 352 * SECOND)).isTrue();
  }
}
