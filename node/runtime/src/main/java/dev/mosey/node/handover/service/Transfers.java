package dev.mosey.node.handover.service;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.handover.Transfer;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.software.CopyQueue;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Lets a request take as long as its files need. It is answered with 202, the client polls the
 * transfer, and then repeats the request with {@link #PARAMETER}. A job is therefore never
 * submitted after its client has gone.
 */
public final class Transfers {
  public static final String PARAMETER = "transfer";

  private static final int ACCEPTED = 202;
  private static final long POLL_MILLIS = 400;

  /** The slow part of a request. */
  public interface Work {
    /** Blocks, and returns the rest of the request, which must be safe to repeat. */
    Supplier<CompletableFuture<ApiResponse>> run(Transfer transfer) throws IOException;
  }

  private record Running(
      String user,
      Transfer transfer,
      CompletableFuture<Supplier<CompletableFuture<ApiResponse>>> rest) {}

  private final Executor blockingExecutor;
  private final Map<String, Running> byId = new ConcurrentHashMap<>();

  Transfers(Executor blockingExecutor) {
    this.blockingExecutor = blockingExecutor;
  }

  /** Waits briefly for the end of one of the user's transfers, and returns its progress. */
  public CompletableFuture<Transfer.View> progress(ApiRequest request, String id) {
    return poll(find(request, id).orElseThrow(Transfers::notFound));
  }

  private static ApiException notFound() {
    return ApiException.notFound("no such transfer", "repeat the request that started it");
  }

  private Optional<Running> find(ApiRequest request, String id) {
    return Optional.ofNullable(byId.get(id)).filter(found -> found.user().equals(request.user()));
  }

  private static CompletableFuture<Transfer.View> poll(Running running) {
    running.transfer().onPoll();
    return running
        .rest()
        .handle((_, _) -> true)
        .completeOnTimeout(false, POLL_MILLIS, TimeUnit.MILLISECONDS)
        .thenApply(running.transfer()::view);
  }

  /** Continues a repeated request. Returns empty if it must start over. */
  public Optional<CompletableFuture<ApiResponse>> resume(ApiRequest request) {
    return request.text(PARAMETER).flatMap(id -> find(request, id)).map(Transfers::respond);
  }

  /** Starts work that exchanges files with a home. */
  public CompletableFuture<ApiResponse> start(ApiRequest request, NodeName home, Work work) {
    Transfer transfer = Transfer.attended();
    Running running =
        new Running(
            request.user(),
            transfer,
            CompletableFuture.supplyAsync(() -> run(work, transfer, home), blockingExecutor));
    byId.put(transfer.id(), running);
    return respond(running);
  }

  private static Supplier<CompletableFuture<ApiResponse>> run(
      Work work, Transfer transfer, NodeName home) {
    try {
      return work.run(transfer);
    } catch (CopyException e) {
      throw ApiException.refused(e.reason(), e.hint());
    } catch (IOException e) {
      throw ApiException.unavailable(
          "cannot exchange files with " + home + ": " + CopyQueue.describe(e),
          "repeat the command; it continues where it stopped");
    }
  }

  private static CompletableFuture<ApiResponse> respond(Running running) {
    return poll(running)
        .thenCompose(view ->
            view.finished()
                ? running.rest().thenCompose(Supplier::get)
                : CompletableFuture.completedFuture(new ApiResponse(ACCEPTED, Json.bytes(view))));
  }

  /** Runs every few seconds. */
  void upkeep() {
    byId.values().removeIf(running -> running.transfer().isAbandoned());
  }
}
