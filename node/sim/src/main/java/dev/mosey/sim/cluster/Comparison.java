package dev.mosey.sim.cluster;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * A paired comparison of policies on identical scenarios.
 *
 * @param workload the workload name
 * @param outcomes the results of each policy, in seed order
 */
public record Comparison(String workload, Map<String, List<SimulationResult>> outcomes) {
  /** The policies that never migrate. A balancing policy must not do worse than these. */
  public static final List<String> BASELINES = List.of("static", "random", "round-robin");

  /** Runs one workload under these policies with the seeds 1 to {@code seeds}. */
  public static Comparison of(
      String workload,
      List<String> policies,
      int nodes,
      int tasks,
      int seeds,
      Map<String, String> tunes) {
    Map<String, List<SimulationResult>> outcomes = new LinkedHashMap<>();
    for (String policy : policies) {
      outcomes.put(
          policy,
          LongStream.rangeClosed(1, seeds)
              .parallel()
              .mapToObj(seed ->
                  Simulation.run(Workloads.of(workload, nodes, tasks, seed), policy, tunes, seed)
                      .statistics())
              .toList());
    }
    return new Comparison(workload, outcomes);
  }

  /** Returns the mean slowdown of a policy over all seeds. */
  public Estimate slowdown(String policy) {
    return Estimate.of(outcomes.get(policy).stream().map(SimulationResult::meanSlowdown).toList());
  }

  /** Returns the paired difference by which one policy's mean slowdown exceeds another's. */
  public Estimate excessSlowdown(String policy, String reference) {
    List<Double> differences = new ArrayList<>();
    List<SimulationResult> policyResults = outcomes.get(policy);
    List<SimulationResult> referenceResults = outcomes.get(reference);
    for (int i = 0; i < policyResults.size(); i++) {
      differences.add(policyResults.get(i).meanSlowdown() - referenceResults.get(i).meanSlowdown());
    }
    return Estimate.of(differences);
  }

  /** True if the mean slowdowns differ significantly. Always false for a single seed. */
  public boolean differsSignificantly(String policy, String reference) {
    Estimate excess = excessSlowdown(policy, reference);
    return outcomes.get(policy).size() > 1 && Math.abs(excess.mean()) > excess.halfWidth();
  }

  /** True if the policy is significantly worse than the best baseline in this comparison. */
  public boolean isWorseThanBaselines(String policy) {
    String best = bestBaseline();
    return best != null
        && differsSignificantly(policy, best)
        && excessSlowdown(policy, best).mean() > 0;
  }

  /** Returns the baseline with the lowest mean slowdown, or null if no baseline ran. */
  public String bestBaseline() {
    String best = null;
    for (String baseline : BASELINES) {
      if (outcomes.containsKey(baseline)
          && (best == null || slowdown(baseline).mean() < slowdown(best).mean())) {
        best = baseline;
      }
    }
    return best;
  }
}
