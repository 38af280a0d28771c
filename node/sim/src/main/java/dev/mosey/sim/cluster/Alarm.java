package dev.mosey.sim.cluster;

/** A one-shot timer in simulated time. Setting the alarm again replaces the earlier deadline. */
final class Alarm {
  private static final long UNSET = -1;

  private final SimulatedCluster cluster;
  private final Runnable action;
  private final int id;
  private long dueMillis = UNSET;

  Alarm(SimulatedCluster cluster, Runnable action) {
    this.cluster = cluster;
    this.action = action;
    this.id = cluster.registerTimer(this::fire);
  }

  /** A delay of 0 runs the action after the other events of the current instant. */
  void setAfter(long delayMillis) {
    long millis = cluster.nowMillis() + delayMillis;
    if (millis != dueMillis) {
      dueMillis = millis;
      cluster.scheduleTimer(millis, id);
    }
  }

  void cancel() {
    dueMillis = UNSET;
  }

  private void fire() {
    if (dueMillis == cluster.nowMillis()) {
      dueMillis = UNSET;
      action.run();
    }
  }
}
