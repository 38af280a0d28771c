package dev.mosey.policy.place;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.KeptRoom;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Tracks the capacity offers that a home holds, minus the tasks placed since. Each offer states how
 * many of this home's tasks the host had accepted ({@code placed}), so that in-flight placements
 * are counted exactly once. Not thread-safe.
 */
public final class HeldOffers {
  private final long ageMaxMillis;
  private final long inFlightTimeoutMillis;
  private final Map<NodeName, HostEntry> entriesByHost = new HashMap<>();

  private static final class HostEntry {
    /** Null if the host became unresponsive before its first offer arrived. */
    Invitation invitation;

    boolean unresponsive;
    long receivedAtMillis;
    final ArrayDeque<InFlightPlacement> inFlight = new ArrayDeque<>();

    int inFlightCount() {
      return inFlight.stream().mapToInt(InFlightPlacement::taskCount).sum();
    }

    void removeOldest(long taskCount) {
      long remaining = taskCount;
      while (remaining > 0 && !inFlight.isEmpty()) {
        InFlightPlacement oldest = inFlight.removeFirst();
        remaining -= oldest.taskCount();
        if (remaining < 0) {
          inFlight.addFirst(oldest.withTaskCount((int) -remaining));
        }
      }
    }
  }

  /**
   * A placement that the host has not accepted yet. The job and the backfill flag matter only on a
   * host with a reservation; {@code job} may be null.
   */
  private record InFlightPlacement(
      Resources request, int taskCount, JobId job, boolean canBackfill, long placedAtMillis) {
    InFlightPlacement withTaskCount(int count) {
      return new InFlightPlacement(request, count, job, canBackfill, placedAtMillis);
    }
  }

  /**
   * The remaining capacity that the home may use on a host.
   *
   * @param host the host and its session
   * @param slots the free slots
   * @param free the free resources
   * @param prefetchSlots the number of additional tasks that may be prefetched to wait on the host
   *     for a slot
   * @param reservation the host's reservation, or null
   */
  public record Credit(
      HostId host, int slots, Resources free, int prefetchSlots, KeptRoom reservation) {
    /** Creates the credit of a host without a reservation. */
    public Credit(HostId host, int slots, Resources free, int prefetchSlots) {
      this(host, slots, free, prefetchSlots, null);
    }
  }

  /**
   * Creates an instance without offers.
   *
   * @param ageMaxMillis the age at which an offer expires
   * @param inFlightTimeoutMillis the time after which an unaccepted placement stops counting,
   *     because the home may have declined it
   */
  public HeldOffers(long ageMaxMillis, long inFlightTimeoutMillis) {
    this.ageMaxMillis = ageMaxMillis;
    this.inFlightTimeoutMillis = inFlightTimeoutMillis;
  }

  /**
   * Stores an offer unless a newer one from that host is already stored.
   *
   * @return true if the offer was stored
   */
  public boolean accept(Invitation invitation, long nowMillis) {
    HostId host = invitation.host();
    HostEntry entry = entriesByHost.computeIfAbsent(host.node(), name -> new HostEntry());
    Invitation previous = entry.invitation;
    if (previous == null || host.session() > previous.host().session()) {
      entry.inFlight.clear();
    } else if (host.session() < previous.host().session() || invitation.seq() <= previous.seq()) {
      return false;
    } else {
      entry.removeOldest(invitation.placed() - previous.placed());
    }
    entry.invitation = invitation;
    entry.unresponsive = false;
    entry.receivedAtMillis = nowMillis;
    return true;
  }

  /** Records that tasks of a job were placed on a host. */
  public void recordPlacement(
      NodeName host, JobId job, JobSpec spec, int taskCount, long nowMillis) {
    HostEntry entry = entriesByHost.get(host);
    KeptRoom reservation = entry == null ? null : currentReservation(entry, nowMillis);
    boolean canBackfill = OfferedCapacity.canUseReservation(reservation, job, spec);
    recordPlacement(
        host, new InFlightPlacement(spec.resources(), taskCount, job, canBackfill, nowMillis));
  }

  /** Records placements by resource request alone, without regard to reservations. */
  void recordPlacement(NodeName host, Resources request, int taskCount, long nowMillis) {
    recordPlacement(
        host,
        new InFlightPlacement(
            request, taskCount, /* job= */ null, /* canBackfill= */ false, nowMillis));
  }

  private void recordPlacement(NodeName host, InFlightPlacement placement) {
    HostEntry entry = entriesByHost.get(host);
    if (entry != null) {
      entry.inFlight.addLast(placement);
    }
  }

  /** Returns the host's reservation with its times advanced to now, or null. */
  private static KeptRoom currentReservation(HostEntry entry, long nowMillis) {
    KeptRoom reservation = entry.invitation == null ? null : entry.invitation.kept();
    if (reservation == null || reservation.startsInMillis() == KeptRoom.UNKNOWN) {
      return reservation;
    }
    long elapsedMillis = nowMillis - entry.receivedAtMillis;
    return new KeptRoom(
        reservation.job(),
        reservation.waitedMillis() + elapsedMillis,
        reservation.free(),
        reservation.slots(),
        Math.max(0, reservation.startsInMillis() - elapsedMillis),
        reservation.slackMillis());
  }

  /** Returns the number of placements that the host has not accepted yet. */
  public int inFlightCount(NodeName host) {
    HostEntry entry = entriesByHost.get(host);
    return entry == null ? 0 : entry.inFlightCount();
  }

  /** Removes the hosts that do not match the predicate, such as unreachable ones. */
  public void retain(Predicate<NodeName> filter) {
    entriesByHost.keySet().removeIf(name -> !filter.test(name));
  }

  /** Discards all offers. Unresponsive hosts stay marked until their next offer. */
  public void clearOffers() {
    entriesByHost.values().removeIf(entry -> !entry.unresponsive);
  }

  /** Marks the host as unresponsive, which invalidates its offer until it sends a new one. */
  public void markUnresponsive(NodeName host) {
    entriesByHost.computeIfAbsent(host, name -> new HostEntry()).unresponsive = true;
  }

  /**
   * True if the host has sent no offer since it became unresponsive. Such a host gets no tasks,
   * however urgent.
   */
  public boolean isUnresponsive(NodeName host) {
    HostEntry entry = entriesByHost.get(host);
    return entry != null && entry.unresponsive;
  }

  /** Returns the remaining credit by host, omitting hosts whose offer has expired. */
  public Map<NodeName, Credit> credits(long nowMillis) {
    Map<NodeName, Credit> credits = new HashMap<>();
    entriesByHost
        .values()
        .removeIf(
            entry -> !entry.unresponsive && nowMillis - entry.receivedAtMillis > ageMaxMillis);
    entriesByHost.forEach((name, entry) -> {
      if (entry.unresponsive) {
        return;
      }
      entry.inFlight.removeIf(
          placement -> nowMillis - placement.placedAtMillis() > inFlightTimeoutMillis);
      credits.put(name, credit(entry, nowMillis));
    });
    return credits;
  }

  private static Credit credit(HostEntry entry, long nowMillis) {
    Resources free = entry.invitation.free();
    int remainingSlots = entry.invitation.slots();
    KeptRoom reservation = currentReservation(entry, nowMillis);
    Resources totalFree = reservation == null ? free : reservation.free();
    boolean isReservedJobPlaced = false;
    for (InFlightPlacement placement : entry.inFlight) {
      Resources request = placement.request().times(placement.taskCount());
      totalFree = totalFree.minus(request);
      if (reservation != null && reservation.job().equals(placement.job())) {
        isReservedJobPlaced = true;
      } else if (!placement.canBackfill()) {
        free = free.minus(request);
        remainingSlots -= placement.taskCount();
      }
    }
    HostId host = entry.invitation.host();
    if (reservation == null) {
      int prefetchSlots = Math.max(0, entry.invitation.ahead() + Math.min(0, remainingSlots));
      return new Credit(host, Math.max(0, remainingSlots), free, prefetchSlots);
    }
    int totalSlots = Math.max(0, reservation.slots() - entry.inFlightCount());
    KeptRoom remainingReservation = reservation.withFree(totalFree, totalSlots);
    return isReservedJobPlaced
        ? new Credit(host, totalSlots, totalFree, 0)
        : new Credit(
            host,
            Math.clamp(remainingSlots, 0, totalSlots),
            free.least(totalFree),
            0,
            remainingReservation);
  }
}
