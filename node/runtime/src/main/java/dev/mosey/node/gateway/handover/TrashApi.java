package dev.mosey.node.gateway.handover;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.handover.UserTrash;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.right.Permission;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Serves the files that returned results have replaced on this machine, to their owner. */
final class TrashApi {
  private record Reply(List<UserTrash.Item> items) {}

  private interface Action {
    List<UserTrash.Item> run() throws IOException;
  }

  private final UserTrash trash;
  private final Executor blockingExecutor;

  TrashApi(UserTrash trash, Executor blockingExecutor) {
    this.trash = trash;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.get(
                "trash",
                Permission.AUTHENTICATED,
                (request, _) -> respond(() -> trash.list(request.user())))
            .response(Schema.published("trash"))
            .longRunning());
    api.add(
        Route.post("trash/restore", Permission.AUTHENTICATED, (request, _) -> restore(request))
            .query("path", "batch")
            .response(Schema.published("trash"))
            .longRunning());
    api.add(
        Route.delete(
                "trash",
                Permission.AUTHENTICATED,
                (request, _) -> respond(() -> trash.empty(request.user())))
            .response(Schema.published("trash"))
            .longRunning());
  }

  private CompletableFuture<ApiResponse> restore(ApiRequest request) {
    String path = request.text("path").orElse("");
    if (!path.startsWith("/") || path.contains("\0")) {
      throw ApiException.badRequest("'path' must be an absolute path");
    }
    String directory = path.replaceFirst("/+$", "");
    return respond(
        () -> trash.restore(request.user(), directory, request.text("batch").orElse("")));
  }

  private CompletableFuture<ApiResponse> respond(Action action) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return ApiResponse.ok(new Reply(action.run()));
          } catch (CopyException e) {
            throw ApiException.refused(e.reason(), e.hint());
          } catch (IOException e) {
            throw ApiException.refused("cannot use the trash: " + e.getMessage(), "try again");
          }
        },
        blockingExecutor);
  }
}
