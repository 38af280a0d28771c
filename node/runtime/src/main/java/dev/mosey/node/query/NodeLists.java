package dev.mosey.node.query;

import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.NullUnmarked;

/**
 * Reads a list from each node, in pages that fit into a response between nodes. Entries may be
 * added at the head of a list meanwhile, and the resulting duplicates are dropped.
 *
 * @param request the request for a route that calls {@link #servePage}
 * @param pageSize the number of entries per call. Older nodes serve only the first page
 */
@NullUnmarked
public record NodeLists<T>(
    ClusterQueries cluster, ApiRequest request, Class<T[]> type, int pageSize) {
  /**
   * Serves one page. The function returns the given number of entries from the head of the list.
   */
  public static <T> CompletableFuture<ApiResponse> servePage(
      ApiRequest request, int pageSize, IntFunction<CompletableFuture<List<T>>> head) {
    int skip = (int) request.number("skip", 0, 0, Integer.MAX_VALUE - pageSize);
    return head.apply(skip + pageSize)
        .thenApply(entries -> ApiResponse.ok(fitting(entries.stream().skip(skip).toList())));
  }

  /** Returns the first entries that fit into a response between nodes. */
  public static <T> List<T> fitting(List<T> entries) {
    int bytes = 1;
    for (int count = 0; count < entries.size(); count++) {
      bytes += Json.bytes(entries.get(count)).length + 1;
      if (bytes > SizeLimits.UNFRAGMENTED_BYTES) {
        return entries.subList(0, Math.max(1, count));
      }
    }
    return entries;
  }

  /**
   * Returns the first {@code limit} or more entries of every node, and names the nodes whose
   * entries are missing.
   */
  public CompletableFuture<Page<T>> gather(int limit, CompletableFuture<List<T>> localEntries) {
    Map<String, String> notes = new ConcurrentSkipListMap<>();
    List<CompletableFuture<List<T>>> lists = new ArrayList<>();
    for (NodeName node : cluster.nodeNames()) {
      Set<T> entries = new LinkedHashSet<>();
      lists.add(
          cluster.isSelf(node)
              ? localEntries
              : CompletableFuture.completedFuture(node)
                  .thenCompose(peer -> fetch(peer, /* skip= */ 0, limit, entries))
                  .handle((ignored, failure) -> {
                    if (failure != null) {
                      notes.put(node.value(), ClusterQueries.describeFailure(node, failure));
                    }
                    return List.copyOf(entries);
                  }));
    }
    return ClusterQueries.allOf(lists)
        .thenApply(results ->
            new Page<>(
                results.stream().flatMap(List::stream).toList(),
                /* next= */ null,
                List.copyOf(notes.keySet()),
                List.copyOf(notes.values())));
  }

  private CompletableFuture<Void> fetch(NodeName node, int skip, int limit, Set<T> entries) {
    return cluster
        .forward(node, request.withParameter("skip", Integer.toString(skip)), Duration.ZERO)
        .thenCompose(response -> {
          if (response.status() != 200) {
            throw PeerGateways.errorOf(node, response);
          }
          List<T> page = List.of(Json.parse(response.body(), type));
          boolean hasNewEntries = entries.addAll(page);
          if (!hasNewEntries && page.size() >= pageSize) {
            throw ApiException.refused(
                "node "
                    + node
                    + " sent only its newest "
                    + entries.size()
                    + " entries; upgrade it, or run the command there");
          }
          return hasNewEntries && entries.size() < limit
              ? fetch(node, skip + page.size(), limit, entries)
              : CompletableFuture.completedFuture(null);
        });
  }
}
