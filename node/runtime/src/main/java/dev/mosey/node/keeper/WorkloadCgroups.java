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
  private static final String DAEMON = "mosd";

  private static final String PROCESSES = "cgroup.procs";
  private static final String WEIGHT = "cpu.weight";

  /** The kernel's default {@code cpu.weight}. */
  private static final long WEIGHT_OF_CORE = 100;

  private static final long WEIGHT_MOST = 10_000;

  private final Path base;
  private final String why;
  private final Set<Path> left = new TreeSet<>();
  private long sharing;

  private WorkloadCgroups(Path base, String why) {
    this.base = base;
    this.why = why;
  }

  /** Returns an instance that creates no cgroups, for the given reason. */
  public static WorkloadCgroups none(String why) {
    return new WorkloadCgroups(null, why);
  }

  /**
   * Sets up this daemon's cgroups. Call before starting any workload, or after taking over from
   * another daemon.
   *
   * @param node the node's name
   * @param nice the nice value of workloads
   */
  public static WorkloadCgroups open(String node, int nice) {
    Set<Long> own =
        ProcessHandle.current().descendants().map(ProcessHandle::pid).collect(Collectors.toSet());
    own.add(ProcessHandle.current().pid());
    boolean root = "root".equals(System.getProperty("user.name"));
    return open(Path.of("/sys/fs/cgroup"), Path.of("/proc/self/cgroup"), own, root, node, nice);
  }

  static WorkloadCgroups open(
      Path top, Path membership, Set<Long> own, boolean root, String node, int nice) {
    if (!Files.exists(top.resolve("cgroup.controllers"))) {
      return none("cgroup v2 is not available");
    }
    try {
      Path here = groupIn(top, membership);
      // Only the true root cgroup has no cgroup.type file; a container's root has one.
      boolean atTop = here.equals(top) && !Files.exists(top.resolve("cgroup.type"));
      if (!atTop && isOnly(here, own)) {
        return within(here, own);
      }
      if (!root) {
        return none("the daemon has no cgroup of its own; run it as a systemd service");
      }
      Path apart = top.resolve("mosey-" + node);
      divide(top);
      Files.createDirectories(apart);
      divide(apart);
      attempt(apart.resolve("cpu.weight.nice"), Integer.toString(nice));
      return new WorkloadCgroups(apart, null).swept();
    } catch (IOException | NumberFormatException refused) {
      return none("cannot create cgroups for tasks: " + refused.getMessage());
    }
  }

  /** Returns this process's cgroup directory. */
  private static Path groupIn(Path top, Path membership) throws IOException {
    for (String line : Files.readAllLines(membership)) {
      if (line.startsWith("0::/")) {
        return top.resolve(line.substring("0::/".length())).normalize();
      }
    }
    throw new IOException("the daemon is not in any cgroup v2 group");
  }

  private static boolean isOnly(Path group, Set<Long> own) throws IOException {
    return Files.isWritable(group.resolve(PROCESSES))
        && Files.readAllLines(group.resolve(PROCESSES)).stream()
            .allMatch(line -> own.contains(Long.parseLong(line.strip())));
  }

  private static WorkloadCgroups within(Path here, Set<Long> own) throws IOException {
    boolean moved = here.endsWith(DAEMON); // By the previous daemon.
    Path base = moved ? here.getParent() : here;
    if (!moved) {
      Files.createDirectories(base.resolve(DAEMON));
      for (long pid : own) {
        Files.writeString(base.resolve(DAEMON).resolve(PROCESSES), Long.toString(pid));
      }
    }
    divide(base);
    return new WorkloadCgroups(base, null).swept();
  }

  /** Enables the memory and CPU controllers for the cgroup's children. */
  private static void divide(Path group) throws IOException {
    Files.writeString(group.resolve("cgroup.subtree_control"), "+memory");
    attempt(group.resolve("cgroup.subtree_control"), "+cpu");
  }

  private static void attempt(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException refused) {
      LOG.debug("event=control-group-as-it-was file={} reason={}", file, refused.getMessage());
    }
  }

  /** Returns why cgroups are unavailable, or null if they are in use. */
  public String why() {
    return why;
  }

  /**
   * Creates a cgroup for a workload to join.
   *
   * @param name identifies the workload, also across a daemon handover
   * @return the cgroup's directory, or null if cgroups are unavailable or the workload needs none
   */
  public synchronized Path make(String name, Resources asked) {
    removeLeft();
    if (base == null || asked.memoryMb() <= 0 && asked.cores() <= 1) {
      return null;
    }
    Path group = base.resolve(name);
    try {
      Files.createDirectories(group);
      if (asked.memoryMb() > 0) {
        Files.writeString(
            group.resolve("memory.max"), Long.toString((long) (asked.memoryMb() * (1 << 20))));
        attempt(group.resolve("memory.swap.max"), "0");
        attempt(group.resolve("memory.oom.group"), "1");
      }
      attempt(group.resolve(WEIGHT), Long.toString(weight(asked.cores())));
      left.remove(group);
      return group;
    } catch (IOException refused) {
      LOG.warn("event=no-control-group name={} reason=\"{}\"", name, refused.getMessage());
      remove(group);
      return null;
    }
  }

  private static long weight(double cores) {
    return Math.clamp(Math.round(cores * WEIGHT_OF_CORE), 1, WEIGHT_MOST);
  }

  /** Scales the CPU weight of the daemon's cgroup to the number of workloads that share it. */
  public synchronized void share(long bodies) {
    if (base != null && bodies != sharing && Files.isDirectory(base.resolve(DAEMON))) {
      sharing = bodies;
      attempt(base.resolve(DAEMON).resolve(WEIGHT), Long.toString(weight(1.0 + bodies)));
    }
  }

  /** Returns the cgroup of an adopted workload, or null if it has none. */
  public Path find(String name) {
    return base != null && Files.isDirectory(base.resolve(name)) ? base.resolve(name) : null;
  }

  /** Returns true if the OOM killer has killed a process in the cgroup. */
  public static boolean hasRunOut(Path group) {
    try {
      return Files.readAllLines(group.resolve("memory.events")).stream()
          .anyMatch(line -> line.startsWith("oom_kill ") && !line.endsWith(" 0"));
    } catch (IOException gone) {
      return false;
    }
  }

  /** Removes the cgroup of a finished workload. */
  public synchronized void remove(Path group) {
    left.add(group);
    removeLeft();
  }

  private WorkloadCgroups swept() throws IOException {
    try (DirectoryStream<Path> groups = Files.newDirectoryStream(base, Files::isDirectory)) {
      groups.forEach(group -> left.add(group));
    }
    left.remove(base.resolve(DAEMON));
    removeLeft();
    left.clear(); // Cgroups still in use are removed when their workloads finish.
    return this;
  }

  /** A cgroup whose last process is still exiting is retried on the next call. */
  private void removeLeft() {
    left.removeIf(
        group -> {
          try {
            Files.deleteIfExists(group);
            return true;
          } catch (IOException inUse) {
            return false;
          }
        });
  }
}
