package dev.mosey.node.gateway.handover;

import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.handover.service.HandoverService;
import dev.mosey.node.handover.service.Transfers;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.user.Users;
import dev.mosey.policy.right.Permission;
import java.util.concurrent.Executor;

/** Adds the routes for the transfers, results and trash of jobs with another home. */
public final class HandoverApi {
  private HandoverApi() {}

  public static void register(
      Api api,
      HandoverService copies,
      JobsApi jobs,
      ClusterQueries cluster,
      Users users,
      Executor blockingExecutor) {
    Transfers transfers = copies.transfers();
    api.add(
        Route.get(
                "transfers/{transfer}",
                Permission.AUTHENTICATED,
                (request, captures) ->
                    transfers.progress(request, captures.getFirst()).thenApply(ApiResponse::ok))
            .response(Schema.published("transfer"))
            .longRunning());
    new ResultsApi(
            jobs, cluster, users, copies.stored(), copies.handovers(), transfers, blockingExecutor)
        .register(api);
    new ReturningApi(cluster, copies.stored(), copies.handovers(), blockingExecutor).register(api);
    new TrashApi(copies.trash(), blockingExecutor).register(api);
  }
}
