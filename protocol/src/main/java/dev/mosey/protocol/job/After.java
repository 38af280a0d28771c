package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.id.JobId;

/**
 * A dependency on another job.
 *
 * @param kind the required outcome
 * @param job the job to wait for, which may belong to another home
 */
public record After(Kind kind, JobId job) {
  /** The outcome that satisfies a dependency. */
  public enum Kind {
    /** The job must succeed. If it fails, the dependent job is cancelled. */
    @JsonProperty("ok")
    OK,
    /** The job must finish, with any outcome. */
    @JsonProperty("any")
    ANY,
    /** Array task n waits for task n of the other array to succeed. */
    @JsonProperty("each")
    EACH,
    /** A kind from a newer version. A submission that uses it is rejected. */
    @JsonEnumDefaultValue
    @JsonProperty("unknown")
    UNKNOWN
  }
}
