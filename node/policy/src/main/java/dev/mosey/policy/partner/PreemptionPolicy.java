package dev.mosey.policy.partner;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Who leaves a full host because somebody better waits, and whom it invites meanwhile: MOSIX's
 * owners get their nodes back at once. Work that waits claims room; as long as a claim stands, only
 * homes as good as the best are invited. A claim that is offered room and does not take it (its
 * jobs may be for another node) rests, longer each time, so that nobody leaves or waits in vain for
 * long. Immutable: each round gives the next.
 *
 * @param claims by home, those that were offered room or rest
 */
public record PreemptionPolicy(Map<NodeName, Offer> claims) {
  /** At the start. */
  public static final PreemptionPolicy CALM = new PreemptionPolicy(Map.of());

  private static final int DOUBLED_MOST = 6;

  /** Copies. */
  public PreemptionPolicy {
    claims = Map.copyOf(claims);
  }

  /**
   * Bounds.
   *
   * @param waitMillis how long work must have waited before somebody leaves for it
   * @param patienceMillis how long room is kept for a claim that does not take it
   * @param restMillis how long such a claim rests the first time; 64 times that at most
   * @param atOnce how many guests leave in one round at most
   */
  public record Rules(long waitMillis, long patienceMillis, long restMillis, int atOnce) {}

  /**
   * Work that waits at a home, and may run here.
   *
   * @param home where it waits
   * @param precedence here, 0 = this node's own cluster, lower = better
   * @param waiting how many tasks
   * @param waitedMillis for how long the best of them has
   * @param placed how many tasks of that home this host has ever accepted
   */
  public record Claim(
      NodeName home, int precedence, long waiting, long waitedMillis, long placed) {}

  /**
   * A guest that runs.
   *
   * @param id the process
   * @param precedence of its home here
   * @param packs whether it can leave now without losing anything
   * @param leaves whether it is on its way out already
   * @param imageBytes what would have to be carried
   */
  public record Running(
      ProcessId id, int precedence, boolean packs, boolean leaves, long imageBytes) {}

  /**
   * What has become of a claim.
   *
   * @param sinceMillis when room was offered; {@link Long#MAX_VALUE} = it is not now
   * @param placed how many tasks of it were here then
   * @param restsUntilMillis until then it does not count
   * @param rests how often it has rested in a row
   */
  public record Offer(long sinceMillis, long placed, long restsUntilMillis, int rests) {}

  /**
   * What to do now.
   *
   * @param next for the next round
   * @param leave who is to leave now, worst first
   * @param invited homes of a worse precedence than this are not invited now; {@link
   *     Integer#MAX_VALUE} = all are
   */
  public record Step(PreemptionPolicy next, List<ProcessId> leave, int invited) {}

  /**
   * One round.
   *
   * @param free how many more processes have room here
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

  /** What has become of a claim by now; null when nothing is known of it. */
  private static Offer settled(Rules rules, Claim claim, Offer offer, long nowMillis) {
    if (offer == null || offer.sinceMillis() == Long.MAX_VALUE) {
      return offer;
    }
    if (claim.placed() > offer.placed()) {
      return null; // it has taken what it was offered: what waits still is a claim anew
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
      return List.of(); // what is free, or will be, comes first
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
