package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** The action to take for a task whose host is lost. */
public enum NodeLoss {
  /**
   * Run the task again, from its last checkpoint or from the beginning (at-least-once execution).
   */
  @JsonProperty("restart")
  RESTART,
  /** Mark the task as {@code lost} (at-most-once execution). */
  @JsonProperty("fail")
  FAIL,
  /** A value from a newer version, treated as {@link #FAIL} so that nothing runs twice. */
  @JsonEnumDefaultValue
  @JsonProperty("unknown")
  UNKNOWN
}
