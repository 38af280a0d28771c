package dev.mosey.node.schedule;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.schedule.Scheduler.EvacuationResult;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.GuestActivity;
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
  private static final Set<StayReason> PERMANENT_REASONS =
      Set.of(StayReason.CANNOT_MOVE, StayReason.OTHER_MACHINES);

  final String reason;
  private final Predicate<ProcessId> taskFilter;
  private final long deadlineMillis;
  private final ActorRef<EvacuationResult> replyTo;
  private final Map<ProcessId, Integer> attempts = new HashMap<>();
  private final List<MoveOutcome> outcomes = new ArrayList<>();

  /**
   * Creates a tracker for a new evacuation.
   *
   * @param deadlineMillis the boot clock time after which tasks without a target stay on this node
   */
  EvacuationProgress(
      String reason,
      Predicate<ProcessId> taskFilter,
      long deadlineMillis,
      ActorRef<EvacuationResult> replyTo) {
    this.reason = reason;
    this.taskFilter = taskFilter;
    this.deadlineMillis = deadlineMillis;
    this.replyTo = replyTo;
  }

  /**
   * Starts the next migrations. Returns true once the evacuation is over and the reply has been
   * sent.
   *
   * @param migrations the local tasks and their active migrations
   * @param planner selects targets for the given tasks
   * @param limit the maximum number of migrations to start
   * @param startMigration starts a migration
   */
  boolean advance(
      OutgoingMigrations migrations,
      Function<List<ProcessId>, BalanceDecision> planner,
      int limit,
      long nowMillis,
      Consumer<Departure> startMigration) {
    List<ProcessId> localTasks = migrations.localTasks().stream().filter(taskFilter).toList();
    BalanceDecision plan =
        planner.apply(
            localTasks.stream()
                .filter(id -> !migrations.isMigrating(id) && hasAttemptsLeft(id))
                .toList());
    for (Departure departure : plan.departures().stream().limit(Math.max(0, limit)).toList()) {
      attempts.merge(departure.id(), 1, Integer::sum);
      startMigration.accept(departure);
    }
    boolean awaitsArrival =
        migrations.guestViews().stream()
            .anyMatch(
                guest -> guest.phase() == GuestActivity.ARRIVING && taskFilter.test(guest.id()));
    boolean awaitsTarget =
        plan.stays().values().stream().anyMatch(stay -> !PERMANENT_REASONS.contains(stay.reason()));
    boolean shouldRetry = nowMillis < deadlineMillis && (awaitsArrival || awaitsTarget);
    if (!migrations.migratingTasks().isEmpty() || shouldRetry) {
      return false;
    }
    SortedMap<ProcessId, StayReason> remainingTasks = new TreeMap<>();
    for (ProcessId id : localTasks) {
      Stay stay = plan.stays().get(id);
      boolean cannotCheckpoint =
          outcomes.stream()
              .anyMatch(outcome -> outcome.id().equals(id) && outcome.stayReason() != null);
      StayReason fallbackReason = cannotCheckpoint ? StayReason.CANNOT_MOVE : StayReason.NO_ROOM;
      remainingTasks.put(id, stay == null ? fallbackReason : stay.reason());
    }
    replyTo.tell(new EvacuationResult(List.copyOf(outcomes), remainingTasks));
    return true;
  }

  private boolean hasAttemptsLeft(ProcessId id) {
    return attempts.getOrDefault(id, 0) < ATTEMPTS_MAX;
  }

  void onMigrationFinished(MoveOutcome outcome) {
    if (attempts.containsKey(outcome.id())) {
      outcomes.add(outcome);
    }
  }
}
