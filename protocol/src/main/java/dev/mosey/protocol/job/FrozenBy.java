package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** The initiator of a freeze, which determines when the task is thawed. */
public enum FrozenBy {
  /** A user froze the task, and it stays frozen until a user thaws it. */
  @JsonProperty("hand")
  HAND,
  /** The host was overloaded. The task resumes when capacity is available. */
  @JsonProperty("load")
  LOAD,
  /** The host was short of memory. The task resumes when capacity is available. */
  @JsonProperty("memory")
  MEMORY,
  /** The task was preempted for the host's owner, and resumes when capacity is available. */
  @JsonProperty("owner")
  OWNER,
  /** The host was about to sleep or shut down. The task resumes when capacity is available. */
  @JsonProperty("sleep")
  SLEEP,
  /** A value from a newer version, treated as {@link #LOAD}. */
  @JsonEnumDefaultValue
  @JsonProperty("unknown")
  UNKNOWN;

  /** Returns the lower-case name used in JSON and lists. */
  public String word() {
    return name().toLowerCase(java.util.Locale.ROOT);
  }
}
