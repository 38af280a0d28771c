package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** The processes of a task that receive a signal. */
public enum SignalTarget {
  /** All processes. */
  @JsonProperty("all")
  ALL,
  /** Only the batch script, without its children. */
  @JsonProperty("batch")
  BATCH,
  /** Only the job steps that {@code srun} started. */
  @JsonProperty("steps")
  STEPS,
  /** A target from a newer version. No process receives the signal. */
  @JsonEnumDefaultValue
  @JsonProperty("unknown")
  UNKNOWN
}
