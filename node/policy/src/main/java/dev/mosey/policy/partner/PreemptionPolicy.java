package dev.mosey.policy.partner;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides which guests a full host preempts for pending work of better precedence, so that owners
 * get their nodes back promptly, as in MOSIX. Pending work forms a claim, and while claims are
 * active, only homes with at least the best claim's precedence receive capacity offers. A claim
 * that leaves an offer unused (its jobs may need another node) backs off exponentially, which
 * limits needless preemption and idle capacity. Immutable: each round returns the next state.
 *
 * @param claims the state of each claim that has an open offer or has backed off, by home
 */
public record PreemptionPolicy(Map<NodeName, Offer> claims) {
  /** The state without any claims. */
  public static final PreemptionPolicy CALM = new PreemptionPolicy(Map.of());

  private static final int DOUBLED_MOST = 6;

  /** Copies the map. */
  public PreemptionPolicy {
    claims = Map.copyOf(claims);
  }

  /**
   * The delays and limits for preemption.
   *
   * @param waitMillis how long work must be pending before it can preempt a guest
   * @param patienceMillis how long capacity is held for a claim that does not use it
   * @param restMillis the initial backoff of such a claim, which grows up to 64-fold
   * @param atOnce the maximum number of guests preempted per round
   */
  public record Rules(long waitMillis, long patienceMillis, long restMillis, int atOnce) {}

  /**
   * A home's pending work that may run on this host.
   *
   * @param precedence the home's precedence on this host; lower is better, and 0 is the host's own
   *     cluster
   * @param waiting the number of pending tasks
   * @param waitedMillis how long the task at the head of the queue has waited
   * @param placed the cumulative number of tasks that this host has accepted from the home
   */
  public record Claim(
      NodeName home, int precedence, long waiting, long waitedMillis, long placed) {}

  /**
   * A running guest.
   *
   * @param precedence the precedence of the guest's home on this host
   * @param packs true if the guest can be checkpointed now without losing work
   * @param leaves true if the guest is already leaving
   * @param imageBytes the size of the image that would be transferred
   */
  public record Running(
      ProcessId id, int precedence, boolean packs, boolean leaves, long imageBytes) {}

  /**
   * The offer and backoff state of a claim.
   *
   * @param sinceMillis when capacity was offered, or {@link Long#MAX_VALUE} if no offer is open
   * @param placed the home's accepted task count at the time of the offer
   * @param restsUntilMillis the claim is ignored until this time
   * @param rests the number of consecutive backoffs
   */
  public record Offer(long sinceMillis, long placed, long restsUntilMillis, int rests) {}

  /**
   * The result of one round.
   *
   * @param next the state for the next round
   * @param leave the guests to preempt, worst precedence first
   * @param invited the worst precedence that still receives capacity offers; {@link
   *     Integer#MAX_VALUE} admits all homes
   */
  public record Step(PreemptionPolicy next, List<ProcessId> leave, int invited) {}

  /**
   * Runs one preemption round.
   *
   * @param free the number of additional tasks that fit on this host
   */
  public Step round(
      Rules rules, int free, List<Claim> waiting, List<Running> guests, long nowMillis) {
    Map<NodeName, Offer> offers = new HashMap<>(claims);
    offers.keySet().retainAll(waiting.stream().map(Claim::home).toList());
    List<Claim> standing = new ArrayList<>();
    for (Claim claim : waiting) {
      Offer offer = settled(rules, claim, offers.get(claim.home()), nowMillis);
      if (offer == null) {
        offers.remove(claim.home());
      } else {
        offers.put(claim.home(), offer);
      }
      boolean rests = offer != null && offer.restsUntilMillis() > nowMillis;
      if (!rests && claim.waitedMillis() >= rules.waitMillis()) {
        standing.add(claim);
      }
    }
    int best = standing.stream().mapToInt(Claim::precedence).min().orElse(Integer.MAX_VALUE);
    List<ProcessId> leave = leave(rules, free, standing, guests, best);
    boolean offered = free > 0 || !leave.isEmpty() || guests.stream().anyMatch(Running::leaves);
    boolean matters = guests.stream().anyMatch(guest -> guest.precedence() > best);
    for (Claim claim : standing) {
      if (offered && claim.precedence() == best) {
        offers.compute(
            claim.home(),
            (home, offer) ->
                offer != null && offer.sinceMillis() != Long.MAX_VALUE
                    ? offer
                    : new Offer(nowMillis, claim.placed(), 0, offer == null ? 0 : offer.rests()));
      }
    }
    return new Step(
        new PreemptionPolicy(offers), leave, offered || matters ? best : Integer.MAX_VALUE);
  }

  /** Returns the claim's state at the given time, or null if there is nothing to track. */
  private static Offer settled(Rules rules, Claim claim, Offer offer, long nowMillis) {
    if (offer == null || offer.sinceMillis() == Long.MAX_VALUE) {
      return offer;
    }
    if (claim.placed() > offer.placed()) {
      return null; // The offer was used; remaining work forms a new claim.
    }
    if (nowMillis - offer.sinceMillis() < rules.patienceMillis()) {
      return offer;
    }
    long rest = rules.restMillis() << Math.min(offer.rests(), DOUBLED_MOST);
    return new Offer(Long.MAX_VALUE, 0, nowMillis + rest, offer.rests() + 1);
  }

  private static List<ProcessId> leave(
      Rules rules, int free, List<Claim> standing, List<Running> guests, int best) {
    if (free > 0 || standing.isEmpty() || guests.stream().anyMatch(Running::leaves)) {
      return List.of(); // Use free or soon-to-be-free capacity first.
    }
    long wanted =
        standing.stream()
            .filter(claim -> claim.precedence() == best)
            .mapToLong(Claim::waiting)
            .sum();
    return guests.stream()
        .filter(guest -> guest.precedence() > best && guest.packs())
        .sorted(
            Comparator.comparingInt((Running guest) -> -guest.precedence())
                .thenComparingLong(Running::imageBytes)
                .thenComparing(Running::id))
        .limit(Math.min(wanted, rules.atOnce()))
        .map(Running::id)
        .toList();
  }
}
