package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.policy.balance.FreezePolicy;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.balance.MemoryThresholds;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.load.Loads;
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
  private FreezePolicy freezer = FreezePolicy.CALM;
  private int room = Integer.MAX_VALUE;

  OverloadFreezer(NodeName self, FreezeRules rules) {
    this.self = self;
    this.rules = rules;
  }

  /** Returns how many more tasks the node may accept, or {@link Integer#MAX_VALUE} for no limit. */
  int room() {
    return room;
  }

  /**
   * Runs one round and returns true if the admission limit has changed. Called after the balancer,
   * so that migration is tried before freezing.
   */
  boolean round(
      ClusterView picture,
      List<GuestView> guests,
      Tunes tunes,
      long nowMillis,
      Consumer<ProcessHost.Command> host) {
    if (!rules.byLoad() && !rules.byMemory()) {
      return false;
    }
    NodeState own = picture.believed(nowMillis).get(self);
    if (own == null) {
      return false;
    }
    MemoryThresholds memory = MemoryThresholds.of(tunes);
    FreezePolicy.State state =
        new FreezePolicy.State(
            own.load(),
            Loads.load(1, own.cores(), own.speed()),
            memory.isShort(own),
            memory.isPlenty(own));
    FreezePolicy.Step step = freezer.round(rules, state, running(guests), nowMillis);
    freezer = step.next();
    if (step.freeze() != null) {
      LOG.info(
          "event=freezing id={} by={} load={} memory_free_mb={} memory_pressure={}",
          step.freeze(),
          step.by().word(),
          own.load(),
          own.memoryFreeMb(),
          own.memoryPressure());
      host.accept(new ProcessHost.Freeze(step.freeze(), step.by()));
    }
    int before = room;
    room = freezer.room(rules, state);
    return room != before;
  }

  private static List<FreezePolicy.Running> running(List<GuestView> guests) {
    return guests.stream()
        .filter(guest -> guest.phase() == Phase.RUNNING)
        .map(
            guest ->
                new FreezePolicy.Running(
                    guest.id(),
                    guest.spec().priority(),
                    guest.spec().move().saves() && !guest.spec().lock(),
                    guest.rssBytes(),
                    guest.imageBytes()))
        .toList();
  }
}
