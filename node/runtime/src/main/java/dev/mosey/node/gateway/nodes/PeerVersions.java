package dev.mosey.node.gateway.nodes;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Provides the Mosey versions of other nodes. Older nodes omit theirs from the hello, and are asked
 * once per start.
 */
final class PeerVersions {
  /** A listing does not wait longer for a version. */
  private static final long WAIT_MILLIS = 500;

  private final Map<NodeName, Query> queries = new ConcurrentHashMap<>();

  /** The id of the job records changes with every start of the node. */
  private record Query(BooksId books, CompletableFuture<String> version) {}

  private record Status(String version) {}

  /** Requests the versions that are missing. Never fails. */
  CompletableFuture<Void> refresh(
      Collection<MembershipView.Node> nodes,
      Function<NodeName, CompletableFuture<ApiResponse>> fetchStatus) {
    List<CompletableFuture<String>> started = new ArrayList<>();
    for (MembershipView.Node node : nodes) {
      if (node.reachable()
          && node.hello() != null
          && versionOf(node) == null
          && queryOf(node).filter(version -> !version.isDone()).isEmpty()) {
        CompletableFuture<String> version =
            CompletableFuture.completedFuture(node.name())
                .thenCompose(fetchStatus)
                .thenApply(response -> Json.parse(response.body(), Status.class).version())
                .exceptionally(failure -> null);
        queries.put(node.name(), new Query(node.hello().books(), version));
        started.add(version);
      }
    }
    return CompletableFuture.allOf(started.toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(null, WAIT_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** Returns null if the version is unknown. */
  String versionOf(MembershipView.Node node) {
    if (node.hello() == null) {
      return null;
    }
    return queryOf(node)
        .map(version -> version.getNow(null))
        .orElse(node.hello().details().version());
  }

  private Optional<CompletableFuture<String>> queryOf(MembershipView.Node node) {
    return Optional.ofNullable(queries.get(node.name()))
        .filter(query -> Objects.equals(query.books(), node.hello().books()))
        .map(Query::version);
  }
}
