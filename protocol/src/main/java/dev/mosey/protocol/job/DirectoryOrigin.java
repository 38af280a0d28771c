package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.NodeName;
import java.util.List;

/**
 * Identifies the submitter's working directory, as opposed to another directory with the same path.
 * A node may run a job that has an origin only after proving that it sees this directory.
 *
 * @param node a node that sees the directory, normally the one on the submitter's machine
 * @param path the directory, normally the job's {@code cwd}
 * @param id the directory's {@link DirectoryId} on that node
 * @param sharedWith other nodes that had proved to see the directory when the job was submitted
 * @param excluded nodes that had failed to prove it; nodes in neither list are checked later
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record DirectoryOrigin(
    NodeName node, String path, String id, List<NodeName> sharedWith, List<Exclusion> excluded) {

  /** Replaces absent lists with empty ones. */
  public DirectoryOrigin {
    sharedWith = sharedWith == null ? List.of() : List.copyOf(sharedWith);
    excluded = excluded == null ? List.of() : List.copyOf(excluded);
  }

  /** Returns the verdict that excluded this node, or null if the node is not excluded. */
  public Verdict exclusionOf(NodeName host) {
    for (Exclusion exclusion : excluded) {
      if (exclusion.node().equals(host)) {
        return exclusion.verdict();
      }
    }
    return null;
  }

  /**
   * A node that may not run the job.
   *
   * @param node its name
   * @param verdict what the node found under the directory's path
   */
  public record Exclusion(NodeName node, Verdict verdict) {}

  /** The result of checking whether a node shares a job's working directory. */
  public enum Verdict {
    /** The submitter's directory. */
    SAME,
    /** Another directory. */
    DIFFERENT,
    /** No directory that the user can reach. */
    MISSING,
    /** A directory that cannot be identified, because no marker file can be written. */
    READ_ONLY,
    /** The node runs a version that cannot perform the check. */
    OLD_VERSION,
    /** Not determined. Verdicts of newer versions are also read as this one. */
    @JsonEnumDefaultValue
    UNKNOWN
  }
}
