package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.balance.FreezePolicy;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.balance.MemoryThresholds;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Freezes guests when this node is overloaded or short of memory. */
final class OverloadFreezer {
  private static final Logger LOG = LoggerFactory.getLogger(OverloadFreezer.class);

  private final NodeName self;
  private final FreezeRules rules;
  private FreezePolicy policy = FreezePolicy.INITIAL;
  private int admissionLimit = Integer.MAX_VALUE;

  OverloadFreezer(NodeName self, FreezeRules rules) {
    this.self = self;
    this.rules = rules;
  }

  /** Returns how many more tasks the node may accept, or {@link Integer#MAX_VALUE} for no limit. */
  int admissionLimit() {
    return admissionLimit;
  }

  /**
   * Runs one round and returns true if the admission limit has changed. Called after the balancer,
   * so that migration is tried before freezing.
   */
  boolean runRound(
      ClusterView cluster,
      List<GuestView> guests,
      Tunes tunes,
      long nowMillis,
      Consumer<ProcessHost.Command> host) {
    if (!rules.freezesOnLoad() && !rules.freezesOnMemory()) {
      return false;
    }
    NodeState localState = cluster.migrationStates(nowMillis).get(self);
    if (localState == null) {
      return false;
    }
    MemoryThresholds thresholds = MemoryThresholds.of(tunes);
    FreezePolicy.State state =
        new FreezePolicy.State(
            localState.load(),
            Loads.load(1, localState.cores(), localState.speed()),
            thresholds.isShort(localState),
            thresholds.hasRecovered(localState));
    FreezePolicy.Step step = policy.decide(rules, state, runningGuests(guests), nowMillis);
    policy = step.next();
    if (step.victim() != null) {
      LOG.info(
          "event=freezing id={} by={} load={} memory_free_mb={} memory_pressure={}",
          step.victim(),
          step.cause().word(),
          localState.load(),
          localState.memoryFreeMb(),
          localState.memoryPressure());
      host.accept(new ProcessHost.Freeze(step.victim(), step.cause()));
    }
    int previousLimit = admissionLimit;
    admissionLimit = policy.admissionLimit(rules, state);
    return admissionLimit != previousLimit;
  }

  private static List<FreezePolicy.RunningGuest> runningGuests(List<GuestView> guests) {
    return guests.stream()
        .filter(guest -> guest.phase() == GuestActivity.RUNNING)
        .map(guest ->
            new FreezePolicy.RunningGuest(
                guest.id(),
                guest.spec().priority(),
                guest.spec().move().saves() && !guest.spec().lock(),
                guest.rssBytes(),
                guest.imageBytes()))
        .toList();
  }
}
