package dev.mosey.policy.spread;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlotsTest {
  private static final List<Slots.Running> SLOTS =
      List.of(slot(1, 5_000), slot(2, 90_000), slot(3, 60_000));

  private static Slots.Running slot(int index, long ageMillis) {
    return new Slots.Running(ProcessId.parse("alpha.1." + index), ageMillis);
  }

  private static LoadReport queue(int headPriority, long headAgeMillis) {
    HostId home = new HostId(NodeName.of("gamma"), 1);
    return new LoadReport(
        home,
        1,
        0,
        0,
        1,
        1,
        1,
        0,
        Resources.NONE,
        0,
        0,
        0,
        0,
        0,
        "open",
        1,
        headPriority,
        headAgeMillis,
        /* machine= */ null,
        0);
  }

  private static List<Integer> ended(int excessTasks, LoadReport... reports) {
    return Slots.selectToEnd(SLOTS, excessTasks, List.of(reports)).stream()
        .map(ProcessId::task)
        .toList();
  }

  @Test
  void moreSlotsEndTheLongerAJobWaits() {
    assertThat(ended(0, queue(50, 900))).isEmpty();
    assertThat(ended(0, queue(50, 1_100))).containsExactly(2);
    assertThat(ended(0, queue(50, 3_000))).containsExactly(2, 3, 1);
  }

  @Test
  void slotStaysForAJobThatCouldHaveTakenItsCore() {
    assertThat(ended(0, queue(50, 70_000))).containsExactly(2);
    assertThat(ended(0, queue(50, 100_000))).isEmpty();
  }

  @Test
  void slotStaysForOtherSlots() {
    assertThat(ended(0, queue(Slots.PRIORITY, 3_000))).isEmpty();
  }

  @Test
  void slotsMakeWayForTasksThatStartedRegardlessOfLoad() {
    assertThat(ended(2)).containsExactly(2, 3);
    assertThat(ended(-1)).isEmpty();
  }
}
