package dev.mosey.node.gateway.handover;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.handover.CopyNotes;
import dev.mosey.node.handover.Handovers;
import dev.mosey.node.handover.StoredCopies;
import dev.mosey.node.handover.Transfer;
import dev.mosey.node.handover.service.Transfers;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Serves the routes that fetch or discard the results in a job's copy. */
final class ResultsApi {
  private static final int CONFLICT = 409;

  private record Reply(String id, long files, List<String> notes) {}

  private final JobsApi jobs;
  private final ClusterQueries cluster;
  private final Users users;
  private final StoredCopies stored;
  private final Handovers handovers;
  private final Transfers transfers;
  private final Executor blockingExecutor;

  ResultsApi(
      JobsApi jobs,
      ClusterQueries cluster,
      Users users,
      StoredCopies stored,
      Handovers handovers,
      Transfers transfers,
      Executor blockingExecutor) {
    this.jobs = jobs;
    this.cluster = cluster;
    this.users = users;
    this.stored = stored;
    this.handovers = handovers;
    this.transfers = transfers;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.post(
                "jobs/{id}/results",
                Permission.SELF,
                (request, captures) ->
                    transfers
                        .resume(request)
                        .orElseGet(() ->
                            jobs.requireAnywhere(TaskSelection.parse(captures.getFirst()))
                                .thenCompose(job -> receive(request, job))))
            .query("to", "to_id", Transfers.PARAMETER)
            .response(Schema.anyOf(Schema.published("results"), Schema.published("transfer")))
            .longRunning());
    api.add(
        Route.delete("jobs/{id}/results", Permission.OWNER, jobs.routeToHome(this::discard))
            .response(Schema.published("results"))
            .longRunning());
  }

  private static String requireCopy(JobView job) {
    String copy = CopyNotes.copyOf(job);
    if (copy == null) {
      throw ApiException.refused(
          job.id() + " does not work on a copy of your files",
          "only jobs that were submitted with --home do; for --out files, use 'mosq logs --to'");
    }
    return copy;
  }

  private CompletableFuture<ApiResponse> receive(ApiRequest request, JobView job) {
    String copy = requireCopy(job);
    NodeName home = NodeName.of(job.home());
    NodeName origin = job.options().get(OptionKey.COPIED_FROM).orElseThrow();
    String destination = request.text("to").orElse(null);
    if (destination == null && !cluster.isSelf(origin)) {
      throw new ApiException(
          CONFLICT,
          "not_origin",
          "the results of " + job.id() + " return to " + origin,
          "save them here with --to DIR");
    }
    if (job.options().get(OptionKey.RESULTS).orElse(null) == OptionKey.Results.DISCARDED) {
      throw ApiException.refused(
          "the results of " + job.id() + " were discarded before they had returned",
          "submit the job again");
    }
    if (destination != null && (!destination.startsWith("/") || destination.contains("\0"))) {
      throw ApiException.badRequest("'to' must be an absolute path");
    }
    return transfers.start(
        request,
        home,
        transfer -> {
          if (destination != null) {
            request.text("to_id").ifPresent(id -> requireSameMachine(job, destination, id));
          }
          return receive(job, home, copy, destination, transfer);
        });
  }

  /** A client of another machine's node would not find the files; blocks. */
  private void requireSameMachine(JobView job, String destination, String clientsId) {
    String id;
    try {
      id = users.callAs(job.user(), () -> DirectoryId.ofNearest(UserPath.of(destination)));
    } catch (IOException unknownUser) {
      id = null;
    }
    if (!clientsId.equals(id)) {
      throw ApiException.refused(
          cluster.self() + " cannot save the results, because it does not see your " + destination,
          "ask the node of this machine, or run the command on " + cluster.self());
    }
  }

  private Supplier<CompletableFuture<ApiResponse>> receive(
      JobView job, NodeName home, String copy, @Nullable String destination, Transfer transfer)
      throws IOException {
    Handovers.Received received =
        destination == null
            ? handovers.collect(home, copy, transfer)
            : handovers.fetch(
                home,
                copy,
                job.user(),
                new CopyRequest.Fetch(Objects.requireNonNull(job.cwd()), destination),
                transfer);
    ApiResponse response = ApiResponse.ok(new Reply(job.id(), received.files(), received.notes()));
    return () -> CompletableFuture.completedFuture(response);
  }

  private CompletableFuture<ApiResponse> discard(ApiRequest request, TaskSelection id) {
    return jobs.requireJob(id)
        .thenApplyAsync(
            job -> {
              try {
                stored.discard(requireCopy(job));
              } catch (CopyException e) {
                throw ApiException.refused(e.reason(), e.hint());
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
              return ApiResponse.ok(new Reply(job.id(), 0, List.of()));
            },
            blockingExecutor);
  }
}
