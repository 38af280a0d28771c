package dev.mosey.node.keeper;

import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages cgroups (v2) for workloads that request memory or more than one core, so that the kernel
 * enforces their memory limit and CPU share.
 *
 * <p>The cgroups are created inside the daemon's own cgroup if no other process uses it, as with
 * systemd delegation. A cgroup with children cannot contain processes, so the daemon moves itself
 * into a child. Otherwise a root daemon creates a top-level cgroup. If neither is possible, memory
 * is only polled.
 *
 * <p>A new daemon removes leftover cgroups, which is safe because the kernel refuses to remove one
 * in use.
 */
public final class WorkloadCgroups {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadCgroups.class);

  /** The cgroup of the daemon, its keeper, and workloads without a resource request. */
  private static final String DAEMON_CGROUP = "mosd";

  private static final String PROCS_FILE = "cgroup.procs";
  private static final String WEIGHT_FILE = "cpu.weight";

  /** The kernel's default {@code cpu.weight}. */
  private static final long WEIGHT_PER_CORE = 100;

  private static final long WEIGHT_MAX = 10_000;

  private final Path base;
  private final String unavailableReason;
  private final Set<Path> pendingRemovals = new TreeSet<>();
  private long sharedWorkloadCount;

  private WorkloadCgroups(Path base, String unavailableReason) {
    this.base = base;
    this.unavailableReason = unavailableReason;
  }

  /** Returns an instance that creates no cgroups, for the given reason. */
  public static WorkloadCgroups unavailable(String unavailableReason) {
    return new WorkloadCgroups(/* base= */ null, unavailableReason);
  }

  /**
   * Sets up this daemon's cgroups. Call before starting any workload, or after taking over from
   * another daemon.
   *
   * @param node the node's name
   * @param nice the nice value of workloads
   */
  public static WorkloadCgroups open(String node, int nice) {
    Set<Long> daemonPids =
        ProcessHandle.current().descendants().map(ProcessHandle::pid).collect(Collectors.toSet());
    daemonPids.add(ProcessHandle.current().pid());
    boolean isRoot = "root".equals(System.getProperty("user.name"));
    return open(
        Path.of("/sys/fs/cgroup"), Path.of("/proc/self/cgroup"), daemonPids, isRoot, node, nice);
  }

  static WorkloadCgroups open(
      Path mountPoint,
      Path membershipFile,
      Set<Long> daemonPids,
      boolean isRoot,
      String node,
      int nice) {
    if (!Files.exists(mountPoint.resolve("cgroup.controllers"))) {
      return unavailable("cgroup v2 is not available");
    }
    try {
      Path currentGroup = currentCgroup(mountPoint, membershipFile);
      // Only the true root cgroup has no cgroup.type file; a container's root has one.
      boolean isInRootGroup =
          currentGroup.equals(mountPoint) && !Files.exists(mountPoint.resolve("cgroup.type"));
      if (!isInRootGroup && isExclusive(currentGroup, daemonPids)) {
        return openDelegated(currentGroup, daemonPids);
      }
      if (!isRoot) {
        return unavailable("the daemon has no cgroup of its own; run it as a systemd service");
      }
      Path nodeGroup = mountPoint.resolve("mosey-" + node);
      enableControllers(mountPoint);
      Files.createDirectories(nodeGroup);
      enableControllers(nodeGroup);
      tryWrite(nodeGroup.resolve("cpu.weight.nice"), Integer.toString(nice));
      return new WorkloadCgroups(nodeGroup, /* unavailableReason= */ null).removeStale();
    } catch (IOException | NumberFormatException e) {
      return unavailable("cannot create cgroups for tasks: " + e.getMessage());
    }
  }

  /** Returns this process's cgroup directory. */
  private static Path currentCgroup(Path mountPoint, Path membershipFile) throws IOException {
    for (String line : Files.readAllLines(membershipFile)) {
      if (line.startsWith("0::/")) {
        return mountPoint.resolve(line.substring("0::/".length())).normalize();
      }
    }
    throw new IOException("the daemon is not in any cgroup v2 group");
  }

  private static boolean isExclusive(Path group, Set<Long> daemonPids) throws IOException {
    return Files.isWritable(group.resolve(PROCS_FILE))
        && Files.readAllLines(group.resolve(PROCS_FILE)).stream()
            .allMatch(line -> daemonPids.contains(Long.parseLong(line.strip())));
  }

  private static WorkloadCgroups openDelegated(Path currentGroup, Set<Long> daemonPids)
      throws IOException {
    boolean alreadyMoved = currentGroup.endsWith(DAEMON_CGROUP); // By the previous daemon.
    Path base = alreadyMoved ? currentGroup.getParent() : currentGroup;
    if (!alreadyMoved) {
      Files.createDirectories(base.resolve(DAEMON_CGROUP));
      for (long pid : daemonPids) {
        Files.writeString(base.resolve(DAEMON_CGROUP).resolve(PROCS_FILE), Long.toString(pid));
      }
    }
    enableControllers(base);
    return new WorkloadCgroups(base, /* unavailableReason= */ null).removeStale();
  }

  /** Enables the memory and CPU controllers for the cgroup's children. */
  private static void enableControllers(Path group) throws IOException {
    Files.writeString(group.resolve("cgroup.subtree_control"), "+memory");
    tryWrite(group.resolve("cgroup.subtree_control"), "+cpu");
  }

  private static void tryWrite(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException e) {
      LOG.debug("event=control-group-as-it-was file={} reason={}", file, e.getMessage());
    }
  }

  /** Returns why cgroups are unavailable, or null if they are in use. */
  public String unavailableReason() {
    return unavailableReason;
  }

  /**
   * Creates a cgroup for a workload to join.
   *
   * @param name identifies the workload, also across a daemon handover
   * @return the cgroup's directory, or null if cgroups are unavailable or the workload needs none
   */
  public synchronized Path create(String name, Resources request) {
    removePending();
    if (base == null || request.memoryMb() <= 0 && request.cores() <= 1) {
      return null;
    }
    Path group = base.resolve(name);
    try {
      Files.createDirectories(group);
      if (request.memoryMb() > 0) {
        Files.writeString(
            group.resolve("memory.max"), Long.toString((long) (request.memoryMb() * (1 << 20))));
        tryWrite(group.resolve("memory.swap.max"), "0");
        tryWrite(group.resolve("memory.oom.group"), "1");
      }
      tryWrite(group.resolve(WEIGHT_FILE), Long.toString(weight(request.cores())));
      pendingRemovals.remove(group);
      return group;
    } catch (IOException e) {
      LOG.warn("event=no-control-group name={} reason=\"{}\"", name, e.getMessage());
      remove(group);
      return null;
    }
  }

  private static long weight(double cores) {
    return Math.clamp(Math.round(cores * WEIGHT_PER_CORE), 1, WEIGHT_MAX);
  }

  /** Scales the CPU weight of the daemon's cgroup to the number of workloads that share it. */
  public synchronized void updateSharedWeight(long workloadCount) {
    if (base != null
        && workloadCount != sharedWorkloadCount
        && Files.isDirectory(base.resolve(DAEMON_CGROUP))) {
      sharedWorkloadCount = workloadCount;
      tryWrite(
          base.resolve(DAEMON_CGROUP).resolve(WEIGHT_FILE),
          Long.toString(weight(1.0 + workloadCount)));
    }
  }

  /** Returns the cgroup of an adopted workload, or null if it has none. */
  public Path find(String name) {
    return base != null && Files.isDirectory(base.resolve(name)) ? base.resolve(name) : null;
  }

  /** Returns true if the OOM killer has killed a process in the cgroup. */
  public static boolean wasOomKilled(Path group) {
    try {
      return Files.readAllLines(group.resolve("memory.events")).stream()
          .anyMatch(line -> line.startsWith("oom_kill ") && !line.endsWith(" 0"));
    } catch (IOException e) {
      return false;
    }
  }

  /** Removes the cgroup of a finished workload. */
  public synchronized void remove(Path group) {
    pendingRemovals.add(group);
    removePending();
  }

  private WorkloadCgroups removeStale() throws IOException {
    try (DirectoryStream<Path> groups = Files.newDirectoryStream(base, Files::isDirectory)) {
      groups.forEach(group -> pendingRemovals.add(group));
    }
    pendingRemovals.remove(base.resolve(DAEMON_CGROUP));
    removePending();
    pendingRemovals.clear(); // Cgroups still in use are removed when their workloads finish.
    return this;
  }

  /** A cgroup whose last process is still exiting is retried on the next call. */
  private void removePending() {
    pendingRemovals.removeIf(
        group -> {
          try {
            Files.deleteIfExists(group);
            return true;
          } catch (IOException e) {
            return false;
          }
        });
  }
}
