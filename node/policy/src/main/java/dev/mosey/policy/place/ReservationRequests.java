package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.load.GpuLoads;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Selects the host on which a home requests a reservation for its first job that fits nowhere.
 * Without a reservation, smaller jobs would take every freed slot and starve that job. A job that
 * fits in any slot needs no reservation, because it gets the next free one. Not thread-safe.
 */
public final class ReservationRequests {
  private JobId job;
  private NodeName host;

  /** Hosts on which the job did not fit even when they were idle, despite their reports. */
  private final Set<NodeName> tooSmallHosts = new HashSet<>();

  /**
   * Hosts from which the request was withdrawn since the last {@link #refresh}. Homes that act on
   * outdated offers could otherwise follow each other from host to host without pause.
   */
  private final Set<NodeName> leftHosts = new HashSet<>();

  /** A queue head and the host that should reserve capacity for it. */
  public record Request(QueueHead head, NodeName host) {}

  /** True if any free slot satisfies the request, apart from labels. */
  public static boolean fitsAnySlot(Resources request) {
    return request.cores() <= 1
        && request.consumable().amounts().keySet().stream().allMatch(Resources.CORES::equals);
  }

  /**
   * Returns the reservation to request now. Keeps the current host while it is eligible and has no
   * reservation for another job; otherwise selects the host with the smallest shortfall. Skips jobs
   * that no host can run, so that they do not starve the jobs after them.
   *
   * @param home the node that owns the queue
   * @param blockedHeads the heads that currently fit nowhere, in order
   * @param capacities all hosts that may run this home's jobs, including full ones
   */
  public Optional<Request> nextRequest(
      NodeName home, List<QueueHead> blockedHeads, List<OfferedCapacity> capacities) {
    QueueHead head =
        blockedHeads.stream()
            .filter(
                blocked ->
                    capacities.stream().anyMatch(capacity -> isEligible(blocked, capacity.state())))
            .findFirst()
            .orElse(null);
    if (head == null || Placement.ignoresLoad(head) || fitsAnySlot(head.spec().resources())) {
      job = null;
      host = null;
      tooSmallHosts.clear();
      leftHosts.clear();
      return Optional.empty();
    }
    if (!head.id().equals(job)) {
      job = head.id();
      host = null;
      tooSmallHosts.clear();
      leftHosts.clear();
    }
    for (OfferedCapacity capacity : capacities) {
      boolean isIdle = capacity.state().running() == 0;
      if (capacity.isReservedFor(job)
          && isIdle
          && capacity.reservation().slots() >= capacity.state().slots()) {
        tooSmallHosts.add(capacity.state().name());
      }
    }
    NodeName previousHost = host;
    host = bestHost(home, head, capacities).map(capacity -> capacity.state().name()).orElse(null);
    if (previousHost != null && !previousHost.equals(host)) {
      leftHosts.add(previousHost);
    }
    return host == null ? Optional.empty() : Optional.of(new Request(head, host));
  }

  /** Lets the request return to its earlier hosts. Call this periodically. */
  public void refresh() {
    leftHosts.clear();
  }

  /**
   * Returns the host that will be asked for a reservation, if the job needs one and has none yet.
   */
  Optional<OfferedCapacity> initialHost(
      NodeName home, QueueHead head, List<OfferedCapacity> capacities) {
    boolean needsNoReservation =
        Placement.ignoresLoad(head) || fitsAnySlot(head.spec().resources());
    return needsNoReservation
            || capacities.stream().anyMatch(capacity -> capacity.isReservedFor(head.id()))
        ? Optional.empty()
        : bestHost(home, head, capacities).filter(capacity -> capacity.reservation() == null);
  }

  private Optional<OfferedCapacity> bestHost(
      NodeName home, QueueHead head, List<OfferedCapacity> capacities) {
    boolean isSameJob = head.id().equals(job);
    Comparator<OfferedCapacity> order =
        Comparator.comparing(
                (OfferedCapacity capacity) ->
                    capacity.reservation() != null && !capacity.isReservedFor(head.id())
                        || isSameJob && leftHosts.contains(capacity.state().name()))
            .thenComparing(capacity -> !isSameJob || !capacity.state().name().equals(host))
            .thenComparingDouble(capacity -> shortfall(capacity.state(), head.spec().resources()))
            .thenComparing(capacity -> !capacity.state().name().equals(home))
            .thenComparing(capacity -> capacity.state().name());
    return capacities.stream()
        .filter(capacity -> isEligible(head, capacity.state()))
        .filter(capacity -> !isSameJob || !tooSmallHosts.contains(capacity.state().name()))
        .min(order);
  }

  private static boolean isEligible(QueueHead head, NodeState state) {
    return state.open() && head.prefers(state) && !awaitsOccupiedGpu(head, state);
  }

  /** Reserving such a node would keep it idle for as long as another program runs. */
  private static boolean awaitsOccupiedGpu(QueueHead head, NodeState state) {
    double gpus = state.sized(head.spec().resources()).get(Resources.GPU);
    int occupied = gpus > 0 ? GpuLoads.occupiedCount(state.free()) : 0;
    return occupied > 0 && gpus > state.totalAmount(Resources.GPU) - occupied;
  }

  /** Sums the missing fraction of each requested resource, plus 1 if no slot is free. */
  private static double shortfall(NodeState state, Resources request) {
    double shortfall = state.freeSlots() > 0 ? 0 : 1;
    for (Map.Entry<String, Double> amount : state.sized(request).amounts().entrySet()) {
      double missingAmount = amount.getValue() - Math.max(0, state.available(amount.getKey()));
      shortfall += missingAmount > 0 ? missingAmount / amount.getValue() : 0;
    }
    return shortfall;
  }
}
