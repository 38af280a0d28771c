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
 * The invitations that a home holds, less what it has placed since. An invitation counts what its
 * host had accepted of this home when it was written ({@code placed}), so that starts under way are
 * neither counted twice nor forgotten. Not for several threads.
 */
public final class HeldOffers {
  private final long ageMaxMillis;
  private final long flightMaxMillis;
  private final Map<NodeName, Standing> standing = new HashMap<>();

  private static final class Standing {
    /** Null when it fell silent before one was heard. */
    Invitation invitation;

    boolean silent;
    long atMillis;
    final ArrayDeque<Flight> flights = new ArrayDeque<>();
  }

  /** One under way; {@code job} is null, and it is not soon over, where nothing is kept. */
  private record Flight(Resources request, JobId job, boolean soonOver, long sinceMillis) {}

  /**
   * What may be placed on a host now.
   *
   * @param host in its session
   * @param slots processes more
   * @param free resources
   * @param ahead processes beyond that, which wait there for others to end
   * @param kept what is kept there beside that for one job, or null
   */
  public record Credit(HostId host, int slots, Resources free, int ahead, KeptRoom kept) {
    /** Of a host that keeps nothing. */
    public Credit(HostId host, int slots, Resources free, int ahead) {
      this(host, slots, free, ahead, null);
    }
  }

  /**
   * None yet.
   *
   * @param ageMaxMillis an invitation older than this stands no longer
   * @param flightMaxMillis what has been placed and is not accepted within this counts no more: the
   *     home may have declined it
   */
  public HeldOffers(long ageMaxMillis, long flightMaxMillis) {
    this.ageMaxMillis = ageMaxMillis;
    this.flightMaxMillis = flightMaxMillis;
  }

  /**
   * Takes an invitation, unless it is overtaken by one that it has.
   *
   * @return whether it stands now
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

  /** So many tasks of a job have been placed on a host. */
  public void used(NodeName host, JobId job, JobSpec spec, int tasks, long nowMillis) {
    Standing known = standing.get(host);
    KeptRoom kept = known == null ? null : kept(known, nowMillis);
    boolean soonOver = OfferedCapacity.mayTake(kept, job, spec);
    used(host, new Flight(spec.resources(), job, soonOver, nowMillis), tasks);
  }

  /** The same of whom only the request matters. */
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

  /** What is kept, as far as it is known: the time until it is taken goes on. */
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

  /** How many placed there it has not accepted yet. */
  public int flights(NodeName host) {
    Standing known = standing.get(host);
    return known == null ? 0 : known.flights.size();
  }

  /** Forgets hosts that are not wanted, for instance because they do not answer. */
  public void retain(Predicate<NodeName> wanted) {
    standing.keySet().removeIf(name -> !wanted.test(name));
  }

  /** Nothing that was offered stands any more; who fell silent stays so until it invites. */
  public void forget() {
    standing.values().removeIf(known -> !known.silent);
  }

  /** What this host has invited to stands no longer, until it invites again. */
  public void fellSilent(NodeName host) {
    standing.computeIfAbsent(host, name -> new Standing()).silent = true;
  }

  /** Whether it has not invited since it fell silent: it gets nothing, however urgent. */
  public boolean isSilent(NodeName host) {
    Standing known = standing.get(host);
    return known != null && known.silent;
  }

  /** What may be placed now, by host; hosts whose invitation is too old are not in it. */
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
