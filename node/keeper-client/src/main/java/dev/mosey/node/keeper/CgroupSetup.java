package dev.mosey.node.keeper;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongPredicate;

/**
 * Chooses and prepares the parent of a daemon's {@link WorkloadCgroups}.
 *
 * <p>The parent is the daemon's own cgroup if no other process uses it, as with systemd delegation.
 * A cgroup with children cannot contain processes, so the daemon moves itself into a child.
 * Otherwise a root daemon creates a top-level cgroup. A reloaded daemon keeps the earlier choice.
 *
 * @param membershipFile the daemon's {@code /proc/self/cgroup}
 * @param isForeign tests whether a PID is running, and is neither the daemon nor a descendant
 * @param parentPid the daemon's parent process, or -1 if it has none
 */
record CgroupSetup(
    Path mountPoint, Path membershipFile, LongPredicate isForeign, long parentPid, boolean isRoot) {
  /** The cgroup of the daemon, its keeper, and workloads without a resource request. */
  static final String DAEMON_CGROUP = "mosd";

  static final String DELEGATE_FIX =
      "set Delegate=yes in mosd.service and, for a user service, in user@.service";

  private static final String SERVICE_FIX = "run the node as a systemd service with Delegate=yes";
  private static final String PROCS_FILE = "cgroup.procs";
  private static final String CONTROLLERS_FILE = "cgroup.controllers";
  private static final int MOVE_ATTEMPTS = 50;
  private static final long MOVE_PAUSE_NANOS = 10_000_000;

  static CgroupSetup ofThisProcess() {
    return new CgroupSetup(
        Path.of("/sys/fs/cgroup"),
        Path.of("/proc/self/cgroup"),
        CgroupSetup::isForeignProcess,
        ProcessHandle.current().parent().map(ProcessHandle::pid).orElse(-1L),
        "root".equals(System.getProperty("user.name")));
  }

  /** Looks at the process now, because any earlier list of descendants misses later forks. */
  private static boolean isForeignProcess(long pid) {
    if (pid == 0) {
      return true; // The process belongs to another PID namespace.
    }
    Optional<ProcessHandle> ancestor = ProcessHandle.of(pid);
    while (ancestor.isPresent() && ancestor.get().pid() != ProcessHandle.current().pid()) {
      ProcessHandle process = ancestor.get();
      ancestor = process.parent();
      if (ancestor.isEmpty()) {
        if (process.parent().isEmpty() && process.isAlive()) {
          return true;
        }
        ancestor = ProcessHandle.of(pid); // An ancestor has exited during the walk.
      }
    }
    return false;
  }

  WorkloadCgroups open(String node, int nice) {
    if (!Files.exists(mountPoint.resolve(CONTROLLERS_FILE))) {
      return WorkloadCgroups.unavailable(
          "cgroup v2 is not available",
          "boot with the kernel option systemd.unified_cgroup_hierarchy=1");
    }
    try {
      if (!hasMemoryController(mountPoint)) {
        return WorkloadCgroups.unavailable(
            "the cgroup memory controller is disabled",
            "boot with the kernel option cgroup_enable=memory");
      }
      return openFrom(currentCgroup(), mountPoint.resolve("mosey-" + node), nice);
    } catch (IOException | NumberFormatException e) {
      return WorkloadCgroups.unavailable(
          "cannot create cgroups for tasks: " + e.getMessage(), SERVICE_FIX);
    }
  }

  private WorkloadCgroups openFrom(Path current, Path topLevel, int nice) throws IOException {
    if (hasMovedItself(current)) {
      enableControllers(current.getParent());
      return WorkloadCgroups.below(current.getParent(), CpuWeights.delegated());
    }
    boolean hasTopLevelWorkloads = isRoot && WorkloadCgroups.isPopulated(topLevel);
    if (!hasTopLevelWorkloads && isExclusive(current)) {
      if (!hasMemoryController(current)) {
        return WorkloadCgroups.unavailable(
            "the memory controller is not delegated to the daemon", DELEGATE_FIX);
      }
      moveIntoChild(current);
      return WorkloadCgroups.below(current, CpuWeights.delegated());
    }
    if (!isRoot) {
      return WorkloadCgroups.unavailable(
          "the daemon has no cgroup of its own; run it as a systemd service", SERVICE_FIX);
    }
    enableControllers(mountPoint);
    Files.createDirectories(topLevel);
    enableControllers(topLevel);
    return WorkloadCgroups.below(topLevel, CpuWeights.topLevel(nice, !isRootGroup(current)));
  }

  private Path currentCgroup() throws IOException {
    for (String line : Files.readAllLines(membershipFile)) {
      if (line.startsWith("0::/")) {
        return mountPoint.resolve(line.substring("0::/".length())).normalize();
      }
    }
    throw new IOException("the daemon is not in any cgroup v2 group");
  }

  /** Only the true root cgroup has no cgroup.type file; a container's root has one. */
  private boolean isRootGroup(Path group) {
    return group.equals(mountPoint) && !Files.exists(group.resolve("cgroup.type"));
  }

  /** A daemon that runs as another node's job shares that node's cgroup with its parent. */
  private boolean hasMovedItself(Path group) throws IOException {
    return group.endsWith(DAEMON_CGROUP)
        && !isRootGroup(group.getParent())
        && !members(group).contains(parentPid);
  }

  private boolean isExclusive(Path group) throws IOException {
    return !isRootGroup(group)
        && Files.isWritable(group.resolve(PROCS_FILE))
        && members(group).stream().noneMatch(isForeign::test);
  }

  /** Repeats the move while processes fork or exit, because the cgroup has to become empty. */
  private static void moveIntoChild(Path group) throws IOException {
    Path target = Files.createDirectories(group.resolve(DAEMON_CGROUP)).resolve(PROCS_FILE);
    for (int attempt = 1; ; attempt++) {
      members(group).forEach(pid -> WorkloadCgroups.tryWrite(target, pid.toString()));
      try {
        enableControllers(group);
        return;
      } catch (IOException e) {
        if (attempt == MOVE_ATTEMPTS) {
          throw e;
        }
        // sleeps because an exiting process cannot be moved, and leaves by itself
        LockSupport.parkNanos(MOVE_PAUSE_NANOS);
      }
    }
  }

  private static List<Long> members(Path group) throws IOException {
    return Files.readAllLines(group.resolve(PROCS_FILE)).stream().map(Long::valueOf).toList();
  }

  private static boolean hasMemoryController(Path group) throws IOException {
    return Files.readString(group.resolve(CONTROLLERS_FILE)).contains("memory");
  }

  /** Enables the memory and CPU controllers for the cgroup's children. */
  private static void enableControllers(Path group) throws IOException {
    Files.writeString(group.resolve("cgroup.subtree_control"), "+memory");
    WorkloadCgroups.tryWrite(group.resolve("cgroup.subtree_control"), "+cpu");
  }
}
