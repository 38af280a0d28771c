package dev.mosey.protocol.attach;

/**
 * Turns the arguments of an {@code srun} inside a job into instructions for {@code mosd-step}. The
 * tools provide this service, and a host loads it, so that a job step needs no JVM of its own.
 */
public interface StepPlanner {
  /**
   * Returns the reply to a request from {@code mosd-step}. The daemon calls this method on behalf
   * of any local user, so the method must not access files or the network.
   */
  byte[] plan(byte[] request);
}
