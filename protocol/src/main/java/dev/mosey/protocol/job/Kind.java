package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;

/** The kind of workload that a job runs. */
public enum Kind {
  /** An ordinary executable. */
  @JsonProperty("command")
  COMMAND,
  /** A Java program that implements the {@code dev.mosey.program} API. */
  @JsonProperty("java")
  JAVA,
  /** A kind from a newer version. Such a job is rejected. */
  @JsonEnumDefaultValue
  @JsonProperty("unknown")
  UNKNOWN
}
