package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.schedule.Scheduler.Evacuated;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;

/** Tracks one drain or expel in progress: its migration attempts and the requester to notify. */
final class EvacuationProgress {
  private static final int ATTEMPTS_MAX = 3;

  /** The reasons that waiting cannot resolve. */
  private static final Set<StayReason> FOR_GOOD =
      Set.of(StayReason.CANNOT_MOVE, StayReason.OTHER_MACHINES);

  final String reason;
  private final Predicate<ProcessId> whose;
  private final long untilMillis;
  private final ActorRef<Evacuated> replyTo;
  private final Map<ProcessId, Integer> attempts = new HashMap<>();
  private final List<MoveOutcome> outcomes = new ArrayList<>();

  /**
   * {@code untilMillis} is on the boot clock. Tasks that have no target by then stay on this node.
   */
  EvacuationProgress(
      String reason, Predicate<ProcessId> whose, long untilMillis, ActorRef<Evacuated> replyTo) {
    this.reason = reason;
    this.whose = whose;
    this.untilMillis = untilMillis;
    this.replyTo = replyTo;
  }

  /**
   * Starts the next migrations. Returns true once the evacuation is over and the reply has been
   * sent.
   *
   * @param moves the local tasks and their active migrations
   * @param planner selects targets for the given tasks
   * @param most the maximum number of migrations to start
   * @param begin starts a migration
   */
  boolean step(
      OutgoingMigrations moves,
      Function<List<ProcessId>, BalanceDecision> planner,
      int most,
      long nowMillis,
      Consumer<Departure> begin) {
    List<ProcessId> here = moves.here().stream().filter(whose).toList();
    BalanceDecision plan =
        planner.apply(here.stream().filter(id -> !moves.isMoving(id) && mayTry(id)).toList());
    for (Departure departure : plan.departures().stream().limit(Math.max(0, most)).toList()) {
      attempts.merge(departure.id(), 1, Integer::sum);
      begin.accept(departure);
    }
    boolean hopeful =
        nowMillis < untilMillis
            && plan.stays().values().stream().anyMatch(stay -> !FOR_GOOD.contains(stay.reason()));
    if (!moves.moving().isEmpty() || hopeful) {
      return false;
    }
    SortedMap<ProcessId, StayReason> left = new TreeMap<>();
    for (ProcessId id : here) {
      Stay stay = plan.stays().get(id);
      boolean cannotBeSaved =
          outcomes.stream()
              .anyMatch(tried -> tried.id().equals(id) && tried.stays() == StayReason.CANNOT_MOVE);
      StayReason afterAttempts = cannotBeSaved ? StayReason.CANNOT_MOVE : StayReason.NO_ROOM;
      left.put(id, stay == null ? afterAttempts : stay.reason());
    }
    replyTo.tell(new Evacuated(List.copyOf(outcomes), left));
    return true;
  }

  private boolean mayTry(ProcessId id) {
    return attempts.getOrDefault(id, 0) < ATTEMPTS_MAX;
  }

  void ended(MoveOutcome outcome) {
    if (attempts.containsKey(outcome.id())) {
      outcomes.add(outcome);
    }
  }
}
