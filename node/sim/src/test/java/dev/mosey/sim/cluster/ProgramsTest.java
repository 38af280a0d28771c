package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ProgramsTest {
  private static SimulationResult run(
      List<MachineSpec> machines, Tasks tasks, List<Outage> outages) {
    return Simulation.run(
            new Scenario("test", machines, tasks, true, 10, Network.LOCAL, outages),
            "opportunity-cost",
            Map.of(),
            1)
        .statistics();
  }

  private static Tasks tasks(int count, double seconds, Program program) {
    Tasks tasks = new Tasks();
    for (int i = 0; i < count; i++) {
      tasks.add(10, seconds, 10, 0);
      tasks.setProgram(i, program);
    }
    return tasks;
  }

  private static MachineSpec machine(int cores, double speed) {
    return new MachineSpec(cores, speed, 16_384, cores);
  }

  @Test
  void parallelJobAloneNeverMigrates() {
    SimulationResult result =
        run(
            Collections.nCopies(3, machine(2, 1)),
            tasks(1, 100, new Program(6, 0, false)),
            List.of());
    assertThat(result.movesPerTask()).isZero();
    assertThat(result.meanResponseSeconds()).isBetween(300.0, 301.0);
  }

  @Test
  void forcedStartsSpreadEvenlyOverJoiningNodes() {
    SimulationResult result =
        run(
            Collections.nCopies(3, machine(1, 1)),
            tasks(6, 300, new Program(1, 0, true)),
            List.of(new Outage(1, 1, 20_000), new Outage(2, 1, 20_000)));
    assertThat(result.meanResponseSeconds()).isBetween(600.0, 620.0);
  }

  @Test
  void jobMigratesToFasterNodeWhenItWakesUp() {
    SimulationResult result =
        run(
            List.of(machine(16, 1), machine(4, 3)),
            tasks(1, 90, new Program(1, 600, false)),
            List.of(new Outage(1, 1, 60_000)));
    assertThat(result.movesPerTask()).isEqualTo(1);
    assertThat(result.meanResponseSeconds()).isBetween(630.5, 636.0);
  }
}
