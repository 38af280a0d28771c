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
 * Where a home wishes room to be kept for the first of its jobs that fits nowhere. Without that,
 * smaller ones behind it would take every slot as soon as it is free. What any free slot is enough
 * for needs no room kept: the next one is its own. Not for several threads.
 */
public final class ReservationRequests {
  private JobId job;
  private NodeName host;

  /** Where the room of an idle host was not enough for it, whatever the host's report says. */
  private final Set<NodeName> inVain = new HashSet<>();

  /**
   * The host that is to keep room from now on, and for whom.
   *
   * @param head the job
   * @param host where
   */
  public record Wish(QueueHead head, NodeName host) {}

  /** Whether any free slot will do for it. */
  public static boolean isUsual(Resources request) {
    return request.cores() <= 1
        && request.withoutLabels().amounts().keySet().stream().allMatch(Resources.CORES::equals);
  }

  /**
   * What to wish now. It stays with the same host as long as that can do it and keeps no room for
   * another; else it goes where least is missing.
   *
   * @param home where the queue is
   * @param blocked what fits nowhere now, in order
   * @param rooms every host on which jobs of this home may run, full ones too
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

  /** The host that will be asked to keep room for a job for which none does yet. */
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

  /** How much of what it asks for is not there: 1 for each resource of which nothing is. */
  private static double missing(NodeState state, Resources request) {
    double missing = state.freeSlots() > 0 ? 0 : 1;
    for (Map.Entry<String, Double> amount : request.amounts().entrySet()) {
      double lacks = amount.getValue() - Math.max(0, state.available(amount.getKey()));
      missing += lacks > 0 ? lacks / amount.getValue() : 0;
    }
    return missing;
  }
}
