package dev.mosey.node.query;

import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.NullUnmarked;

/**
 * Calls the gateways of other nodes, so that any node can answer for the whole cluster. A call is
 * sent only once; if its outcome is unknown, the client retries with the same idempotency key.
 */
@NullUnmarked
public final class PeerGateways {

  private static final String TOO_LARGE = "too_large";

  private final Transport transport;
  private final Duration timeout;

  /** Starts at random, because a reply to the previous daemon must not complete a new call. */
  private final AtomicLong lastCallId =
      new AtomicLong(ThreadLocalRandom.current().nextLong(1L << 52));

  private final Map<Long, CompletableFuture<ApiResponse>> pendingCalls = new ConcurrentHashMap<>();

  public PeerGateways(Transport transport, Duration timeout) {
    this.transport = transport;
    this.timeout = timeout;
  }

  /**
   * Sends a request to another node. Fails with a 503 {@link ApiException} on timeout. {@code
   * extraTimeout} extends the timeout for long polls.
   */
  public CompletableFuture<ApiResponse> call(
      NodeName node, ApiRequest request, Duration extraTimeout) {
    if (request.body().length > SizeLimits.CALL_BYTES_MAX) {
      return CompletableFuture.failedFuture(
          new ApiException(
              413,
              TOO_LARGE,
              "the request is too large to forward to node " + node,
              "send the request directly to that node"));
    }
    long callId = lastCallId.incrementAndGet();
    CompletableFuture<ApiResponse> future = new CompletableFuture<>();
    pendingCalls.put(callId, future);
    transport.send(
        node,
        new Call(
            callId,
            request.user(),
            request.method(),
            request.target(),
            request.idempotencyKey(),
            request.body().length == 0 ? null : request.body()));
    return future
        .orTimeout(timeout.plus(extraTimeout).toMillis(), TimeUnit.MILLISECONDS)
        .handle((response, failure) -> {
          pendingCalls.remove(callId);
          if (failure instanceof TimeoutException) {
            throw ApiException.unavailable(
                "node " + node + " is not responding",
                "run 'mosctl status' to see which nodes are up");
          }
          return response;
        });
  }

  /** Completes a pending call. Late replies are dropped. */
  public void onReply(CallAnswer reply) {
    CompletableFuture<ApiResponse> future = pendingCalls.get(reply.call());
    if (future != null) {
      future.complete(
          new ApiResponse(reply.status(), reply.body() == null ? new byte[0] : reply.body()));
    }
  }

  /**
   * Returns true if the peer's response was too large to send, so that a smaller page must be
   * requested.
   */
  public static boolean isTooLarge(ApiResponse response) {
    return response.status() == 500
        && Json.parse(response.body(), Problem.class).code().equals(TOO_LARGE);
  }

  /** True if a call failed with the {@link #errorOf} a response that was too large. */
  static boolean isTooLarge(Throwable failure) {
    return failure instanceof ApiException error && error.problem().code().equals(TOO_LARGE);
  }

  /** Returns the error for a peer's unsuccessful response. */
  public static ApiException errorOf(NodeName node, ApiResponse response) {
    return isTooLarge(response)
        ? new ApiException(
            500,
            TOO_LARGE,
            "a response of node " + node + " is too large to forward",
            "run the command on " + node + ", or upgrade that node")
        : ApiException.unavailable("request to node " + node + " failed", /* hint= */ null);
  }

  /** Replies to another node's call. */
  public void reply(HostId caller, long callId, ApiResponse response) {
    ApiResponse boundedResponse =
        response.body().length <= SizeLimits.CALL_BYTES_MAX
            ? response
            : ApiResponse.of(
                new ApiException(
                        500,
                        TOO_LARGE,
                        "the response is too large to forward between nodes",
                        "query that node directly, or request a smaller page")
                    .problem());
    transport.send(
        caller.node(), new CallAnswer(callId, boundedResponse.status(), boundedResponse.body()));
  }
}
