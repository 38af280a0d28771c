package dev.mosey.node.keeper;

import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages cgroups (v2) for workloads that request memory or more than one core, so that the kernel
 * enforces their memory limit and CPU share.
 *
 * <p>{@link CgroupSetup} chooses their parent. If there is none, memory is only polled.
 *
 * <p>A new daemon removes leftover cgroups, which is safe because the kernel refuses to remove one
 * in use.
 */
public final class WorkloadCgroups {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadCgroups.class);

  private static final String WEIGHT_FILE = "cpu.weight";

  private final Path base;
  private final CpuWeights weights;
  private final String unavailableReason;
  private final String fix;
  private final Set<Path> pendingRemovals = new TreeSet<>();
  private final Map<Path, Double> coresByGroup = new HashMap<>();
  private long sharedWorkloadCount;
  private long writtenWeight;

  private WorkloadCgroups(Path base, CpuWeights weights, String unavailableReason, String fix) {
    this.base = base;
    this.weights = weights;
    this.unavailableReason = unavailableReason;
    this.fix = fix;
  }

  /** Returns an instance that creates no cgroups, for the given reason. */
  public static WorkloadCgroups unavailable(String reason) {
    return unavailable(reason, /* fix= */ null);
  }

  static WorkloadCgroups unavailable(String reason, String fix) {
    return new WorkloadCgroups(/* base= */ null, /* weights= */ null, reason, fix);
  }

  static WorkloadCgroups below(Path base, CpuWeights weights) throws IOException {
    return new WorkloadCgroups(base, weights, /* unavailableReason= */ null, /* fix= */ null)
        .removeStale();
  }

  /**
   * Sets up this daemon's cgroups. Call before starting any workload, or after taking over from
   * another daemon.
   *
   * @param node the node's name
   * @param nice the nice value of workloads
   */
  public static WorkloadCgroups open(String node, int nice) {
    return CgroupSetup.ofThisProcess().open(node, nice);
  }

  static void tryWrite(Path file, String text) {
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

  /** Returns true if the kernel enforces CPU shares, and not only memory limits. */
  public boolean hasCpuController() {
    return base != null && Files.exists(base.resolve(weights.cgroup()).resolve(WEIGHT_FILE));
  }

  /** Returns how to get the missing enforcement, or null if none is missing or no fix is known. */
  public String fix() {
    return base == null || hasCpuController() ? fix : CgroupSetup.DELEGATE_FIX;
  }

  /**
   * Creates a cgroup for a workload to join.
   *
   * @param name identifies the workload, also across a reload of the daemon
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
      tryWrite(group.resolve(WEIGHT_FILE), Long.toString(CpuWeights.ofCores(request.cores())));
      coresByGroup.put(group, request.cores());
      rebalance();
      pendingRemovals.remove(group);
      return group;
    } catch (IOException e) {
      LOG.warn("event=no-control-group name={} reason=\"{}\"", name, e.getMessage());
      remove(group);
      return null;
    }
  }

  /**
   * Adjusts the CPU weights to the number of workloads that share the daemon's cgroup.
   *
   * @param workloadCount the number of all workloads, including those with their own cgroups
   */
  public synchronized void updateSharedWeight(long workloadCount) {
    if (base != null) {
      sharedWorkloadCount = Math.max(0, workloadCount - coresByGroup.size());
      rebalance();
    }
  }

  private void rebalance() {
    double cores = coresByGroup.values().stream().mapToDouble(Double::doubleValue).sum();
    long weight = weights.formula().weight(cores, sharedWorkloadCount);
    if (weight != writtenWeight) {
      writtenWeight = weight;
      tryWrite(base.resolve(weights.cgroup()).resolve(WEIGHT_FILE), Long.toString(weight));
    }
  }

  /** Takes over the cgroup of a previous daemon's workload. Returns null if there is none. */
  public synchronized Path adopt(String name, Resources request) {
    if (base == null || !Files.isDirectory(base.resolve(name))) {
      return null;
    }
    coresByGroup.put(base.resolve(name), request.cores());
    return base.resolve(name);
  }

  /**
   * Returns true if a process was killed at the cgroup's own memory limit. {@code oom_kill} alone
   * also counts the victims of a shortage on the machine or in an enclosing cgroup.
   */
  public static boolean wasKilledAtLimit(Path group) {
    Path events = group.resolve("memory.events");
    return isNonzero(events, "oom") && isNonzero(events, "oom_kill");
  }

  static boolean isPopulated(Path group) {
    return isNonzero(group.resolve("cgroup.events"), "populated");
  }

  private static boolean isNonzero(Path file, String key) {
    try {
      return Files.readAllLines(file).stream()
          .anyMatch(line -> line.startsWith(key + " ") && !line.endsWith(" 0"));
    } catch (IOException e) {
      return false;
    }
  }

  /** Removes the cgroup of a finished workload. */
  public synchronized void remove(Path group) {
    coresByGroup.remove(group);
    pendingRemovals.add(group);
    removePending();
  }

  private WorkloadCgroups removeStale() throws IOException {
    try (DirectoryStream<Path> groups = Files.newDirectoryStream(base, Files::isDirectory)) {
      groups.forEach(group -> pendingRemovals.add(group));
    }
    pendingRemovals.remove(base.resolve(CgroupSetup.DAEMON_CGROUP));
    removePending();
    pendingRemovals.clear(); // Cgroups still in use are removed when their workloads finish.
    return this;
  }

  /** A cgroup whose last process is still exiting is retried on the next call. */
  private void removePending() {
    pendingRemovals.removeIf(group -> {
      try {
        Files.deleteIfExists(group);
        return true;
      } catch (IOException e) {
        return false;
      }
    });
  }
}
