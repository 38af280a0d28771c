package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import java.util.Locale;

/**
 * A dependency on another job.
 *
 * @param kind the required outcome
 * @param job the job to wait for, which may belong to another home
 * @param task the array index of the only task to wait for, or null for the whole job
 */
public record After(Kind kind, JobId job, Integer task) {
  /** Creates a dependency on a whole job. */
  public After(Kind kind, JobId job) {
    this(kind, job, /* task= */ null);
  }

  /**
   * Parses a dependency on a job ({@code alpha.17}) or on one array task ({@code alpha.17.3}).
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static After parse(Kind kind, String id) {
    if (kind == Kind.EACH) {
      return new After(kind, JobId.parse(id));
    }
    ProcessId target = ProcessId.parse(id);
    return new After(kind, target.jobId(), target.isElement() ? target.task() : null);
  }

  /** Returns the ID of the job or array task to wait for. */
  public ProcessId target() {
    return job.process(task == null ? ProcessId.SINGLE : task);
  }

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
    UNKNOWN,
    /** All tasks must finish, at least one of them unsuccessfully. */
    @JsonProperty("not_ok")
    NOT_OK,
    /** All tasks must have started or been cancelled. */
    @JsonProperty("start")
    START;

    /** Returns the kind as it appears in JSON. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }
}
