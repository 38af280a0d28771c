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
 * @param claimStates the state of each claim that has an open offer or has backed off, by home
 */
public record PreemptionPolicy(Map<NodeName, ClaimState> claimStates) {
  /** The state without any claims. */
  public static final PreemptionPolicy INITIAL = new PreemptionPolicy(Map.of());

  private static final int BACKOFF_DOUBLINGS_MAX = 6;

  /** Copies the map. */
  public PreemptionPolicy {
    claimStates = Map.copyOf(claimStates);
  }

  /**
   * The delays and limits for preemption.
   *
   * @param waitMillis how long work must be pending before it can preempt a guest
   * @param offerTimeoutMillis how long capacity is held for a claim that does not use it
   * @param backoffMillis the initial backoff of such a claim, which grows up to 64-fold
   * @param victimsPerRound the maximum number of guests preempted per round
   */
  public record Rules(
      long waitMillis, long offerTimeoutMillis, long backoffMillis, int victimsPerRound) {}

  /**
   * A home's pending work that may run on this host.
   *
   * @param precedence the home's precedence on this host; lower is better, and 0 is the host's own
   *     cluster
   * @param pendingTasks the number of pending tasks
   * @param waitedMillis how long the task at the head of the queue has waited
   * @param acceptedCount the cumulative number of tasks that this host has accepted from the home
   */
  public record Claim(
      NodeName home, int precedence, long pendingTasks, long waitedMillis, long acceptedCount) {}

  /**
   * A running guest.
   *
   * @param precedence the precedence of the guest's home on this host
   * @param canCheckpoint true if the guest can be checkpointed now without losing work
   * @param leaving true if the guest is already leaving
   * @param imageBytes the size of the image that would be transferred
   */
  public record RunningGuest(
      ProcessId id, int precedence, boolean canCheckpoint, boolean leaving, long imageBytes) {}

  /**
   * The offer and backoff state of a claim.
   *
   * @param offeredAtMillis when capacity was offered, or {@link Long#MAX_VALUE} if no offer is open
   * @param acceptedCount the home's accepted task count at the time of the offer
   * @param backoffUntilMillis the claim is ignored until this time
   * @param backoffCount the number of consecutive backoffs
   */
  public record ClaimState(
      long offeredAtMillis, long acceptedCount, long backoffUntilMillis, int backoffCount) {}

  /**
   * The result of one round.
   *
   * @param next the state for the next round
   * @param victims the guests to preempt, worst precedence first
   * @param precedenceMax the worst precedence that still receives capacity offers; {@link
   *     Integer#MAX_VALUE} admits all homes
   */
  public record Step(PreemptionPolicy next, List<ProcessId> victims, int precedenceMax) {}

  /**
   * Runs one preemption round.
   *
   * @param freeSlots the number of additional tasks that fit on this host
   */
  public Step decide(
      Rules rules, int freeSlots, List<Claim> claims, List<RunningGuest> guests, long nowMillis) {
    Map<NodeName, ClaimState> states = new HashMap<>(claimStates);
    states.keySet().retainAll(claims.stream().map(Claim::home).toList());
    List<Claim> activeClaims = new ArrayList<>();
    for (Claim claim : claims) {
      ClaimState state = advanceState(rules, claim, states.get(claim.home()), nowMillis);
      if (state == null) {
        states.remove(claim.home());
      } else {
        states.put(claim.home(), state);
      }
      boolean isBackingOff = state != null && state.backoffUntilMillis() > nowMillis;
      if (!isBackingOff && claim.waitedMillis() >= rules.waitMillis()) {
        activeClaims.add(claim);
      }
    }
    int bestPrecedence =
        activeClaims.stream().mapToInt(Claim::precedence).min().orElse(Integer.MAX_VALUE);
    List<ProcessId> victims = selectVictims(rules, freeSlots, activeClaims, guests, bestPrecedence);
    boolean hasCapacity =
        freeSlots > 0 || !victims.isEmpty() || guests.stream().anyMatch(RunningGuest::leaving);
    boolean hasOutrankedGuest =
        guests.stream().anyMatch(guest -> guest.precedence() > bestPrecedence);
    for (Claim claim : activeClaims) {
      if (hasCapacity && claim.precedence() == bestPrecedence) {
        states.compute(
            claim.home(),
            (home, state) ->
                state != null && state.offeredAtMillis() != Long.MAX_VALUE
                    ? state
                    : new ClaimState(
                        nowMillis,
                        claim.acceptedCount(),
                        0,
                        state == null ? 0 : state.backoffCount()));
      }
    }
    return new Step(
        new PreemptionPolicy(states),
        victims,
        hasCapacity || hasOutrankedGuest ? bestPrecedence : Integer.MAX_VALUE);
  }

  /** Returns the claim's state at the given time, or null if there is nothing to track. */
  private static ClaimState advanceState(
      Rules rules, Claim claim, ClaimState state, long nowMillis) {
    if (state == null || state.offeredAtMillis() == Long.MAX_VALUE) {
      return state;
    }
    if (claim.acceptedCount() > state.acceptedCount()) {
      return null; // The offer was used; remaining work forms a new claim.
    }
    if (nowMillis - state.offeredAtMillis() < rules.offerTimeoutMillis()) {
      return state;
    }
    long delayMillis =
        rules.backoffMillis() << Math.min(state.backoffCount(), BACKOFF_DOUBLINGS_MAX);
    return new ClaimState(Long.MAX_VALUE, 0, nowMillis + delayMillis, state.backoffCount() + 1);
  }

  private static List<ProcessId> selectVictims(
      Rules rules,
      int freeSlots,
      List<Claim> activeClaims,
      List<RunningGuest> guests,
      int bestPrecedence) {
    if (freeSlots > 0
        || activeClaims.isEmpty()
        || guests.stream().anyMatch(RunningGuest::leaving)) {
      return List.of(); // Use free or soon-to-be-free capacity first.
    }
    long requestedSlots =
        activeClaims.stream()
            .filter(claim -> claim.precedence() == bestPrecedence)
            .mapToLong(Claim::pendingTasks)
            .sum();
    return guests.stream()
        .filter(guest -> guest.precedence() > bestPrecedence && guest.canCheckpoint())
        .sorted(
            Comparator.comparingInt((RunningGuest guest) -> -guest.precedence())
                .thenComparingLong(RunningGuest::imageBytes)
                .thenComparing(RunningGuest::id))
        .limit(Math.min(requestedSlots, rules.victimsPerRound()))
        .map(RunningGuest::id)
        .toList();
  }
}
