package dev.mosey.node.gateway;

import dev.mosey.node.cluster.Transport;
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
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Calls the gateways of other nodes, so that any node can answer for the whole cluster. A call is
 * sent only once; if its outcome is unknown, the client retries with the same idempotency key.
 */
final class PeerGateways {
  /** The maximum body size of a call or reply, which keeps the framed message under 64 KiB. */
  static final int BODY_BYTES_MAX = 48 * 1024;

  private static final String TOO_LARGE = "too_large";

  private final Transport post;
  private final Duration timeout;
  private final AtomicLong calls = new AtomicLong();
  private final Map<Long, CompletableFuture<ApiResponse>> pending = new ConcurrentHashMap<>();

  PeerGateways(Transport post, Duration timeout) {
    this.post = post;
    this.timeout = timeout;
  }

  /**
   * Sends a request to another node. Fails with a 503 {@link ApiException} on timeout. {@code
   * patience} extends the timeout for long polls.
   */
  CompletableFuture<ApiResponse> call(NodeName node, ApiRequest request, Duration patience) {
    if (request.body().length > BODY_BYTES_MAX) {
      return CompletableFuture.failedFuture(
          new ApiException(
              413,
              TOO_LARGE,
              "the request is too large to forward to node " + node,
              "send the request directly to that node"));
    }
    long call = calls.incrementAndGet();
    CompletableFuture<ApiResponse> answer = new CompletableFuture<>();
    pending.put(call, answer);
    post.send(
        node,
        new Call(
            call,
            request.user(),
            request.method(),
            request.target(),
            request.key(),
            request.body().length == 0 ? null : request.body()));
    return answer
        .orTimeout(timeout.plus(patience).toMillis(), TimeUnit.MILLISECONDS)
        .handle(
            (response, failure) -> {
              pending.remove(call);
              if (failure instanceof TimeoutException) {
                throw ApiException.away(
                    "node " + node + " is not responding",
                    "run 'mosctl status' to see which nodes are up");
              }
              return response;
            });
  }

  /** Completes a pending call. Late replies are dropped. */
  void answered(CallAnswer answer) {
    CompletableFuture<ApiResponse> waiting = pending.get(answer.call());
    if (waiting != null) {
      waiting.complete(
          new ApiResponse(answer.status(), answer.body() == null ? new byte[0] : answer.body()));
    }
  }

  /**
   * Returns true if the peer's response was too large to send, so that a smaller page must be
   * requested.
   */
  static boolean isTooLarge(ApiResponse answer) {
    return answer.status() == 500
        && Json.parse(answer.body(), Problem.class).code().equals(TOO_LARGE);
  }

  /** Replies to another node's call. */
  void answer(HostId caller, long call, ApiResponse response) {
    ApiResponse sent =
        response.body().length <= BODY_BYTES_MAX
            ? response
            : ApiResponse.of(
                new ApiException(
                        500,
                        TOO_LARGE,
                        "the response is too large to forward between nodes",
                        "query that node directly, or request a smaller page")
                    .problem());
    post.send(caller.node(), new CallAnswer(call, sent.status(), sent.body()));
  }
}
