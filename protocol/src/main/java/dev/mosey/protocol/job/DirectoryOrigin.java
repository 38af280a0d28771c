package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.NodeName;
import java.util.List;

/**
 * Identifies the submitter's working directory, as opposed to another directory with the same path.
 * A node may run a job that has an origin only after proving that it sees this directory, or by
 * mounting it.
 *
 * @param node a node that sees the directory, normally the one on the submitter's machine
 * @param path the directory, normally the job's {@code cwd}
 * @param id the directory's {@link DirectoryId} on that node
 * @param sharedWith other nodes that had proved to see the directory when the job was submitted
 * @param excluded nodes that can neither prove it nor mount the directory; nodes in neither list
 *     are checked when they get a task
 * @param exports the directories that {@code node} serves to hosts that do not share them, or null
 * @param mountingNodes how many nodes were able to mount the exports when the job was submitted
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record DirectoryOrigin(
    NodeName node,
    String path,
    String id,
    List<NodeName> sharedWith,
    List<Exclusion> excluded,
    Exports exports,
    int mountingNodes) {

  /** Replaces absent lists with empty ones. */
  public DirectoryOrigin {
    sharedWith = sharedWith == null ? List.of() : List.copyOf(sharedWith);
    excluded = excluded == null ? List.of() : List.copyOf(excluded);
  }

  /** Returns whether a host that does not share the directory can mount it. */
  @JsonIgnore
  public boolean isExported() {
    return exports != null
        && (exports.workingDirectory() != null || exports.named().contains(path));
  }

  /** Returns why a node is excluded, or null if it is not. */
  public Exclusion exclusionOf(NodeName host) {
    for (Exclusion exclusion : excluded) {
      if (exclusion.node().equals(host)) {
        return exclusion;
      }
    }
    return null;
  }

  /**
   * A node that may not run the job.
   *
   * @param node its name
   * @param verdict what the node found under the directory's path
   * @param cannotMount why the node cannot mount the job's exports, or null
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record Exclusion(NodeName node, Verdict verdict, String cannotMount) {}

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
