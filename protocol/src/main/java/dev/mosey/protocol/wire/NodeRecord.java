package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * One node's row in the record that all nodes share. Of two rows with the same name, the later
 * change wins. A node writes its own row; members write it for an older release.
 *
 * @param changedAt when the content last changed, in epoch milliseconds, or 0 if provisional
 * @param forgottenAt when a node with this name was last forgotten, or 0
 * @param address the node's cluster address, as HOST:PORT
 * @param storeId the id of its job records; a node with the same name and another id is a different
 *     node
 * @param hostName the host name of its machine, or null if unknown
 * @param hostOnly true if it lacks the home role, so that it has no jobs to lose
 * @param resources the resources that it publishes
 * @param activeUsers the users with unfinished jobs there, or null if unknown
 * @param wake how to wake its machine, or null if its owner has not opted in
 */
@NullMarked
@JsonInclude(JsonInclude.Include.NON_NULL)
public record NodeRecord(
    NodeName name,
    long changedAt,
    long forgottenAt,
    String address,
    @Nullable String storeId,
    @Nullable String hostName,
    boolean hostOnly,
    Resources resources,
    @Nullable List<String> activeUsers,
    @Nullable WakeTarget wake) {

  /** Sorts the users, so that equal rows look the same on every node. */
  public NodeRecord {
    activeUsers = activeUsers == null ? null : activeUsers.stream().sorted().toList();
  }

  /** Creates a row that any other row of this node supersedes. */
  public static NodeRecord provisional(
      NodeName name,
      String address,
      @Nullable String storeId,
      @Nullable String hostName,
      boolean hostOnly,
      Resources resources) {
    return new NodeRecord(
        name,
        /* changedAt= */ 0,
        /* forgottenAt= */ 0,
        address,
        storeId,
        hostName,
        hostOnly,
        resources,
        /* activeUsers= */ null,
        /* wake= */ null);
  }

  /** True if the node was forgotten, and has not been a member since. */
  public boolean forgotten() {
    return forgottenAt > changedAt;
  }

  /** Returns the same content with other times. */
  public NodeRecord withTimes(long newChangedAt, long newForgottenAt) {
    return new NodeRecord(
        name,
        newChangedAt,
        newForgottenAt,
        address,
        storeId,
        hostName,
        hostOnly,
        resources,
        activeUsers,
        wake);
  }

  /** Returns a copy with what only the node itself can report. */
  public NodeRecord withReports(@Nullable List<String> users, @Nullable WakeTarget target) {
    return new NodeRecord(
        name,
        changedAt,
        forgottenAt,
        address,
        storeId,
        hostName,
        hostOnly,
        resources,
        users,
        target);
  }
}
