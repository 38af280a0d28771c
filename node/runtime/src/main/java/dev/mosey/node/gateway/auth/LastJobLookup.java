package dev.mosey.node.gateway.auth;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Finds a user's last job for {@link AccessCheck}. The jobs of the queried node come first and are
 * compared by number, because the clocks of two homes may differ, and one home's clock may jump.
 *
 * @param handler serves requests without checking access
 * @param request the request for {@code jobs/last}
 */
record LastJobLookup(
    Function<ApiRequest, CompletableFuture<ApiResponse>> handler, ApiRequest request, String user) {
  private static final String RECENT_JOBS_LIMIT = "100";

  CompletableFuture<ApiResponse> find() {
    return handler
        .apply(request)
        .thenCompose(newest ->
            isOwnJob(newest) ? CompletableFuture.completedFuture(newest) : search("local"));
  }

  private boolean isOwnJob(ApiResponse response) {
    return response.status() == 200
        && user.equals(Json.parse(response.body(), JobView.class).user());
  }

  /** Reads the queue and the history separately, so that a long queue cannot hide the last job. */
  private CompletableFuture<ApiResponse> search(String scope) {
    return list("jobs", scope)
        .thenCompose(queue ->
            list("history", scope).thenCompose(history -> choose(scope, List.of(queue, history))));
  }

  private CompletableFuture<ApiResponse> list(String path, String scope) {
    return handler.apply(
        request
            .withPath(List.of(path))
            .withParameter("user", user)
            .withParameter("scope", scope)
            .withParameter("order", "newest")
            .withParameter("limit", RECENT_JOBS_LIMIT));
  }

  private CompletableFuture<ApiResponse> choose(String scope, List<ApiResponse> responses) {
    Map<NodeName, JobView> newestByHome = new TreeMap<>();
    Set<String> unreachableHomes = new TreeSet<>();
    for (ApiResponse response : responses) {
      if (response.status() != 200) {
        return CompletableFuture.completedFuture(response);
      }
      Page<JobView> page = ClusterQueries.parseJobPage(response);
      if (page.oversized() != null) {
        throw ApiException.refused(
            "cannot find your last job: " + String.join("; ", page.notes()), "specify a job ID");
      }
      unreachableHomes.addAll(Objects.requireNonNullElse(page.incomplete(), List.of()));
      for (JobView job : page.items()) {
        if (unreachableHomes.contains(JobId.parse(job.id()).home().value())) {
          continue; // Hosts cannot tell whether the home has a newer job.
        }
        newestByHome.merge(
            JobId.parse(job.id()).home(),
            job,
            (a, b) -> JobId.parse(a.id()).number() > JobId.parse(b.id()).number() ? a : b);
      }
    }
    if (newestByHome.isEmpty() && scope.equals("local")) {
      return search("cluster");
    }
    return CompletableFuture.completedFuture(
        newestByHome.values().stream()
            .max(Comparator.comparing(JobView::submitted))
            .map(ApiResponse::ok)
            .orElseGet(() -> ApiResponse.of(noJob(unreachableHomes))));
  }

  private ApiException noJob(Set<String> unreachableHomes) {
    return unreachableHomes.isEmpty()
        ? ApiException.notFound(
            "no recent job found for user " + user,
            "run 'mosq listall' to see the jobs of all users")
        : ApiException.unavailable(
            "cannot find your last job: no answer from " + String.join(", ", unreachableHomes),
            "try again when the node is back");
  }
}
