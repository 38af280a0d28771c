package dev.mosey.node.admission;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/**
 * Forwards a request that was made inside a job to the node whose files that job has mounted. Only
 * that node can check and export the new job's directory and write its output files, so it handles
 * the request like one from its own machine.
 */
@NullUnmarked
final class NestedSubmissions {
  private static final String ROUTE = "local/nested-jobs";

  /** The time for the home to fetch the job's blobs and check its directory. */
  private static final Duration EXTRA_TIMEOUT = Duration.ofSeconds(15);

  /** The body travels as a blob, because an environment can exceed the size of a message. */
  record Forwarded(NodeName from, Map<String, String> query, Blob body, List<Blob> inputs) {}

  private final ClusterQueries clusterQueries;
  private final NodeBlobs blobs;
  private final Executor blockingExecutor;

  NestedSubmissions(ClusterQueries clusterQueries, NodeBlobs blobs, Executor blockingExecutor) {
    this.clusterQueries = clusterQueries;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api, Function<ApiRequest, CompletableFuture<ApiResponse>> submit) {
    api.add(Route.localPost(ROUTE, (request, captures) -> receive(request).thenCompose(submit)));
  }

  /**
   * Sends an authorized request to its {@code files_home}.
   *
   * @param taskList the task list if it is stored apart from the body, or null
   */
  CompletableFuture<ApiResponse> forward(
      ApiRequest request, SubmitRequest submission, Blob taskList) {
    NodeName home =
        clusterQueries.nodeNames().stream()
            .filter(name -> name.value().equals(submission.filesHome()))
            .findAny()
            .orElseThrow(() ->
                ApiException.refused(
                    "the job's files are on '"
                        + submission.filesHome()
                        + "', which is not a node of this cluster",
                    "run 'mosctl status' to list the nodes"));
    // The home reports a blob that neither node has.
    List<Blob> inputs =
        Stream.of(
                submission.script(),
                submission.stdin(),
                submission.jar(),
                submission.in(),
                taskList)
            .filter(blob -> blob != null && blobs.has(blob))
            .toList();
    return CompletableFuture.supplyAsync(() -> blobs.store().put(request.body()), blockingExecutor)
        .thenApply(
            body -> Json.bytes(new Forwarded(clusterQueries.self(), request.query(), body, inputs)))
        .thenCompose(body ->
            clusterQueries.forward(
                home,
                ApiRequest.parse("POST", ROUTE, request.user(), request.idempotencyKey(), body),
                EXTRA_TIMEOUT));
  }

  /** Fetches the blobs, and rebuilds the client's request with this node as the home. */
  private CompletableFuture<ApiRequest> receive(ApiRequest request) {
    Forwarded forwarded = Json.parse(request.body(), Forwarded.class);
    return ClusterQueries.allOf(
            Stream.concat(Stream.of(forwarded.body()), forwarded.inputs().stream())
                .filter(blob -> !blobs.has(blob))
                .map(blob -> blobs.fetcher().fetch(forwarded.from(), blob).toCompletableFuture())
                .toList())
        .thenApplyAsync(
            _ ->
                new ApiRequest(
                        "POST",
                        List.of("jobs"),
                        forwarded.query(),
                        request.user(),
                        request.idempotencyKey(),
                        read(forwarded.body()))
                    .withParameter("home", clusterQueries.self().value()),
            blockingExecutor);
  }

  private byte[] read(Blob blob) {
    try (InputStream in = blobs.store().open(blob.sha256())) {
      return in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
