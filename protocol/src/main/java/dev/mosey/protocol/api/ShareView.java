package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * A user's recent usage, which determines the fair-share order among jobs of equal priority.
 *
 * @param user the user name
 * @param usedSeconds the usage in core-seconds, decayed by the configured half-life
 * @param share the user's fraction of the total usage, from 0 to 1
 * @param running the number of cores that the user's tasks currently hold
 * @param waiting the number of pending tasks
 * @param limits the user's limits, or null if unlimited
 */
public record ShareView(
    String user,
    double usedSeconds,
    double share,
    double running,
    long waiting,
    @JsonInclude(JsonInclude.Include.NON_NULL) Limits limits) {
  /**
   * A user's limits across all homes. A null value means unlimited.
   *
   * @param running the maximum number of running tasks
   * @param waiting the maximum number of pending tasks
   * @param cores the maximum total cores of running tasks
   * @param memoryMb the maximum total requested memory of running tasks
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record Limits(
      Integer running,
      Integer waiting,
      Double cores,
      Long memoryMb,
      Double timeSeconds,
      Double gpus) {
    /** Creates limits that allow any number of GPUs. */
    public Limits(
        Integer running, Integer waiting, Double cores, Long memoryMb, Double timeSeconds) {
      this(running, waiting, cores, memoryMb, timeSeconds, /* gpus= */ null);
    }

    /** Creates limits that allow any run time. */
    public Limits(Integer running, Integer waiting, Double cores, Long memoryMb) {
      this(running, waiting, cores, memoryMb, /* timeSeconds= */ null);
    }
  }
}
