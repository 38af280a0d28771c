package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.host.GuestActivity;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import org.junit.jupiter.api.Test;

class LocalLoadTest {
  private static final HostId SELF = new HostId(NodeName.of("alpha"), 3);

  private static MachineProbe.Sample sample(int runnable, int cores) {
    return new MachineProbe.Sample(runnable, cores, 0, 8_000, 4_000, 0, 0, 0, 0, 0, "m", List.of());
  }

  private final LocalLoad localLoad = new LocalLoad(SELF, 0, 1, sample(0, 4));

  @Test
  void reportedLoadRisesImmediatelyAndLocalEstimateGradually() {
    localLoad.updateGuests(GuestSamples.running(8, 2, 0));
    assertThat(localLoad.nextReport(0).load()).isEqualTo(2.0);
    assertThat(localLoad.internalReport(0).load()).isZero();
    localLoad.onSample(sample(8, 4));
    assertThat(localLoad.internalReport(0).load()).isEqualTo(0.75);
    localLoad.updateGuests(GuestSamples.running(1, 9, 0));
    assertThat(localLoad.internalReport(0).load()).as("falls at once").isEqualTo(0.25);
    assertThat(localLoad.nextReport(0).load()).as("falls slowly").isEqualTo(2.0);
  }

  @Test
  void countsIncomingButNotOutgoingTasks() {
    localLoad.updateGuests(
        GuestSamples.of(
            List.of(
                GuestSamples.guest(1, GuestActivity.RUNNING, MoveMode.NEVER, 0),
                GuestSamples.guest(2, GuestActivity.ARRIVING, MoveMode.NEVER, 0),
                GuestSamples.guest(3, GuestActivity.PREPARING, MoveMode.NEVER, 0),
                GuestSamples.guest(4, GuestActivity.MOVING, MoveMode.NEVER, 0),
                GuestSamples.guest(5, GuestActivity.LEFT, MoveMode.NEVER, 0)),
            4));
    LoadReport report = localLoad.nextReport(0);
    assertThat(report.load()).as("three of four cores").isEqualTo(0.75);
    assertThat(report.running()).as("a migrating task still holds its slot").isEqualTo(4);
    assertThat(report.slots()).isEqualTo(8);
  }

  @Test
  void foreignLoadExcludesColocatedNodes() {
    localLoad.updateGuests(GuestSamples.running(2, 2, 0));
    localLoad.setSiblings(1, 4);
    for (int second = 0; second < 60; second++) {
      localLoad.onSample(sample(6, 4));
    }
    assertThat(localLoad.nextReport(0).foreign()).isZero();
    for (int second = 0; second < 60; second++) {
      localLoad.onSample(sample(10, 4));
    }
    assertThat(localLoad.nextReport(0).foreign())
        .as("4 foreign threads on 4 cores")
        .isCloseTo(1, within(0.01));
    assertThat(localLoad.nextReport(0).cores()).as("half of the machine").isEqualTo(2);
    assertThat(localLoad.nextReport(0).load())
        .as("2 tasks on 2 cores plus a foreign load of 1")
        .isCloseTo(2, within(0.01));
  }

  @Test
  void usesConfiguredCoresAndSpeed() {
    LocalLoad fixedCoresLoad = new LocalLoad(SELF, 8, 2, sample(0, 4));
    fixedCoresLoad.updateGuests(GuestSamples.running(8, 0, 0));
    assertThat(fixedCoresLoad.nextReport(0).load()).isEqualTo(0.5);
    fixedCoresLoad.setSpeed(1);
    fixedCoresLoad.updateGuests(GuestSamples.running(8, 0, 0));
    assertThat(fixedCoresLoad.nextReport(0).load()).isEqualTo(1);
  }

  @Test
  void reportsCarrySequenceNumberAndQueueState() {
    localLoad.setQueue(5, 10, 1_000);
    LoadReport first = localLoad.nextReport(4_000);
    assertThat(first.headAgeMillis()).isEqualTo(3_000);
    assertThat(first.waiting()).isEqualTo(5);
    assertThat(localLoad.nextReport(4_000).seq()).isEqualTo(first.seq() + 1);
    localLoad.setQueue(0, 0, 0);
    assertThat(localLoad.nextReport(9_000).headAgeMillis()).isZero();
  }

  @Test
  void heldTasksHaveNoQueueAge() {
    localLoad.setQueue(5, 0, 0);
    assertThat(localLoad.nextReport(9_000).headAgeMillis()).isZero();
  }
}
