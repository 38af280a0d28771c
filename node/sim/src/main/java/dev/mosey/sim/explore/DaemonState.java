package dev.mosey.sim.explore;

/** The life cycle of the daemon on a {@link FleetNode}. Faults affect only a running daemon. */
enum DaemonState {
  /** The daemon processes events. */
  RUNNING,
  /** The daemon is paused and its messages are queued. The keeper keeps running. */
  SUSPENDED,
  /** The machine is off, has not joined yet, or its daemon is dead. Messages are lost. */
  DOWN;

  DaemonState stop() {
    return transition(RUNNING, DOWN);
  }

  DaemonState start() {
    return transition(DOWN, RUNNING);
  }

  DaemonState suspend() {
    return transition(RUNNING, SUSPENDED);
  }

  DaemonState resume() {
    return transition(SUSPENDED, RUNNING);
  }

  private DaemonState transition(DaemonState from, DaemonState to) {
    if (this != from) {
      throw new IllegalStateException("expected a daemon that is " + from + ", not " + this);
    }
    return to;
  }
}
