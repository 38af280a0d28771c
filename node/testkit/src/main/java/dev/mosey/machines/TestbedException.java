package dev.mosey.machines;

/** Thrown when a step of the demo, a benchmark or the chaos test fails. */
public final class TestbedException extends RuntimeException {
  /** Creates a failure with a message for the user. */
  public TestbedException(String message) {
    super(message);
  }
}
