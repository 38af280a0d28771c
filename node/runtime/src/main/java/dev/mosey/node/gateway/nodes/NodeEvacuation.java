package dev.mosey.node.gateway.nodes;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Migrates tasks away for {@code drain}, {@code expel} and {@code isolate}, and describes the
 * result.
 */
final class NodeEvacuation {
  static final Duration MOVE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(60));

  /** How long a reply waits for migrations after the deadline. Clients wait 30 s. */
  private static final Duration GRACE = TimeFactor.scale(Duration.ofSeconds(20));

  /** How long a migrated task may still be counted as running on its source. */
  private static final Duration RUNNING_COUNT_LAG = Duration.ofSeconds(1);

  private record Evacuation(Scheduler.EvacuationResult result, LostWork lostWork) {}

  private final NodeName self;
  private final ActorQueries queries;
  private final Api localApi;

  NodeEvacuation(NodeName self, ActorQueries queries, Api localApi) {
    this.self = self;
    this.queries = queries;
    this.localApi = localApi;
  }

  CompletableFuture<ApiResponse> evacuate(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    return requestEvacuation(reason, filter, timeout)
        .thenApply(evacuation -> {
          long movedCount =
              evacuation.result().outcomes().stream()
                  .filter(move -> move.failure() == null)
                  .count();
          Scheduler.EvacuationResult guests = evacuation.result().guestsOnly(self);
          int ownCount =
              evacuation.result().remainingTasks().size() - guests.remainingTasks().size();
          return ActionResponse.of(
              self,
              "migrated "
                  + formatTaskCount(movedCount)
                  + " to other nodes"
                  + describeRemaining(guests)
                  + (ownCount == 0 ? "" : "; it keeps " + formatTaskCount(ownCount) + " of its own")
                  + evacuation.lostWork().describe(),
              List.copyOf(guests.remainingTasks().keySet()),
              evacuation.lostWork().responseFields());
        });
  }

  private CompletableFuture<Evacuation> requestEvacuation(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    return LostWork.atRisk(localApi, self)
        .thenCompose(work ->
            askScheduler(reason, filter, timeout)
                .thenApply(result -> new Evacuation(result, work.after(result))));
  }

  private CompletableFuture<Scheduler.EvacuationResult> askScheduler(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    Duration replyTimeout = timeout == null ? MOVE_TIMEOUT : timeout.plus(GRACE);
    return queries
        .withTimeout(replyTimeout.plus(GRACE))
        .ask(
            queries.actors().scheduler(),
            replyTo -> new Scheduler.Evacuate(reason, filter, timeout, replyTimeout, replyTo));
  }

  CompletableFuture<ApiResponse> evacuateAndWait(Duration timeout, long deadline) {
    return requestEvacuation("drain", id -> true, timeout)
        .thenCompose(evacuation -> {
          long countDeadline = System.nanoTime() + RUNNING_COUNT_LAG.toNanos();
          return awaitRunningAtMost(evacuation.result().remainingTasks().size(), countDeadline)
              .thenCompose(_ -> awaitRunningAtMost(0, deadline))
              .thenApply(count -> drainResponse(count, evacuation));
        });
  }

  private ApiResponse drainResponse(int running, Evacuation evacuation) {
    return running == 0
        ? ActionResponse.of(
            self,
            "is drained: no tasks are running" + evacuation.lostWork().describe(),
            List.of(),
            evacuation.lostWork().responseFields())
        : ActionResponse.of(
            self,
            "is still running "
                + formatTaskCount(running)
                + describeRemaining(evacuation.result())
                + evacuation.lostWork().describe(),
            List.copyOf(evacuation.result().remainingTasks().keySet()),
            evacuation.lostWork().responseFields());
  }

  private static String formatTaskCount(long count) {
    return count + (count == 1 ? " task" : " tasks");
  }

  /**
   * Describes the tasks left after an evacuation, e.g. {@code ; 1 cannot migrate, 2 found no
   * available node}.
   */
  static String describeRemaining(Scheduler.EvacuationResult evacuation) {
    long unmovableCount =
        evacuation.remainingTasks().values().stream()
            .map(Stay::reason)
            .filter(
                reason -> reason == StayReason.CANNOT_MOVE || reason == StayReason.OTHER_MACHINES)
            .count();
    long leavingCount =
        evacuation.remainingTasks().values().stream()
            .filter(stay -> stay.reason() == StayReason.NOT_SETTLED)
            .count();
    long unplacedCount = evacuation.remainingTasks().size() - unmovableCount - leavingCount;
    List<String> phrases = new ArrayList<>();
    if (unmovableCount > 0) {
      phrases.add(unmovableCount + " cannot migrate");
    }
    if (unplacedCount > 0) {
      phrases.add(unplacedCount + " found no available node");
    }
    if (leavingCount > 0) {
      phrases.add(leavingCount + " still starting or migrating");
    }
    return phrases.isEmpty()
        ? ""
        : "; "
            + String.join(", ", phrases)
            + evacuation.outcomes().stream()
                .filter(outcome ->
                    outcome.failure() != null
                        && evacuation.remainingTasks().containsKey(outcome.id()))
                .findFirst()
                .map(outcome -> " (" + outcome.id() + ": " + outcome.failure() + ")")
                .orElseGet(() -> describeObstacle(evacuation));
  }

  private static String describeObstacle(Scheduler.EvacuationResult evacuation) {
    return evacuation.remainingTasks().entrySet().stream()
        .filter(task -> task.getValue().detail() != null)
        .findFirst()
        .map(task -> " (" + task.getKey() + ": " + task.getValue().message() + ")")
        .orElse("");
  }

  /**
   * Waits until at most {@code maxRunning} tasks run on this node or the deadline passes. Returns
   * the number still running.
   */
  private CompletableFuture<Integer> awaitRunningAtMost(int maxRunning, long deadline) {
    return queries
        .queryLoads(view -> view.reports().getFirst().running())
        .thenCompose(running -> {
          if (running <= maxRunning || System.nanoTime() >= deadline) {
            return CompletableFuture.completedFuture(running);
          }
          CompletableFuture<Void> pause = new CompletableFuture<>();
          queries
              .system()
              .scheduler()
              .scheduleOnce(
                  Duration.ofMillis(200),
                  () -> pause.complete(null),
                  queries.system().executionContext());
          return pause.thenCompose(ignored -> awaitRunningAtMost(maxRunning, deadline));
        });
  }
}
