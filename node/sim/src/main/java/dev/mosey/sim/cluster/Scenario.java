package dev.mosey.sim.cluster;

import java.util.List;

/**
 * The input to a simulation: machines, workload and faults.
 *
 * @param name the workload name
 * @param machines the machines, indexed by number
 * @param tasks the tasks in arrival order
 * @param isMemoryDeclared true if tasks declare their memory usage at submission
 * @param thrashingFactor the factor, at least 1, by which overcommitted memory slows a machine
 * @param outages the scheduled machine outages
 */
public record Scenario(
    String name,
    List<MachineSpec> machines,
    Tasks tasks,
    boolean isMemoryDeclared,
    double thrashingFactor,
    Network network,
    List<Outage> outages) {
  public Scenario {
    machines = List.copyOf(machines);
    outages = List.copyOf(outages);
  }
}
