package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the simulation model on scenarios that are small enough to calculate manually. */
class SimulationModelTest {
  private static final double TOLERANCE = 1e-3;

  private static SimulationResult runOnSingleMachine(
      MachineSpec machine, double thrashingFactor, Tasks tasks) {
    Scenario scenario =
        new Scenario(
            "small", List.of(machine), tasks, false, thrashingFactor, Network.LOCAL, List.of());
    return Simulation.run(scenario, "oracle", Map.of(), 1).statistics();
  }

  @Test
  void tasksShareCoresEvenlyUpToOneCoreEach() {
    Tasks tasks = new Tasks();
    tasks.add(0, 10, 0, 0);
    tasks.add(0, 10, 0, 0);
    tasks.add(0, 30, 0, 0);
    SimulationResult result = runOnSingleMachine(new MachineSpec(2, 1, 1_000, 10), 10, tasks);
    // Each task gets 2/3 of a core until 15 s. The third then runs its remaining 20 s alone.
    assertThat(result.makespanSeconds()).isCloseTo(35, within(TOLERANCE));
    assertThat(result.medianSlowdown()).isCloseTo(1.5, within(TOLERANCE));
  }

  @Test
  void doubleSpeedHalvesRunTime() {
    Tasks tasks = new Tasks();
    tasks.add(5, 10, 0, 0);
    SimulationResult result = runOnSingleMachine(new MachineSpec(1, 2, 1_000, 10), 10, tasks);
    assertThat(result.makespanSeconds()).isCloseTo(10, within(TOLERANCE));
    assertThat(result.meanSlowdown()).isCloseTo(0.5, within(TOLERANCE));
  }

  @Test
  void memoryOvercommitSlowsAllTasks() {
    Tasks tasks = new Tasks();
    tasks.add(0, 10, 600, 0);
    tasks.add(10, 10, 600, 0);
    SimulationResult fittingResult =
        runOnSingleMachine(new MachineSpec(2, 1, 1_200, 10), 10, tasks);
    assertThat(fittingResult.makespanSeconds()).isCloseTo(20, within(TOLERANCE));
    Tasks concurrentTasks = new Tasks();
    concurrentTasks.add(0, 10, 601, 0);
    concurrentTasks.add(0, 10, 601, 0);
    SimulationResult thrashingResult =
        runOnSingleMachine(new MachineSpec(2, 1, 1_200, 10), 10, concurrentTasks);
    assertThat(thrashingResult.makespanSeconds()).isCloseTo(100, within(TOLERANCE));
  }

  /** Simulates one 20 s task on the first of two machines, which is down from 5 s to 100 s. */
  private static SimulationResult runWithOutage(int home) {
    Tasks tasks = new Tasks();
    tasks.add(0, 20, 10, home);
    Scenario scenario =
        new Scenario(
            "small",
            List.of(new MachineSpec(1, 1, 1_000, 10), new MachineSpec(1, 1, 1_000, 10)),
            tasks,
            false,
            10,
            Network.LOCAL,
            List.of(new Outage(0, 5_000, 100_000)));
    return Simulation.run(scenario, "oracle", Map.of(), 1).statistics();
  }

  @Test
  void restartsTaskOfFailedHostAfterLeaseExpires() {
    SimulationResult result = runWithOutage(1);
    assertThat(result.restarts()).isEqualTo(1);
    assertThat(result.makespanSeconds())
        .isCloseTo(5 + SimulatedCluster.LEASE_MILLIS / 1_000.0 + 20, within(TOLERANCE));
  }

  @Test
  void oracleCannotStartTaskWhileHomeIsDown() {
    assertThat(runWithOutage(0).makespanSeconds()).isCloseTo(100 + 20, within(TOLERANCE));
  }

  /**
   * A placement that a host has accepted must not stop the home from filling that host's other
   * slots.
   */
  @Test
  void refillsFreedSlotImmediately() {
    Tasks tasks = new Tasks();
    for (int i = 0; i < 40; i++) {
      tasks.add(1, 5 + 0.3 * (i % 7), 10, 0);
    }
    List<MachineSpec> machines =
        List.of(new MachineSpec(1, 1, 1_000, 1), new MachineSpec(4, 1, 1_000, 4));
    Scenario scenario = new Scenario("small", machines, tasks, false, 10, Network.LOCAL, List.of());
    double oracleSlowdown =
        Simulation.run(scenario, "oracle", Map.of(), 1).statistics().meanSlowdown();
    double staticSlowdown =
        Simulation.run(scenario, "static", Map.of(), 1).statistics().meanSlowdown();
    assertThat(staticSlowdown / oracleSlowdown).isBetween(0.99, 1.02);
  }

  @Test
  void oracleUsesFreeRemoteCoresImmediately() {
    Tasks tasks = new Tasks();
    for (int i = 0; i < 8; i++) {
      tasks.add(0, i < 4 ? 10 : 100, 10, 0);
    }
    List<MachineSpec> machines =
        List.of(new MachineSpec(4, 1, 1_000, 10), new MachineSpec(2, 1, 1_000, 10));
    Scenario scenario = new Scenario("small", machines, tasks, false, 10, Network.LOCAL, List.of());
    SimulationResult result = Simulation.run(scenario, "oracle", Map.of(), 1).statistics();
    // 440 s of work: all six cores are busy until only the four long tasks remain, one per core.
    assertThat(result.makespanSeconds()).isLessThan(106);
  }

  @Test
  void heatmapHasRowForEachNode() {
    String svg =
        Simulation.run(Workloads.of("poisson", 5, 50, 1), "threshold", Map.of(), 1)
            .heatmap()
            .toSvg();
    assertThat(svg).startsWith("<svg").endsWith("</svg>\n").contains(">node 4<", "poisson");
  }
}
