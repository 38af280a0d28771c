package dev.mosey.policy.doctor;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.platform.Firewall;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A node's observations of its machine. This record is sent between nodes, so fields may only be
 * added.
 *
 * @param failedConnections the ports of other nodes to which this node cannot connect
 * @param connectedNodes the nodes that accepted a connection on at least one port
 * @param accounts null in a single-user cluster
 * @param networkPaths the state of each path at which any node mounts a network file system
 * @param noexecDirectory the mount point that holds the tasks' work directories if it is mounted
 *     noexec; otherwise null
 * @param gpus null if the driver did not answer in time
 * @param unsavedTasks some of the tasks that were not saved before the last sleep, with the reasons
 * @param system null if the node runs a version that does not report it
 * @param healthProblem why the health command has closed the node, or null
 * @param gpuFaults why the node withholds GPUs; null from older versions
 */
public record NodeFacts(
    List<FailedConnection> failedConnections,
    Set<String> connectedNodes,
    Accounts accounts,
    Map<String, PathState> networkPaths,
    String noexecDirectory,
    boolean diskFull,
    ExportRules.MountCapability mounts,
    Gpus gpus,
    Sleep sleep,
    Map<String, String> unsavedTasks,
    SystemDefaults system,
    String healthProblem,
    List<String> gpuFaults) {
  /** A failed TCP connection to a node's cluster port or HTTP port. */
  public record FailedConnection(
      String node, String address, boolean http, String error, boolean randomPort) {
    /** Creates the failure of the cluster or HTTP port. */
    public FailedConnection(String node, String address, boolean http, String error) {
      this(node, address, http, error, /* randomPort= */ false);
    }
  }

  /**
   * The accounts of the users that are being checked.
   *
   * @param failedLookups the users whose lookup failed or timed out
   */
  public record Accounts(
      Map<String, Long> uids,
      List<String> missing,
      List<String> failedLookups,
      boolean hasPamFile) {}

  /** The state of a path on a node. */
  public enum PathState {
    MOUNTED,
    /** A local directory with content, as on the file server itself. */
    LOCAL,
    /** No directory, or an empty mount point. */
    ABSENT,
    @JsonEnumDefaultValue
    UNRESPONSIVE
  }

  /**
   * The machine's GPUs.
   *
   * @param fixesByProblem the problems with drivers and device files
   * @param deniedUsers the users who cannot open the driver's control device
   */
  public record Gpus(int detected, Map<String, String> fixesByProblem, List<String> deniedUsers) {}

  /** The machine's handling of sleep. NetworkManager disconnects too early without Mosey's hook. */
  public record Sleep(
      InhibitorStatus inhibitor, boolean lacksNetworkHook, boolean cannotStayAwake) {}

  /**
   * The settings of the operating system that would harm this node's running tasks.
   *
   * @param restartsAfterUpdates true if needrestart may restart the node's service
   * @param removesIpcAtLogout true if logind deletes the semaphores of a user's tasks
   * @param stopsAtLogout true if the node ends with its user's last login session
   * @param firewall null from older nodes
   * @param installation Mosey's directory, or null
   */
  public record SystemDefaults(
      boolean restartsAfterUpdates,
      boolean removesIpcAtLogout,
      boolean stopsAtLogout,
      Firewall firewall,
      String installation) {}
}
