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
  private final long flightMaxMillis;
  private final Map<NodeName, Standing> standing = new HashMap<>();

  private static final class Standing {
    /** Null if the host became unresponsive before its first offer arrived. */
    Invitation invitation;

    boolean silent;
    long atMillis;
    final ArrayDeque<Flight> flights = new ArrayDeque<>();
  }

  /**
   * A placement that the host has not accepted yet. The job and the backfill flag matter only on a
   * host with a reservation; {@code job} may be null.
   */
  private record Flight(Resources request, JobId job, boolean soonOver, long sinceMillis) {}

  /**
   * The remaining capacity that the home may use on a host.
   *
   * @param host the host and its session
   * @param slots the free slots
   * @param free the free resources
   * @param ahead the number of additional tasks that may be prefetched to wait on the host for a
   *     slot
   * @param kept the host's reservation, or null
   */
  public record Credit(HostId host, int slots, Resources free, int ahead, KeptRoom kept) {
    /** Creates the credit of a host without a reservation. */
    public Credit(HostId host, int slots, Resources free, int ahead) {
      this(host, slots, free, ahead, null);
    }
  }

  /**
   * Creates an instance without offers.
   *
   * @param ageMaxMillis the age at which an offer expires
   * @param flightMaxMillis the time after which an unaccepted placement stops counting, because the
   *     home may have declined it
   */
  public HeldOffers(long ageMaxMillis, long flightMaxMillis) {
    this.ageMaxMillis = ageMaxMillis;
    this.flightMaxMillis = flightMaxMillis;
  }

  /**
   * Stores an offer unless a newer one from that host is already stored.
   *
   * @return true if the offer was stored
   */
  public boolean accept(Invitation invitation, long nowMillis) {
    HostId host = invitation.host();
    Standing known = standing.computeIfAbsent(host.node(), name -> new Standing());
    Invitation last = known.invitation;
    if (last == null || host.session() > last.host().session()) {
      known.flights.clear();
    } else if (host.session() < last.host().session() || invitation.seq() <= last.seq()) {
      return false;
    } else {
      long accepted = invitation.placed() - last.placed();
      while (accepted-- > 0 && !known.flights.isEmpty()) {
        known.flights.removeFirst();
      }
    }
    known.invitation = invitation;
    known.silent = false;
    known.atMillis = nowMillis;
    return true;
  }

  /** Records that tasks of a job were placed on a host. */
  public void used(NodeName host, JobId job, JobSpec spec, int tasks, long nowMillis) {
    Standing known = standing.get(host);
    KeptRoom kept = known == null ? null : kept(known, nowMillis);
    boolean soonOver = OfferedCapacity.mayTake(kept, job, spec);
    used(host, new Flight(spec.resources(), job, soonOver, nowMillis), tasks);
  }

  /** Records placements by resource request alone, without regard to reservations. */
  void used(NodeName host, Resources request, int tasks, long nowMillis) {
    used(host, new Flight(request, null, false, nowMillis), tasks);
  }

  private void used(NodeName host, Flight flight, int tasks) {
    Standing known = standing.get(host);
    if (known != null) {
      for (int i = 0; i < tasks; i++) {
        known.flights.addLast(flight);
      }
    }
  }

  /** Returns the host's reservation with its times advanced to now, or null. */
  private static KeptRoom kept(Standing known, long nowMillis) {
    KeptRoom kept = known.invitation == null ? null : known.invitation.kept();
    if (kept == null || kept.startsInMillis() == KeptRoom.UNKNOWN) {
      return kept;
    }
    long passed = nowMillis - known.atMillis;
    return new KeptRoom(
        kept.job(),
        kept.waitedMillis() + passed,
        kept.free(),
        kept.slots(),
        Math.max(0, kept.startsInMillis() - passed));
  }

  /** Returns the number of placements that the host has not accepted yet. */
  public int flights(NodeName host) {
    Standing known = standing.get(host);
    return known == null ? 0 : known.flights.size();
  }

  /** Removes the hosts that do not match the predicate, such as unreachable ones. */
  public void retain(Predicate<NodeName> wanted) {
    standing.keySet().removeIf(name -> !wanted.test(name));
  }

  /** Discards all offers. Unresponsive hosts stay marked until their next offer. */
  public void forget() {
    standing.values().removeIf(known -> !known.silent);
  }

  /** Marks the host as unresponsive, which invalidates its offer until it sends a new one. */
  public void fellSilent(NodeName host) {
    standing.computeIfAbsent(host, name -> new Standing()).silent = true;
  }

  /**
   * True if the host has sent no offer since it became unresponsive. Such a host gets no tasks,
   * however urgent.
   */
  public boolean isSilent(NodeName host) {
    Standing known = standing.get(host);
    return known != null && known.silent;
  }

  /** Returns the remaining credit by host, omitting hosts whose offer has expired. */
  public Map<NodeName, Credit> now(long nowMillis) {
    Map<NodeName, Credit> credits = new HashMap<>();
    standing.values().removeIf(known -> !known.silent && nowMillis - known.atMillis > ageMaxMillis);
    standing.forEach(
        (name, known) -> {
          if (known.silent) {
            return;
          }
          known.flights.removeIf(flight -> nowMillis - flight.sinceMillis() > flightMaxMillis);
          credits.put(name, credit(known, nowMillis));
        });
    return credits;
  }

  private static Credit credit(Standing known, long nowMillis) {
    Resources free = known.invitation.free();
    int left = known.invitation.slots();
    KeptRoom kept = kept(known, nowMillis);
    Resources all = kept == null ? free : kept.free();
    boolean taken = false;
    for (Flight flight : known.flights) {
      all = all.minus(flight.request());
      if (kept != null && kept.job().equals(flight.job())) {
        taken = true;
      } else if (!flight.soonOver()) {
        free = free.minus(flight.request());
        left--;
      }
    }
    HostId host = known.invitation.host();
    if (kept == null) {
      int ahead = Math.max(0, known.invitation.ahead() + Math.min(0, left));
      return new Credit(host, Math.max(0, left), free, ahead);
    }
    int allSlots = Math.max(0, kept.slots() - known.flights.size());
    KeptRoom rest =
        new KeptRoom(kept.job(), kept.waitedMillis(), all, allSlots, kept.startsInMillis());
    return taken
        ? new Credit(host, allSlots, all, 0)
        : new Credit(host, Math.clamp(left, 0, allSlots), free.least(all), 0, rest);
  }
}
