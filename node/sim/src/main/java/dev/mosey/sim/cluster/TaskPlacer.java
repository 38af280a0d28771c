package dev.mosey.sim.cluster;

/** Connects the production placement classes to the simulated cluster, for {@link LiveDriver}. */
interface TaskPlacer {
  /** Mirrors the daemon's {@code queue-heads-max} setting. */
  int HEADS_MAX = 64;

  /** Mirrors the daemon's {@code look-ahead} setting. */
  int LOOK_AHEAD = 64;

  void onTaskArrived(int task);

  void onTaskFinished(int task, SimulatedNode host);

  /** Called after a node has sent its gossip. */
  default void onGossipStep(SimulatedNode node) {}

  /** Called when a migration has ended and no longer occupies two machines. */
  void onMigrationFinished();

  /** True if the host can accept a migrating task without using reserved capacity. */
  boolean respectsReservation(SimulatedNode host, int task);
}
