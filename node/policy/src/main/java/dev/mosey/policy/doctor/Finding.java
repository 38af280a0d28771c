package dev.mosey.policy.doctor;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.List;
import java.util.Locale;

/**
 * A problem, or a check that could not be made.
 *
 * @param nodes the nodes on which the fix applies
 */
public record Finding(
    Check check, Severity severity, List<String> nodes, String message, String fix) {
  /** The subjects that are checked, in the order of the report. */
  public enum Check {
    NODES,
    PORTS,
    CLOCKS,
    VERSIONS,
    USERS,
    DIRECTORIES,
    FUSE,
    CRIU,
    CPUS,
    CGROUPS,
    GPUS,
    SLEEP,
    AWAKE,
    SYSTEM;

    /** Returns the name in JSON. */
    @JsonValue
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    Finding error(String node, String message, String fix) {
      return new Finding(this, Severity.ERROR, List.of(node), message, fix);
    }

    Finding warning(String node, String message, String fix) {
      return new Finding(this, Severity.WARNING, List.of(node), message, fix);
    }

    Finding unchecked(String node, String message, String fix) {
      return new Finding(this, Severity.UNCHECKED, List.of(node), message, fix);
    }
  }

  /** The results of a check, worst first. */
  public enum Severity {
    /** Jobs can fail, or a node is unusable. */
    ERROR,
    /** An optional feature is missing, or some jobs cannot use some nodes. */
    WARNING,
    UNCHECKED,
    OK;

    /** Returns the name in JSON. */
    @JsonValue
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  Finding on(List<String> otherNodes) {
    return new Finding(check, severity, otherNodes, message, fix);
  }

  /** Reasons from other parts of the node carry their fix, if they have one, after a semicolon. */
  Finding withEmbeddedFix() {
    String[] parts = message.split("; (fix: )?", 2);
    return parts.length == 1 ? this : new Finding(check, severity, nodes, parts[0], parts[1]);
  }

  Finding errorIf(boolean isError) {
    return isError ? new Finding(check, Severity.ERROR, nodes, message, fix) : this;
  }
}
