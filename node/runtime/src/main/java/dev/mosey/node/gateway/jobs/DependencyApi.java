package dev.mosey.node.gateway.jobs;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.gateway.guests.HostFallback;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.HomeReader;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.message.SingletonClaim;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/**
 * Implements both sides of the calls through which homes resolve dependencies on each other's jobs.
 */
public final class DependencyApi {
  /** A node is no member for up to this long while it restarts or its group merges. */
  private static final long REJOIN_MILLIS = TimeFactor.scale(30_000);

  private final ActorQueries queries;
  private final HomeReader reader;
  private final ClusterQueries clusterQueries;
  private final HostFallback hosts;

  public DependencyApi(
      ActorQueries queries, HomeReader reader, ClusterQueries clusterQueries, HostFallback hosts) {
    this.hosts = hosts;
    this.queries = queries;
    this.reader = reader;
    this.clusterQueries = clusterQueries;
  }

  public void register(Api api) {
    api.add(
        Route.localGet(
            "local/dependency/{id}",
            (request, captures) -> serveOutcome(request, JobId.parse(captures.getFirst()))));
    api.add(
        Route.localGet(
            "local/singleton",
            (request, captures) ->
                queries
                    .queryHome(view ->
                        view.singletonClaims(
                            request.text("user").orElse(""), request.text("name").orElse("")))
                    .thenApply(ApiResponse::ok)));
  }

  private CompletableFuture<ApiResponse> serveOutcome(ApiRequest request, JobId job) {
    // Older nodes send no position, and take any response for the complete and final outcome.
    if (request.text("from").isEmpty()) {
      return finalOutcome(job).thenApply(ApiResponse::ok);
    }
    int from = (int) request.number("from", 0, 0, Integer.MAX_VALUE);
    return queries
        .queryHome(view -> view.dependencyProgress(job))
        .thenCompose(progress ->
            progress.map(CompletableFuture::completedFuture).orElseGet(() -> finalOutcome(job)))
        .thenApply(outcome -> ApiResponse.ok(DependencyPage.of(outcome, from)));
  }

  private CompletableFuture<DependencyEnded> finalOutcome(JobId job) {
    return reader
        .dependencyOutcome(job)
        .thenApply(outcome ->
            outcome.orElseThrow(() ->
                new ApiException(409, "not_ended", job + " has not finished", /* hint= */ null)));
  }

  /**
   * Fetches the progress or outcome of a job at another home; empty if that home returns an error.
   */
  public CompletableFuture<Optional<DependencyEnded>> fetchOutcome(JobId job) {
    return fetchPages(job, 0, new ArrayList<>());
  }

  private CompletableFuture<Optional<DependencyEnded>> fetchPages(
      JobId job, int from, List<DependencyPage> pages) {
    return call(job.home(), ApiRequest.get("/local/dependency/" + job + "?from=" + from))
        .thenCompose(response -> {
          if (response.status() != 200) {
            return CompletableFuture.completedFuture(Optional.empty());
          }
          DependencyPage page = Json.parse(response.body(), DependencyPage.class);
          pages.add(page);
          return page.next() == null
              ? CompletableFuture.completedFuture(Optional.of(DependencyPage.join(pages)))
              : fetchPages(job, page.next(), pages);
        });
  }

  /**
   * Asks all other homes for their jobs with a user and name, and the hosts for those of absent
   * homes. The future never fails.
   */
  public CompletableFuture<BooksCommand.SingletonClaims> fetchClaims(
      HomeEffect.CheckSingleton check) {
    Set<NodeName> unreachable = new ConcurrentSkipListSet<>();
    Set<NodeName> departed = new HashSet<>();
    List<CompletableFuture<List<SingletonClaim>>> answers = new ArrayList<>();
    for (MembershipView.Node node : clusterQueries.nodes()) {
      if (!node.member()) {
        boolean mayBeRejoining =
            Math.abs(System.currentTimeMillis() - node.unreachableSinceMillis()) < REJOIN_MILLIS;
        (mayBeRejoining ? unreachable : departed).add(node.name());
      } else if (node.isHome() && !clusterQueries.isSelf(node.name())) {
        answers.add(
            claimsAt(node.name(), check)
                .exceptionally(failure -> {
                  unreachable.add(node.name());
                  return List.of();
                }));
      }
    }
    answers.add(
        hosts.runningJobs(departed, unreachable::add).thenApply(tasks -> claimsOf(tasks, check)));
    return ClusterQueries.allOf(answers)
        .thenApply(claims ->
            new BooksCommand.SingletonClaims(
                check.job(),
                check.name(),
                claims.stream().flatMap(List::stream).toList(),
                unreachable,
                departed));
  }

  private static List<SingletonClaim> claimsOf(
      List<JobView> runningTasks, HomeEffect.CheckSingleton check) {
    return runningTasks.stream()
        .filter(task ->
            check.user().equals(task.user())
                && check.name().equals(Objects.requireNonNullElse(task.name(), "")))
        .map(task ->
            new SingletonClaim(
                ProcessId.parse(task.id()).jobId(),
                /* submittedAt= */ 0,
                /* active= */ true,
                /* contending= */ false,
                /* blocker= */ null))
        .toList();
  }

  private CompletableFuture<List<SingletonClaim>> claimsAt(
      NodeName home, HomeEffect.CheckSingleton check) {
    ApiRequest request =
        ApiRequest.get("/local/singleton")
            .withParameter("user", check.user())
            .withParameter("name", check.name());
    return call(home, request)
        .thenCompose(response ->
            response.status() == 404
                ? claimsFromListing(
                    home,
                    ApiRequest.get("/jobs?scope=local&brief=true&limit=16")
                        .withParameter("user", check.user()),
                    check.name(),
                    new ArrayList<>())
                : CompletableFuture.completedFuture(
                    List.of(Json.parse(requireOk(home, response).body(), SingletonClaim[].class))));
  }

  /** Derives the claims of an older home, which has no singleton jobs, from its job list. */
  private CompletableFuture<List<SingletonClaim>> claimsFromListing(
      NodeName home, ApiRequest request, String name, List<SingletonClaim> claims) {
    return call(home, request)
        .thenCompose(response -> {
          Page<JobView> page = ClusterQueries.parseJobPage(requireOk(home, response));
          for (JobView job : page.items()) {
            if (name.equals(Objects.requireNonNullElse(job.name(), ""))) {
              boolean isActive = !Set.of("waiting", "held").contains(job.state());
              claims.add(
                  new SingletonClaim(
                      JobId.parse(job.id()),
                      job.submitted().toEpochMilli(),
                      isActive,
                      /* contending= */ false,
                      /* blocker= */ null));
            }
          }
          return page.next() == null
              ? CompletableFuture.completedFuture(claims)
              : claimsFromListing(home, request.withParameter("after", page.next()), name, claims);
        });
  }

  private static ApiResponse requireOk(NodeName home, ApiResponse response) {
    if (response.status() != 200) {
      throw PeerGateways.errorOf(home, response);
    }
    return response;
  }

  /** Calls a home. If the home is unreachable, the future fails instead of the call throwing. */
  private CompletableFuture<ApiResponse> call(NodeName home, ApiRequest request) {
    return CompletableFuture.completedFuture(home)
        .thenCompose(node -> clusterQueries.forward(node, request, Duration.ZERO));
  }
}
