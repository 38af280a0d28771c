package dev.mosey.node.keeper;

import java.util.Map;

/**
 * The state that a new daemon needs to take over the keeper after {@code execve}. The descriptors
 * stay open across the exec.
 *
 * @param pid the keeper's PID
 * @param toKeeper the descriptor of the pipe to the keeper
 * @param fromKeeper the descriptor of the pipe from the keeper
 * @param complaints the descriptor of the keeper's stderr pipe
 * @param lastBody the highest workload ID assigned so far
 * @param unsaid encoded frames not yet sent to the keeper, or null
 * @param rooms the free bytes in the stdin window of each workload with pending input, or null
 */
public record DetachedKeeper(
    long pid,
    int toKeeper,
    int fromKeeper,
    int complaints,
    long lastBody,
    byte[] unsaid,
    Map<Long, Integer> rooms) {
  /** Creates a state without unsent frames or pending input. */
  public DetachedKeeper(long pid, int toKeeper, int fromKeeper, int complaints, long lastBody) {
    this(pid, toKeeper, fromKeeper, complaints, lastBody, null, null);
  }

  DetachedKeeper withPending(byte[] frames, Map<Long, Integer> stdinCapacities) {
    return new DetachedKeeper(
        pid, toKeeper, fromKeeper, complaints, lastBody, frames, stdinCapacities);
  }
}
