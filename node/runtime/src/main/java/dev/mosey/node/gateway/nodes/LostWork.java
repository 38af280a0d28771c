package dev.mosey.node.gateway.nodes;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * The work that an evacuation discards, because tasks with {@code --move restart} start over.
 *
 * @param secondsByTask how long each of those tasks had run on this node
 */
record LostWork(Map<String, Long> secondsByTask) {
  private static final LostWork NONE = new LostWork(Map.of());
  private static final int TASKS_SHOWN_MAX = 10;

  /** A home that does not answer must not delay an evacuation for longer. */
  private static final long LOOKUP_TIMEOUT_SECONDS = 2;

  /** Asks the homes what would be lost if all tasks left the node now. */
  static CompletableFuture<LostWork> atRisk(Api api, NodeName node) {
    return api.handle(ApiRequest.get("/processes?limit=10000&node=" + node))
        .thenApply(response ->
            response.status() == 200
                ? of(ClusterQueries.parseJobPage(response).items(), Instant.now())
                : NONE)
        .completeOnTimeout(NONE, LOOKUP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  static LostWork of(List<JobView> tasks, Instant now) {
    Map<String, Long> secondsByTask = new TreeMap<>();
    for (JobView task : tasks) {
      if ("restart".equals(task.move()) && task.started() != null) {
        Instant arrival =
            task.moves() == null || task.moves().isEmpty()
                ? task.started()
                : task.moves().getLast().at();
        Instant start = arrival.isAfter(task.started()) ? arrival : task.started();
        secondsByTask.put(task.id(), Math.max(0, Duration.between(start, now).toSeconds()));
      }
    }
    return new LostWork(secondsByTask);
  }

  /** Keeps the tasks that did migrate. */
  LostWork after(Scheduler.EvacuationResult evacuation) {
    Map<String, Long> migratedTasks = new TreeMap<>(secondsByTask);
    migratedTasks
        .keySet()
        .retainAll(
            evacuation.outcomes().stream()
                .filter(move -> move.failure() == null)
                .map(move -> move.id().toString())
                .collect(Collectors.toSet()));
    return new LostWork(migratedTasks);
  }

  /** Returns a suffix for the response's message, which is empty if nothing was lost. */
  String describe() {
    if (secondsByTask.isEmpty()) {
      return "";
    }
    String tasks =
        secondsByTask.size() > TASKS_SHOWN_MAX
            ? secondsByTask.size() + " tasks"
            : String.join(", ", secondsByTask.keySet());
    long seconds = secondsByTask.values().stream().mapToLong(Long::longValue).sum();
    return "; " + tasks + " restarted from the beginning, losing " + seconds + " s of work";
  }

  Map<String, ?> responseFields() {
    return secondsByTask.isEmpty() ? Map.of() : Map.of("restarted", secondsByTask.keySet());
  }
}
