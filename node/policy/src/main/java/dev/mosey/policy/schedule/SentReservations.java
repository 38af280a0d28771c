package dev.mosey.policy.schedule;

import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.ReservationRequests.Request;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.RoomWish;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Tracks the reservation requests that hosts hold for the local home. */
final class SentReservations {
  /** A smaller change of a multi-node job's expected start waits for the next renewal. */
  private static final long START_TOLERANCE_MILLIS = 1_000;

  private final long renewalMillis;
  private Map<NodeName, RoomWish> requests = Map.of();
  private @Nullable Request current;
  private long sinceEpochMillis;
  private long sentAtMillis;
  private long expectedStartMillis;
  private boolean isJointJobPlaced;

  SentReservations(long renewalMillis) {
    this.renewalMillis = renewalMillis;
  }

  /** Returns a load probe that does not withdraw the host's request. */
  Enquiry probeFor(NodeName host) {
    return new Enquiry(requests.get(host));
  }

  void onPlaced(QueueHead head) {
    isJointJobPlaced |= isFor(head) && head.spec().options().isMultiNode();
  }

  private boolean isFor(QueueHead head) {
    return current != null && current.head().id().equals(head.id());
  }

  /**
   * True if the requests must stay. Another home could otherwise take one host before the job's
   * orders arrive, and waste the wait for all the others.
   */
  boolean awaitsAcceptance(Predicate<NodeName> hasStartsInFlight) {
    return isJointJobPlaced && requests.keySet().stream().anyMatch(hasStartsInFlight);
  }

  /**
   * Returns the withdrawals to send, and the requests if they have changed or are due for renewal.
   */
  Map<NodeName, Enquiry> update(
      @Nullable Request request,
      List<OfferedCapacity> capacities,
      ClusterView cluster,
      ClockReading now) {
    Map<NodeName, RoomWish> updated = new HashMap<>();
    if (request != null) {
      QueueHead head = request.head();
      boolean isJoint = head.spec().options().isMultiNode();
      long startsInMillis = isJoint ? startsInMillis(request, capacities) : 0;
      if (current == null || !isFor(head) || isJointJobPlaced) {
        sinceEpochMillis = now.epochMillis();
      } else if (current.shares().equals(request.shares())
          && now.bootMillis() - sentAtMillis < renewalMillis
          && Math.abs(Math.max(0, expectedStartMillis - now.bootMillis()) - startsInMillis)
              < START_TOLERANCE_MILLIS) {
        return Map.of();
      }
      sentAtMillis = now.bootMillis();
      expectedStartMillis = now.bootMillis() + startsInMillis;
      String user = head.spec().user();
      RoomWish.Joint joint =
          isJoint
              ? new RoomWish.Joint(cluster.usage().usageOf(user), sinceEpochMillis, startsInMillis)
              : null;
      long waitedMillis = Math.max(0, now.epochMillis() - head.sinceMillis());
      request
          .shares()
          .forEach((host, share) ->
              updated.put(
                  host,
                  new RoomWish(head.id(), share, head.priority(), waitedMillis, user, joint)));
    }
    Map<NodeName, Enquiry> enquiries = new HashMap<>();
    requests.keySet().forEach(host -> enquiries.put(host, new Enquiry()));
    updated.forEach((host, wish) -> enquiries.put(host, new Enquiry(wish)));
    requests = updated;
    current = request;
    isJointJobPlaced = false;
    return enquiries;
  }

  private static long startsInMillis(Request request, List<OfferedCapacity> capacities) {
    return capacities.stream()
        .filter(capacity -> request.shares().containsKey(capacity.state().name()))
        .mapToLong(capacity -> capacity.readyInMillis(request.head().id()).orElse(0))
        .max()
        .orElse(0);
  }
}
