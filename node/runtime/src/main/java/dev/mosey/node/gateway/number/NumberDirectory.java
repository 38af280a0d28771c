package dev.mosey.node.gateway.number;

import dev.mosey.node.home.history.NumberedJob;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.IntFunction;

/** Maps assigned numbers to jobs by asking the homes that have reserved them. */
public final class NumberDirectory implements JobNumbers.Assigned {
  private final ClusterQueries cluster;
  private final NumberAllocator allocator;
  private final IntFunction<CompletableFuture<Optional<NumberedJob>>> jobAtOrBelow;
  private final BiFunction<NodeName, Integer, CompletableFuture<List<ProcessId>>> findOnHosts;

  public NumberDirectory(
      ClusterQueries cluster,
      NumberAllocator allocator,
      IntFunction<CompletableFuture<Optional<NumberedJob>>> jobAtOrBelow,
      BiFunction<NodeName, Integer, CompletableFuture<List<ProcessId>>> findOnHosts) {
    this.findOnHosts = findOnHosts;
    this.cluster = cluster;
    this.allocator = allocator;
    this.jobAtOrBelow = jobAtOrBelow;
  }

  public void register(Api api) {
    allocator.register(api);
    api.add(
        Route.localGet(
            "local/numbers/{number}",
            (request, captures) ->
                findAt(cluster.self(), Integer.parseInt(captures.getFirst()))
                    .thenApply(ApiResponse::ok)));
  }

  @Override
  public CompletableFuture<Optional<Integer>> allocate(int count) {
    return allocator.allocate(count);
  }

  @Override
  public CompletableFuture<List<ProcessId>> find(int number) {
    List<NodeName> owners = allocator.homesOf(number);
    Map<NodeName, Throwable> failures = new ConcurrentHashMap<>();
    // A node that has not been told of the range yet asks every possible home.
    List<CompletableFuture<List<ProcessId>>> lookups =
        cluster.nodes().stream()
            .filter(node ->
                owners.isEmpty() ? node.isHome() || !node.member() : owners.contains(node.name()))
            .map(node ->
                CompletableFuture.completedFuture(node.name())
                    .thenCompose(home -> findAt(home, number))
                    .exceptionallyCompose(failure ->
                        findOnHosts
                            .apply(node.name(), number)
                            .thenApply(ids -> {
                              if (ids.isEmpty()) {
                                failures.put(node.name(), failure);
                              }
                              return ids;
                            })))
            .toList();
    return ClusterQueries.allOf(lookups)
        .thenApply(results -> {
          List<ProcessId> ids = results.stream().flatMap(List::stream).toList();
          if (!failures.isEmpty() && (ids.isEmpty() || !owners.isEmpty())) {
            NodeName home = Collections.min(failures.keySet());
            throw new JobNumbers.UnansweredException(home, failures.get(home));
          }
          return ids;
        });
  }

  private CompletableFuture<List<ProcessId>> findAt(NodeName home, int number) {
    if (cluster.isSelf(home)) {
      return jobAtOrBelow
          .apply(number)
          .thenApply(found -> found.flatMap(job -> job.resolve(number)).stream().toList());
    }
    return cluster
        .forward(home, ApiRequest.get("/local/numbers/" + number), Duration.ZERO)
        .thenApply(response ->
            switch (response.status()) {
              case 200 -> List.of(Json.parse(response.body(), ProcessId[].class));
              case 404 -> List.of(); // An older release assigns no numbers.
              default -> throw PeerGateways.errorOf(home, response);
            });
  }
}
