package dev.mosey.node.query;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.schedule.SchedulerView;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullUnmarked;

/**
 * Corrects the views of queued jobs that wait for more than free capacity. The home does not know
 * the nodes' sizes, labels and software, so it gives every queued job a position and an estimated
 * start time.
 */
@NullUnmarked
final class QueueOutlook {
  private static final int OBSTACLES_MAX = 3;

  /** A busy scheduler must not stall lookups, which then keep the home's view. */
  private static final Duration SCHEDULER_TIMEOUT = Duration.ofSeconds(2);

  private record Demand(JobSpec spec, Map<NodeName, Reason> refusals) {
    /** Returns the values that decide where the job can run, which many jobs share. */
    List<Object> constraints() {
      return Arrays.asList(
          spec.resources(), spec.on(), spec.not(), spec.origin(), spec.options(), refusals);
    }
  }

  /**
   * The correction for jobs with the same constraints.
   *
   * @param obstacle why no node can run them, or null
   * @param isPredictable false if the start depends on a copy of software or on a closed node
   */
  record Outlook(Reason obstacle, boolean isPredictable) {
    static final Outlook UNCHANGED = new Outlook(/* obstacle= */ null, /* isPredictable= */ true);

    static Outlook of(List<Candidate> nodes) {
      return new Outlook(
          unschedulable(nodes).orElse(null),
          !PlacementObstacles.areAllClosed(nodes)
              && nodes.stream().noneMatch(node -> node.cause() == Cause.NODE_COPYING));
    }

    JobView applyTo(JobView job) {
      boolean dropsEstimate = !isPredictable && job.cause() == Cause.QUEUED;
      return withReason(dropsEstimate ? job.starting(/* estimatedStart= */ null) : job, obstacle);
    }
  }

  private final ActorQueries queries;
  private final Supplier<Collection<MembershipView.Node>> members;

  QueueOutlook(ActorQueries queries, Supplier<Collection<MembershipView.Node>> members) {
    this.members = members;
    this.queries = queries;
  }

  CompletableFuture<Optional<JobView>> correct(Optional<JobView> job) {
    return correct(job.stream().toList()).thenApply(jobs -> jobs.stream().findFirst());
  }

  CompletableFuture<Page<JobView>> correct(Page<JobView> page) {
    return correct(page.items()).thenApply(page::withItems);
  }

  private CompletableFuture<List<JobView>> correct(List<JobView> jobs) {
    List<String> ids =
        jobs.stream().filter(QueueOutlook::isExpectedToStart).map(JobView::job).distinct().toList();
    if (ids.isEmpty()) {
      return CompletableFuture.completedFuture(jobs);
    }
    return queries
        .queryHome(home -> demands(home, ids))
        .thenCompose(demands ->
            queries
                .withTimeout(SCHEDULER_TIMEOUT)
                .queryScheduler(scheduler -> outlooks(scheduler, demands)))
        .exceptionally(failure -> Map.of())
        .thenApply(outlooks ->
            jobs.stream()
                .map(job -> outlooks.getOrDefault(job.job(), Outlook.UNCHANGED).applyTo(job))
                .toList());
  }

  private static boolean isExpectedToStart(JobView job) {
    return job.cause() == Cause.QUEUED || job.starts() != null;
  }

  private static Map<String, Demand> demands(HomeView home, List<String> ids) {
    Map<String, Demand> demands = new HashMap<>();
    for (String id : ids) {
      long number = JobId.parse(id).number();
      home.spec(number).ifPresent(spec -> demands.put(id, new Demand(spec, home.refusals(number))));
    }
    return demands;
  }

  private Map<String, Outlook> outlooks(SchedulerView scheduler, Map<String, Demand> demands) {
    Map<List<Object>, Outlook> byConstraints = new HashMap<>();
    Map<String, Outlook> outlooks = new HashMap<>();
    demands.forEach((id, demand) ->
        outlooks.put(
            id,
            byConstraints.computeIfAbsent(demand.constraints(), _ -> outlook(scheduler, demand))));
    return outlooks;
  }

  private Outlook outlook(SchedulerView scheduler, Demand demand) {
    List<Candidate> nodes =
        scheduler.candidates(
            /* job= */ null, demand.spec(), demand.refusals(), /* requirements= */ null);
    return Outlook.of(
        TaskExplainer.withUnreachable(
            nodes, demand.spec(), members.get(), _ -> NodeReasons.UNREACHABLE));
  }

  private static Optional<Reason> unschedulable(List<Candidate> nodes) {
    if (nodes.isEmpty() || !nodes.stream().allMatch(Candidate::lasting)) {
      return Optional.empty();
    }
    // The nodes that the job itself excludes matter only if there are no others.
    List<Candidate> allowed =
        nodes.stream().filter(node -> node.cause() != Cause.NODE_EXCLUDED).toList();
    Map<String, List<String>> nodesByObstacle = new LinkedHashMap<>();
    for (Candidate node : allowed.isEmpty() ? nodes : allowed) {
      nodesByObstacle.computeIfAbsent(node.why(), key -> new ArrayList<>()).add(node.node());
    }
    Reason reason =
        PendingReasons.unschedulable(
            nodesByObstacle.entrySet().stream()
                .limit(OBSTACLES_MAX)
                .map(entry -> abbreviate(entry.getValue()) + ": " + entry.getKey())
                .collect(Collectors.joining("; ")));
    boolean awaitsNode =
        !allowed.isEmpty() && allowed.stream().allMatch(node -> node.cause() == Cause.NODE_CLOSED);
    return Optional.of(awaitsNode ? new Reason(Cause.NODE_CLOSED, reason.text()) : reason);
  }

  private static String abbreviate(List<String> nodes) {
    return nodes.getFirst() + (nodes.size() == 1 ? "" : " and " + (nodes.size() - 1) + " more");
  }

  private static JobView withReason(JobView job, Reason reason) {
    if (reason == null || !isExpectedToStart(job)) {
      return job;
    }
    ObjectNode json = Json.MAPPER.valueToTree(job);
    json.remove("starts");
    if (job.cause() == Cause.QUEUED) {
      json.put("reason", reason.text()).put("cause", reason.cause().word());
    }
    return Json.MAPPER.convertValue(json, JobView.class);
  }
}
