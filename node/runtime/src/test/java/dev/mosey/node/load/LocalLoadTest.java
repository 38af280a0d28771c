package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LocalLoadTest {
  private static LoadReport report(
      int runQueue, int workers, int siblingDemand, GuestActivity phase) {
    MachineProbe.Sample sample =
        new MachineProbe.Sample(runQueue, 16, 0, 0, 0, 0, 0, 0, 0, 0, "machine", List.of());
    LocalLoad load = new LocalLoad(new HostId(NodeName.of("alpha"), 1), 16, 1, sample);
    JobSpec spec = GuestSamples.spec(MoveMode.LIVE, Resources.NONE);
    load.setSiblings(1, siblingDemand);
    load.updateGuests(
        new Guests(
            List.of(
                new GuestView(
                    GuestSamples.id(1), 1, spec, phase, 0, GuestSamples.using(workers), 1, 1)),
            Resources.of(16, 0),
            15,
            0,
            Map.of()));
    load.onSample(sample);
    return load.nextReport(0);
  }

  @Test
  void undeclaredWorkersAreNotTheOwnersLoad() {
    LoadReport report = report(8, 8, 0, GuestActivity.RUNNING);
    assertThat(report.foreign()).isZero();
    assertThat(report.load()).isEqualTo(0.5);
    assertThat(NodeState.of(report, 0).instantLoad()).as("for placement").isEqualTo(0.5);
    assertThat(report(8, 8, 0, GuestActivity.OFFERED).foreign()).isZero();
  }

  @Test
  void workloadsOfSiblingNodesAreNotExternalLoad() {
    assertThat(report(24, 8, 16, GuestActivity.RUNNING).foreign()).isZero();
    assertThat(report(26, 8, 16, GuestActivity.RUNNING).foreign()).isEqualTo(2.0 / 16);
    assertThat(report(3, 8, 0, GuestActivity.RUNNING).foreign()).isZero();
  }

  @Test
  void coresAreReportedFreeThreeSecondsAfterOwnersWorkEnds() {
    IntFunction<MachineProbe.Sample> sample =
        runQueue -> new MachineProbe.Sample(runQueue, 2, 0, 0, 0, 0, 0, 0, 0, 0, "pc", List.of());
    LocalLoad load = new LocalLoad(new HostId(NodeName.of("alpha"), 1), 2, 1, sample.apply(0));
    IntStream.of(14, 14, 0, 0).mapToObj(sample).forEach(load::onSample);
    assertThat(load.nextReport(0).load()).isGreaterThan(5);
    load.onSample(sample.apply(0));
    assertThat(load.nextReport(0).load()).isLessThan(0.2);
  }

  @Test
  void intermittentLoadStaysVisibleBetweenItsBursts() {
    IntFunction<MachineProbe.Sample> sample =
        runQueue -> new MachineProbe.Sample(runQueue, 1, 0, 0, 0, 0, 0, 0, 0, 0, "pc", List.of());
    LocalLoad load = new LocalLoad(new HostId(NodeName.of("alpha"), 1), 1, 1, sample.apply(0));
    IntStream.of(2, 0, 3, 1, 0, 0, 0).mapToObj(sample).forEach(load::onSample);
    assertThat(load.nextReport(0).load()).isGreaterThan(1);
  }

  @Test
  void reservedMemoryIsNotOfferedToOtherTasks() {
    MachineProbe.Sample sample =
        new MachineProbe.Sample(0, 1, 0, 1_000, 900, 0, 0, 0, 0, 0, "pc", List.of());
    LocalLoad load = new LocalLoad(new HostId(NodeName.of("alpha"), 1), 1, 1, sample);
    JobSpec spec = GuestSamples.spec(MoveMode.LIVE, Resources.NONE);
    GuestView arrival =
        new GuestView(
            GuestSamples.id(1), 1, spec, GuestActivity.ARRIVING, 0, CpuUsage.NONE, 600 << 20, 0);
    load.updateGuests(new Guests(List.of(arrival), Resources.NONE, 1, 0, Map.of()));
    assertThat(load.nextReport(0).memoryFreeMb()).isEqualTo(300);
    assertThat(load.internalReport(0).memoryFreeMb()).as("for evictions").isEqualTo(900);
  }
}
