package dev.mosey.sim.cluster;

import java.util.stream.Stream;

/** Cheap necessary conditions for a migration, which let the simulator skip balancing rounds. */
final class MigrationFilter {
  private MigrationFilter() {}

  /** False if each task has its own core, on identical machines with ample memory. */
  static boolean mayEverMigrate(SimulatedCluster cluster) {
    double speed = cluster.machines[0].spec.speed();
    return Stream.of(cluster.machines)
        .anyMatch(machine ->
            cluster.tasks.hasPrograms()
                || machine.runningCount() > machine.spec.cores()
                || machine.spec.speed() != speed
                || !machine.spec.curve().isFlat()
                || isMemoryHalfUsed(machine));
  }

  /** False if no batch task on the source fits on a machine that could serve the task better. */
  static boolean mayMigrateNow(SimulatedCluster cluster, Machine source) {
    boolean mayLackMemory = isMemoryHalfUsed(source);
    for (Machine target : cluster.machines) {
      boolean isCandidate =
          target != source && (mayLackMemory || target.spec.speed() > source.coreSpeed());
      for (int i = 0; isCandidate && i < source.runningCount(); i++) {
        if (cluster.fits(source.taskAt(i), target)) {
          return true;
        }
      }
    }
    return false;
  }

  private static boolean isMemoryHalfUsed(Machine machine) {
    return 2 * machine.memoryMb > machine.spec.memoryMb();
  }
}
