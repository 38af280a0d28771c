package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** How a task may migrate. */
public enum MoveMode {
  /** The task never migrates. */
  @JsonProperty("never")
  NEVER,
  /** The task may be restarted on another node, losing its progress. */
  @JsonProperty("restart")
  RESTART,
  /**
   * On SIGTERM, the program saves its state to its checkpoint directory and exits with status 85.
   * It resumes from that directory.
   */
  @JsonProperty("checkpoint")
  CHECKPOINT,
  /**
   * Mosey transfers the running state: between two steps for a Java program, or at any time for a
   * command.
   */
  @JsonProperty("live")
  LIVE,
  /** A mode from a newer version, treated as {@link #NEVER}. */
  @JsonEnumDefaultValue
  @JsonProperty("unknown")
  UNKNOWN;

  /** True if the task can be checkpointed without losing progress. */
  public boolean saves() {
    return this == CHECKPOINT || this == LIVE;
  }

  /** True if this mode allows migration. */
  public boolean moves() {
    return this == RESTART || this == CHECKPOINT || this == LIVE;
  }
}
