package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.QueueHead;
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
  private final Set<NodeName> inVain = new HashSet<>();

  /** A queue head and the host that should reserve capacity for it. */
  public record Wish(QueueHead head, NodeName host) {}

  /** True if any free slot satisfies the request, apart from labels. */
  public static boolean isUsual(Resources request) {
    return request.cores() <= 1
        && request.withoutLabels().amounts().keySet().stream().allMatch(Resources.CORES::equals);
  }

  /**
   * Returns the reservation to request now. Keeps the current host while it is eligible and has no
   * reservation for another job; otherwise selects the host with the smallest shortfall.
   *
   * @param home the node that owns the queue
   * @param blocked the heads that currently fit nowhere, in order
   * @param rooms all hosts that may run this home's jobs, including full ones
   */
  public Optional<Wish> next(NodeName home, List<QueueHead> blocked, List<OfferedCapacity> rooms) {
    QueueHead head = blocked.isEmpty() ? null : blocked.getFirst();
    if (head == null || head.now() || isUsual(head.spec().resources())) {
      job = null;
      host = null;
      inVain.clear();
      return Optional.empty();
    }
    if (!head.id().equals(job)) {
      job = head.id();
      host = null;
      inVain.clear();
    }
    for (OfferedCapacity room : rooms) {
      boolean idle = room.state().running() == 0;
      if (room.keepsFor(job) && idle && room.kept().slots() >= room.state().slots()) {
        inVain.add(room.state().name());
      }
    }
    host = best(home, head, rooms).map(room -> room.state().name()).orElse(null);
    return host == null ? Optional.empty() : Optional.of(new Wish(head, host));
  }

  /**
   * Returns the host that will be asked for a reservation, if the job needs one and has none yet.
   */
  Optional<OfferedCapacity> firstHost(NodeName home, QueueHead head, List<OfferedCapacity> rooms) {
    boolean needless = head.now() || isUsual(head.spec().resources());
    return needless || rooms.stream().anyMatch(room -> room.keepsFor(head.id()))
        ? Optional.empty()
        : best(home, head, rooms).filter(room -> room.kept() == null);
  }

  private Optional<OfferedCapacity> best(
      NodeName home, QueueHead head, List<OfferedCapacity> rooms) {
    boolean same = head.id().equals(job);
    Comparator<OfferedCapacity> order =
        Comparator.comparing(
                (OfferedCapacity room) -> room.kept() != null && !room.keepsFor(head.id()))
            .thenComparing(room -> !same || !room.state().name().equals(host))
            .thenComparingDouble(room -> missing(room.state(), head.spec().resources()))
            .thenComparing(room -> !room.state().name().equals(home))
            .thenComparing(room -> room.state().name());
    return rooms.stream()
        .filter(room -> couldRun(head, room.state()))
        .filter(room -> !same || !inVain.contains(room.state().name()))
        .min(order);
  }

  private static boolean couldRun(QueueHead head, NodeState state) {
    return state.open()
        && !head.avoids(state)
        && !head.shun().contains(state.name())
        && PlacementObstacles.lasting(head.spec(), state) == null;
  }

  /** Sums the missing fraction of each requested resource, plus 1 if no slot is free. */
  private static double missing(NodeState state, Resources request) {
    double missing = state.freeSlots() > 0 ? 0 : 1;
    for (Map.Entry<String, Double> amount : request.amounts().entrySet()) {
      double lacks = amount.getValue() - Math.max(0, state.available(amount.getKey()));
      missing += lacks > 0 ? lacks / amount.getValue() : 0;
    }
    return missing;
  }
}
