package dev.mosey.node.software.store;

import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Summarizes one version of a machine's installed software. Nodes store and exchange it as JSON.
 *
 * @param id a hash of the files' metadata when the first job was submitted
 * @param roots the directories that the snapshot covers
 * @param excluded the paths below them that stay each host's own
 * @param largest names the largest directories
 * @param capturedId the same hash when the home copied the files, or a mark of the files that
 *     remain after a withdrawal
 * @param installation the excluded directory of Mosey itself, at which a host shows its own
 */
public record Snapshot(
    String id,
    String home,
    String architecture,
    List<String> roots,
    List<String> excluded,
    long files,
    long directories,
    long bytes,
    String largest,
    String capturedId,
    @Nullable String installation) {
  private static final String WITHDRAWN = "withdrawn-";

  public Snapshot {
    roots = List.copyOf(roots);
    excluded = List.copyOf(excluded);
    home = NodeName.of(home).value();
    if (!SnapshotRules.isId(id)
        || (installation != null && !excluded.contains(installation))
        || !Stream.concat(roots.stream(), excluded.stream()).allMatch(SnapshotRules::isValidRoot)) {
      throw new IllegalArgumentException("invalid snapshot of " + home);
    }
  }

  Snapshot withId(String olderId) {
    return new Snapshot(
        olderId,
        home,
        architecture,
        roots,
        excluded,
        files,
        directories,
        bytes,
        largest,
        capturedId,
        installation);
  }

  /** The new {@code capturedId} makes a host that has missed the withdrawal replace its copy. */
  Snapshot afterWithdrawal(long fileCount, long byteCount, String manifestHash) {
    return new Snapshot(
        id,
        home,
        architecture,
        roots,
        excluded,
        files - fileCount,
        directories,
        bytes - byteCount,
        largest,
        WITHDRAWN + manifestHash,
        installation);
  }

  /** True if files have been deleted from the copy because they are private on the home. */
  public boolean lacksWithdrawnFiles() {
    return capturedId.startsWith(WITHDRAWN);
  }

  /** Returns the disk space of the directories, which copies cannot share. */
  long directoryBytes() {
    return directories * ContentStore.BLOCK_BYTES;
  }
}
