package dev.mosey.node.host;

import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.host.checkpoint.ImageChangeRate;
import dev.mosey.node.host.code.GuestCode;
import dev.mosey.policy.host.FileUse;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Watches a host's disk and its guests' use of memory, files and CPU, without blocking. */
final class HostResources {
  private static final Logger LOG = LoggerFactory.getLogger(HostResources.class);
  private static final long OFFER_RETENTION_NANOS = Duration.ofMinutes(1).toNanos();
  private final ImageChangeRate changeRate;
  private final GuestCode code;
  private final Runnable onChange;

  private final AtomicBoolean isCheckingDisk = new AtomicBoolean();
  private volatile boolean diskFull;

  /** When each task was offered to this node, its home, because it mostly waited for files. */
  private final Map<ProcessId, Long> returnedAtNanos = new ConcurrentHashMap<>();

  private final HostDependencies dependencies;
  private final Executor blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();

  /** Calls {@code onChange}, on any thread, when the result of {@link #view} has changed. */
  HostResources(HostDependencies dependencies, GuestCode code, Runnable onChange) {
    this.code = code;
    this.dependencies = dependencies;
    this.onChange = onChange;
    this.changeRate = new ImageChangeRate(dependencies.blobs(), blockingExecutor, onChange);
  }

  boolean isDiskFull() {
    return diskFull;
  }

  void recordReturnForFiles(ProcessId id) {
    returnedAtNanos.put(id, System.nanoTime());
  }

  /** Returns a snapshot of the guests for the host's watchers. */
  Guests view(HostMachine machine) {
    changeRate.update(machine.allGuests());
    if (!returnedAtNanos.isEmpty()) {
      Set<ProcessId> presentIds = new HashSet<>();
      machine.allGuests().forEach(guest -> presentIds.add(guest.id()));
      machine.incomingMigrations().forEach(arrival -> presentIds.add(arrival.id()));
      returnedAtNanos
          .entrySet()
          .removeIf(offer ->
              !presentIds.contains(offer.getKey())
                  && System.nanoTime() - offer.getValue() > OFFER_RETENTION_NANOS);
    }
    code.retain(machine.allGuests().stream().map(Guest::id).collect(Collectors.toSet())::contains);
    return GuestViews.of(machine, changeRate, diskFull, this::fileUse, code);
  }

  private FileUse fileUse(Guest guest) {
    if (guest.spec().exports() == null) {
      return FileUse.ORDINARY;
    }
    TaskMount taskMount = dependencies.mounts().find(guest.id());
    if (taskMount != null && taskMount.isMostlyWaiting()) {
      return FileUse.WAITING;
    }
    return returnedAtNanos.containsKey(guest.id()) ? FileUse.RETURNED : FileUse.ORDINARY;
  }

  /**
   * Checks the free disk space in the background, so that a hung disk does not block the caller.
   */
  void checkDiskSpace() {
    if (!isCheckingDisk.compareAndSet(false, true)) {
      return;
    }
    blockingExecutor.execute(() -> {
      try {
        boolean isFull = !dependencies.blobs().hasSpace();
        if (isFull == diskFull) {
          return;
        }
        LOG.warn("event={}", isFull ? "disk-full guests=none" : "disk-has-room");
        diskFull = isFull;
        onChange.run();
      } finally {
        isCheckingDisk.set(false);
      }
    });
  }

  /**
   * Scales the CPU weight of the daemon's cgroup, which all workloads without a resource request
   * share.
   */
  void updateSharedCpuWeight(long workloadCount) {
    if (dependencies.keeper().cgroups().unavailableReason() == null) {
      blockingExecutor.execute(
          () -> dependencies.keeper().cgroups().updateSharedWeight(workloadCount));
    }
  }
}
