package dev.mosey.sim.cluster;

import java.util.Locale;

/**
 * Thrown when a simulation violates an invariant, which indicates a bug in a policy or the model.
 */
public final class Violation extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Prefixes the message with the simulated time. */
  public Violation(String message, long nowMillis) {
    super(String.format(Locale.ROOT, "at %.3f s: %s", nowMillis / 1_000.0, message));
  }

  /** Takes a message that already says how to reproduce the violation. */
  public Violation(String message) {
    super(message);
  }
}
