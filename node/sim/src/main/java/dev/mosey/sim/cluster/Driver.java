package dev.mosey.sim.cluster;

/**
 * Schedules the tasks of a simulation, using either the production code or a reference strategy.
 */
interface Driver {
  /** Called once before the first event. The driver may schedule ticks here. */
  void initialize(SimulatedCluster cluster);

  /** Called when a task is submitted or requeued at its home. */
  void onTaskArrived(int task);

  /** Called when a task has finished on the machine. */
  void onTaskFinished(int task, Machine machine);

  /** Called for each tick that the driver has scheduled. */
  default void onTick(int tickId) {}

  /** Called when a migration ends. If {@code failed}, the task has resumed on the source. */
  default void onMigrationFinished(int task, int from, int to, boolean failed) {}

  /** Called when a machine goes down or comes back up. */
  default void onMachineStateChanged(Machine machine) {}

  /** Called once the actual gain of a migration is known. */
  default void onMigrationEvaluated(int from, double predictedSeconds, double realisedSeconds) {}
}
