package dev.mosey.node.gateway.guests;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.gateway.guests.LocalGuestsApi.HostedTask;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/** Calls the {@link LocalGuestsApi} of the reachable hosts, including this node's. */
record HostQueries(ClusterQueries cluster, Api api) {
  CompletableFuture<ApiResponse> call(NodeName host, ApiRequest request) {
    return cluster.isSelf(host)
        ? api.handle(request)
        : CompletableFuture.completedFuture(host)
            .thenCompose(peer -> cluster.forward(peer, request, Duration.ZERO));
  }

  CompletableFuture<HostedTasks> tasksOf(Collection<String> homes) {
    return gather(homes, /* id= */ "");
  }

  /** The result of a range may include the job's other tasks. */
  CompletableFuture<HostedTasks> tasksOf(TaskSelection selection) {
    return gather(
        List.of(selection.job().home().value()),
        selection.first() == selection.last()
            ? selection.processId().toString()
            : selection.job().toString());
  }

  private CompletableFuture<HostedTasks> gather(Collection<String> homes, String id) {
    ApiRequest request =
        ApiRequest.get("/local/guests")
            .withParameter("homes", String.join(",", homes))
            .withParameter("id", id);
    Set<String> notes = new ConcurrentSkipListSet<>();
    Set<NodeName> silentHosts = new ConcurrentSkipListSet<>();
    List<CompletableFuture<List<HostedTask>>> lists = new ArrayList<>();
    for (MembershipView.Node host : cluster.nodes()) {
      if ((host.reachable() || cluster.isSelf(host.name()))
          && !homes.contains(host.name().value())) {
        lists.add(
            fetch(host.name(), request, new ArrayList<>())
                .exceptionally(failure -> {
                  notes.add(ClusterQueries.describeFailure(host.name(), failure));
                  if (!(ErrorMessages.unwrap(failure) instanceof ApiException error)
                      || error.problem().status() >= 500) {
                    silentHosts.add(host.name());
                  }
                  return List.of();
                }));
      }
    }
    return ClusterQueries.allOf(lists)
        .thenApply(results ->
            new HostedTasks(
                results.stream().flatMap(List::stream).toList(),
                List.copyOf(notes),
                Set.copyOf(silentHosts)));
  }

  private CompletableFuture<List<HostedTask>> fetch(
      NodeName host, ApiRequest request, List<HostedTask> tasks) {
    return call(host, request)
        .thenCompose(response -> {
          if (response.status() != 200) {
            throw ApiException.refused(
                "node "
                    + host
                    + (response.status() == 404 ? " is too old" : " failed")
                    + " to list the tasks of unreachable homes");
          }
          boolean hasMore =
              tasks.addAll(List.of(Json.parse(response.body(), HostedTask[].class)))
                  && tasks.getLast().hasMore();
          return hasMore
              ? fetch(host, request.withParameter("after", tasks.getLast().view().id()), tasks)
              : CompletableFuture.completedFuture(tasks);
        });
  }
}
