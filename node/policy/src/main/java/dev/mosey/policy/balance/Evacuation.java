package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Plans migrations to the best other nodes regardless of the load differential, gain, locks and
 * residency. Used for drain, expel and manual migration to the best node.
 */
public final class Evacuation {
  private Evacuation() {}

  /**
   * Selects a target for each candidate in turn, accounting for the earlier selections.
   *
   * @param policy the policy that prices the targets
   * @param peers the other nodes, open or closed, including their in-flight arrivals
   * @param reportAgeMaxMillis nodes with an older load report are ignored
   * @param reason the reason for the move ledger
   */
  public static BalanceDecision plan(
      BalancePolicy policy,
      List<NodeState> peers,
      List<Candidate> candidates,
      MoveCosts costs,
      long reportAgeMaxMillis,
      String reason) {
    List<NodeState> targets =
        new ArrayList<>(
            peers.stream()
                .filter(peer -> peer.open() && peer.ageMillis() <= reportAgeMaxMillis)
                .toList());
    PricingContext pricing = PricingContext.of(peers);
    List<Departure> departures = new ArrayList<>();
    Map<ProcessId, Stay> stays = new HashMap<>();
    // Place the largest tasks first, because they fit on the fewest nodes.
    List<Candidate> largestFirst =
        candidates.stream()
            .sorted(
                Comparator.<Candidate>comparingDouble(task -> -task.request().memoryMb())
                    .thenComparingDouble(task -> -task.request().cores())
                    .thenComparing(Candidate::id))
            .toList();
    for (Candidate candidate : largestFirst) {
      StayReason stayReason = findStayReason(candidate, targets);
      NodeState target =
          stayReason == null ? bestTarget(policy, pricing, targets, candidate) : null;
      if (target == null) {
        stays.put(
            candidate.id(),
            stayReason == null ? candidate.explainNoTarget(targets) : Stay.because(stayReason));
        continue;
      }
      departures.add(
          new Departure(
              candidate.id(),
              target.name(),
              candidate.request(),
              reason,
              0,
              costs.estimateSeconds(candidate.towards(target), target.name()),
              Map.of(
                  "load_there", target.load(),
                  "load_there_after", candidate.loadOn(target),
                  "age_there_seconds", target.ageMillis() / 1_000.0,
                  "image_mb", candidate.imageMb(),
                  "dirty_mb", candidate.dirtyMb())));
      targets.set(targets.indexOf(target), candidate.addedTo(target));
    }
    return new BalanceDecision(departures, stays);
  }

  private static StayReason findStayReason(Candidate candidate, List<NodeState> targets) {
    if (!candidate.moveMode().moves()) {
      return StayReason.CANNOT_MOVE;
    }
    if (!candidate.settled()) {
      return StayReason.NOT_SETTLED;
    }
    return targets.isEmpty() ? StayReason.NO_FRESH_PEER : null;
  }

  private static NodeState bestTarget(
      BalancePolicy policy, PricingContext pricing, List<NodeState> targets, Candidate candidate) {
    return targets.stream()
        .filter(candidate::fits)
        .min(
            Comparator.<NodeState>comparingDouble(target ->
                    policy.price(
                            target,
                            candidate.request().with(Resources.CORES, candidate.demand()),
                            pricing)
                        / (candidate.isOneWay().test(target) ? Candidate.NEARLY_AS_GOOD : 1))
                .thenComparingDouble(target -> candidate.loadOn(target))
                .thenComparing(NodeState::name))
        .orElse(null);
  }
}
