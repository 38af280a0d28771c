package dev.mosey.node.host.workload;

import dev.mosey.protocol.job.SignalTarget;

/**
 * A signal for a command. Images contain the signals that arrived during their dump.
 *
 * @param step the job step, or null for all steps or another kind of target
 */
public record TaskSignal(int number, SignalTarget target, Integer step) {
  public static TaskSignal toAll(int number) {
    return new TaskSignal(number, SignalTarget.ALL, /* step= */ null);
  }
}
