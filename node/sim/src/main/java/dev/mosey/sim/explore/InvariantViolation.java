package dev.mosey.sim.explore;

/** Thrown when the model violates a safety or liveness property. */
final class InvariantViolation extends RuntimeException {
  private static final long serialVersionUID = 1;

  InvariantViolation(String message) {
    super(message);
  }
}
