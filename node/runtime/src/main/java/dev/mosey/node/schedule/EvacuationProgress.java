package dev.mosey.node.schedule;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.schedule.Scheduler.EvacuationResult;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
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
  private final long replyAtMillis;
  private boolean hasReplied;
  private final ActorRef<EvacuationResult> replyTo;
  private final Map<ProcessId, Integer> attempts = new HashMap<>();
  private final List<MoveOutcome> outcomes = new ArrayList<>();

  /**
   * Creates a tracker for a new evacuation.
   *
   * @param timeout the time after which tasks without a target stay on this node
   */
  EvacuationProgress(Scheduler.Evacuate request, Duration timeout, long nowMillis) {
    this.reason = request.reason();
    this.taskFilter = request.taskFilter();
    this.deadlineMillis = nowMillis + timeout.toMillis();
    this.replyAtMillis =
        request.replyTimeout() == null
            ? Long.MAX_VALUE
            : nowMillis + request.replyTimeout().toMillis();
    this.replyTo = request.replyTo();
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
    // Migrations that an earlier request has started belong to the result too.
    localTasks.stream().filter(migrations::isMigrating).forEach(id -> attempts.putIfAbsent(id, 0));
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
    boolean awaitsSlot =
        localTasks.stream().anyMatch(id -> migrations.guest(id).spec().options().isSpread());
    boolean shouldRetry =
        nowMillis < deadlineMillis && (awaitsArrival || awaitsTarget || awaitsSlot);
    boolean isOver = migrations.migratingTasks().isEmpty() && !shouldRetry;
    if (!hasReplied && (isOver || nowMillis >= replyAtMillis)) {
      hasReplied = true;
      SortedMap<ProcessId, Stay> remainingTasks = new TreeMap<>();
      for (ProcessId id : localTasks) {
        boolean isLeaving =
            migrations.isMigrating(id)
                || plan.departures().stream().anyMatch(departure -> departure.id().equals(id));
        remainingTasks.put(
            id,
            isLeaving
                ? Stay.because(StayReason.NOT_SETTLED)
                : plan.stays().getOrDefault(id, stayAfterFailures(id)));
      }
      replyTo.tell(new EvacuationResult(List.copyOf(outcomes), remainingTasks));
    }
    return isOver;
  }

  private Stay stayAfterFailures(ProcessId id) {
    boolean cannotCheckpoint =
        outcomes.stream()
            .anyMatch(outcome -> outcome.id().equals(id) && outcome.stayReason() != null);
    return Stay.because(cannotCheckpoint ? StayReason.CANNOT_MOVE : StayReason.NO_ROOM);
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
