package dev.mosey.demo;

/** Thrown when a step of the demo, a benchmark or the chaos test fails. */
public final class DemoFailure extends RuntimeException {
  /** Creates a failure with a message for the user. */
  public DemoFailure(String message) {
    super(message);
  }
}
