package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.PricingContext;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/** Predicts and explains where new tasks would be placed. */
public final class BestNodes {
  private BestNodes() {}

  /**
   * The node selected for one task.
   *
   * @param loadAfter the node's load including the task
   * @param why a one-line explanation
   */
  public record Choice(NodeName node, double loadAfter, String why) {}

  /**
   * Selects nodes for {@code count} tasks in turn, accounting for the earlier selections. Returns
   * fewer choices if capacity runs out. Ties go to the first node in the list.
   */
  public static List<Choice> choose(
      BalancePolicy policy, List<NodeState> nodes, Resources request, int count) {
    List<NodeState> states = new ArrayList<>(nodes);
    PricingContext pricing = PricingContext.of(nodes);
    List<Choice> choices = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      NodeState best =
          states.stream()
              .filter(node -> node.open() && node.fits(request))
              .min(
                  Comparator.<NodeState>comparingDouble(
                          node -> policy.price(node, request, pricing))
                      .thenComparingDouble(node -> node.loadAfter(request)))
              .orElse(null);
      if (best == null) {
        return choices;
      }
      choices.add(
          new Choice(
              best.name(),
              best.loadAfter(request),
              String.format(
                  Locale.ROOT,
                  "load %.2f, %.2f with the task; speed %.2f; %d of %d slots free; %d MiB free;"
                      + " reported %.1f s ago",
                  best.load(),
                  best.loadAfter(request),
                  best.speed(),
                  best.freeSlots(),
                  best.slots(),
                  best.memoryFreeMb(),
                  best.ageMillis() / 1_000.0)));
      states.set(states.indexOf(best), best.withArrival(request));
    }
    return choices;
  }
}
