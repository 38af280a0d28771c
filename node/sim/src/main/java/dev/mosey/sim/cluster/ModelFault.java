package dev.mosey.sim.cluster;

/** A bug injected into the model to test that the invariant checks detect it. */
public enum ModelFault {
  /** No injected bug. */
  NONE,
  /** A migrating task keeps running on the source. */
  TWO_PLACES,
  /** A migrating task never arrives. */
  LOST,
  /** A migrated task keeps its attempt number. */
  SAME_INCARNATION
}
