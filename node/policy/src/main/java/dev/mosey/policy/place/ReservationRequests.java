package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.load.GpuLoads;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Selects the hosts on which a home requests reservations for its first job that fits nowhere.
 * Without a reservation, smaller jobs would take every freed slot and starve that job. A job that
 * fits in any slot needs no reservation, because it gets the next free one. Not thread-safe.
 */
public final class ReservationRequests {
  private JobId job;
  private Set<NodeName> hosts = Set.of();

  /** Hosts on which the job did not fit even when they were idle, despite their reports. */
  private final Set<NodeName> tooSmallHosts = new HashSet<>();

  /**
   * Hosts from which the request was withdrawn since the last {@link #refresh}. Homes that act on
   * outdated offers could otherwise follow each other from host to host without pause.
   */
  private final Set<NodeName> leftHosts = new HashSet<>();

  /** A queue head and the capacity that each host should reserve for it. */
  public record Request(QueueHead head, Map<NodeName, Resources> shares) {}

  /** True if smaller jobs could starve the head. */
  public static boolean needsReservation(QueueHead head) {
    return head.spec().options().isMultiNode()
        || (!Placement.ignoresLoad(head) && !fitsAnySlot(head.spec().resources()));
  }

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
            .filter(blocked ->
                blocked.spec().options().isMultiNode()
                    ? !jointShares(blocked, capacities).isEmpty()
                    : capacities.stream()
                        .anyMatch(capacity -> isEligible(blocked, capacity.state())))
            .findFirst()
            .orElse(null);
    if (head == null || !needsReservation(head)) {
      job = null;
      hosts = Set.of();
      tooSmallHosts.clear();
      leftHosts.clear();
      return Optional.empty();
    }
    if (!head.id().equals(job)) {
      job = head.id();
      hosts = Set.of();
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
    Map<NodeName, Resources> shares = bestShares(home, head, capacities);
    hosts.stream().filter(host -> !shares.containsKey(host)).forEach(leftHosts::add);
    hosts = shares.keySet();
    return shares.isEmpty() ? Optional.empty() : Optional.of(new Request(head, shares));
  }

  /** Lets the request return to its earlier hosts. Call this periodically. */
  public void refresh() {
    leftHosts.clear();
  }

  /** Returns the reservations that will be requested, if the job needs any and has none yet. */
  Map<NodeName, Resources> initialShares(
      NodeName home, QueueHead head, List<OfferedCapacity> capacities) {
    if (!needsReservation(head)
        || capacities.stream().filter(capacity -> capacity.isReservedFor(head.id())).count()
            >= head.spec().options().nodeCount()) {
      return Map.of();
    }
    Map<NodeName, Resources> shares = new TreeMap<>(bestShares(home, head, capacities));
    capacities.stream()
        .filter(capacity -> capacity.reservation() != null)
        .forEach(capacity -> shares.remove(capacity.state().name()));
    return shares;
  }

  private Map<NodeName, Resources> bestShares(
      NodeName home, QueueHead head, List<OfferedCapacity> capacities) {
    return head.spec().options().isMultiNode()
        ? jointShares(head, capacities)
        : bestHost(home, head, capacities)
            .map(OfferedCapacity::state)
            .map(state -> Map.of(state.name(), state.sized(head.spec().resources())))
            .orElse(Map.of());
  }

  /** Leaves a host only for one that is free, because the capacity saved there would be lost. */
  private Map<NodeName, Resources> jointShares(QueueHead head, List<OfferedCapacity> capacities) {
    NodeSets sets = new NodeSets(head.spec());
    JobSpec even = sets.evenShare();
    Set<NodeName> current = head.id().equals(job) ? hosts : Set.of();
    Set<NodeName> left = head.id().equals(job) ? leftHosts : Set.of();
    List<NodeState> nodes =
        capacities.stream()
            .sorted(
                Comparator.comparing((OfferedCapacity capacity) ->
                        capacity.fitCount(head.id(), even) == 0
                            || left.contains(capacity.state().name()))
                    .thenComparing(capacity -> !current.contains(capacity.state().name()))
                    .thenComparing(capacity ->
                        capacity.reservation() != null && !capacity.isReservedFor(head.id()))
                    .thenComparingLong(
                        capacity -> capacity.readyInMillis(head.id()).orElse(Long.MAX_VALUE))
                    .thenComparingDouble(capacity -> shortfall(capacity.state(), even.resources()))
                    .thenComparing(capacity -> capacity.state().name()))
            .map(OfferedCapacity::state)
            .filter(NodeState::open)
            .filter(head.eligibility()::allows)
            .toList();
    Map<NodeName, Resources> shares = new TreeMap<>();
    sets.toReserve(nodes).forEach(share -> shares.put(share.host().node(), share.resources()));
    return shares;
  }

  private Optional<OfferedCapacity> bestHost(
      NodeName home, QueueHead head, List<OfferedCapacity> capacities) {
    boolean isSameJob = head.id().equals(job);
    Comparator<OfferedCapacity> order =
        Comparator.comparing((OfferedCapacity capacity) ->
                capacity.reservation() != null && !capacity.isReservedFor(head.id())
                    || isSameJob && leftHosts.contains(capacity.state().name()))
            .thenComparing(capacity -> !isSameJob || !hosts.contains(capacity.state().name()))
            .thenComparingDouble(capacity -> shortfall(capacity.state(), head.spec().resources()))
            .thenComparing(capacity -> !capacity.state().name().equals(home))
            .thenComparing(capacity -> capacity.state().name());
    return capacities.stream()
        .filter(capacity -> isEligible(head, capacity.state()))
        .filter(capacity -> !isSameJob || !tooSmallHosts.contains(capacity.state().name()))
        .min(order);
  }

  private static boolean isEligible(QueueHead head, NodeState state) {
    return state.open() && head.prefers(state) && !awaitsOccupiedGpu(head.spec(), state);
  }

  /**
   * Reserving such a node would keep it idle for as long as another program runs or a fault lasts.
   */
  static boolean awaitsOccupiedGpu(JobSpec spec, NodeState state) {
    double gpus = state.sized(spec.resources()).get(Resources.GPU);
    int occupied =
        gpus > 0
            ? GpuLoads.occupiedCount(state.free()) + NodeNote.GPU_FAULT.listIn(state.free()).size()
            : 0;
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
