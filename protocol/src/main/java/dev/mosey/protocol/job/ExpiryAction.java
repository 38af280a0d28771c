package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** The action that a host takes when a task's home stops renewing its lease. */
public enum ExpiryAction {
  /** Kill the task when the lease expires. Also stands for values from newer versions. */
  @JsonEnumDefaultValue
  @JsonProperty("kill")
  KILL,

  /** Suspend the task until the home returns, unless it has been checkpointed. */
  @JsonProperty("suspend")
  SUSPEND,

  /** Extend the lease through the attempt's witnesses, and suspend the task if that fails. */
  @JsonProperty("extend")
  EXTEND
}
