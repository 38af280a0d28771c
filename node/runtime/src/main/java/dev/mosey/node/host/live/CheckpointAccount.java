package dev.mosey.node.host.live;

import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.store.blob.CheckpointSpace;
import dev.mosey.policy.checkpoint.CheckpointLimit;
import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.policy.checkpoint.WriteBudget;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.CheckpointAllowance;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Applies the space and the write budgets of the host and the home to one live command's
 * checkpoints. Thread-safe, and never blocks.
 */
final class CheckpointAccount {
  /** Determines the limits that apply to a dump. */
  enum Purpose {
    /** The checkpoint is useless unless the home stores it. */
    FOR_HOME,
    MIGRATION,
    /** The task must leave this host, and loses its progress without the checkpoint. */
    EVICTION
  }

  private final WorkloadServices services;
  private final NodeName home;
  private final CheckpointSpace space;
  private CheckpointSpace.Reservation reservation = CheckpointSpace.Reservation.NONE;
  private CheckpointLimit limit;

  CheckpointAccount(WorkloadServices services, NodeName home) {
    this.services = services;
    this.home = home;
    this.space = services.blobs().checkpointSpace();
    this.limit = settingLimit();
  }

  private CheckpointLimit settingLimit() {
    return CheckpointLimit.ofSetting(services.node(), services.settings().checkpointBytesMax());
  }

  private Optional<CheckpointAllowance> homeAllowance() {
    return services.homeAllowances().of(home);
  }

  /** True if both stores can hold another increment on these bases. */
  boolean hasSpaceForIncrement(List<Blob> bases) {
    return CheckpointRules.hasSpaceForIncrement(space.allowance(), bases.getLast().bytes())
        && homeAllowance()
            .filter(allowance -> CheckpointRules.homeHasSpaceForIncrement(allowance, bases))
            .isPresent();
  }

  /** True if both budgets permit a periodic checkpoint this long after the last one. */
  boolean isWithinBudget(long bytes, long ageNanos) {
    long hostBalance = space.allowance().budgetBytes() / CheckpointSpace.COPIES_ON_HOST;
    long homeBalance = homeAllowance().map(CheckpointAllowance::budgetBytes).orElse(hostBalance);
    return WriteBudget.permits(Math.min(hostBalance, homeBalance), bytes, ageNanos);
  }

  /** Counts a periodic checkpoint against the host's budget. The home counts its own copy. */
  void charge(long bytes) {
    space.charge(bytes * CheckpointSpace.COPIES_ON_HOST);
  }

  /**
   * Reserves space for a dump until {@link #release}, and returns the dump's size limit. Returns
   * empty if the dump should wait for the space that other checkpoints have reserved.
   */
  synchronized OptionalLong tryReserve(long expectedBytes, Purpose purpose) {
    release();
    // The tasks of an array or a drain are dumped together, and must not count on the same space.
    synchronized (space) {
      CheckpointLimit onHost =
          purpose == Purpose.EVICTION
              ? space.evictionLimit(services.node(), CheckpointSpace.COPIES_ON_HOST)
              : space.limit(services.node(), CheckpointSpace.COPIES_ON_HOST);
      if (onHost.bytes() < expectedBytes && space.hasReservations()) {
        return OptionalLong.empty();
      }
      limit = settingLimit().min(onHost);
      CheckpointAllowance atHome =
          purpose == Purpose.FOR_HOME ? homeAllowance().orElse(null) : null;
      if (atHome != null) {
        limit = limit.min(CheckpointLimit.ofHome(home, atHome.freeBytes()));
      }
      reservation =
          space.reserve(Math.min(expectedBytes, limit.bytes()), CheckpointSpace.COPIES_ON_HOST);
    }
    return OptionalLong.of(limit.bytes());
  }

  synchronized void release() {
    reservation.close();
  }

  /** Explains why a checkpoint of this size exceeds the last dump's limit. */
  synchronized String refusal(long bytes) {
    return limit.refusal(bytes);
  }
}
