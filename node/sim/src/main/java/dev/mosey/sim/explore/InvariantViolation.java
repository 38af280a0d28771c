package dev.mosey.sim.explore;

/** A promise was broken. */
final class InvariantViolation extends RuntimeException {
  private static final long serialVersionUID = 1;

  InvariantViolation(String what) {
    super(what);
  }
}
