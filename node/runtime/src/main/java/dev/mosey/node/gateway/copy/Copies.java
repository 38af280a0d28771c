package dev.mosey.node.gateway.copy;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Route;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Wires the parts of a node that deal with copies. */
public final class Copies {
  private final StoredCopies stored;
  private final Handovers handovers;
  private final SnapshotHandover snapshots;
  private final Transfers transfers;
  private final OmissionReports omissions;
  private final Users users;
  private final ClusterQueries cluster;
  private final Executor blockingExecutor;

  public Copies(
      Path dataDirectory,
      FileService files,
      SoftwareService software,
      Users users,
      ActorQueries queries,
      ClusterQueries cluster,
      Executor blockingExecutor) {
    this.users = users;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
    stored =
        new StoredCopies(
            dataDirectory.resolve("copy-states"),
            files.copyHelpers(),
            users,
            queries,
            cluster,
            blockingExecutor);
    handovers =
        new Handovers(
            cluster.self(),
            dataDirectory.resolve("handovers"),
            files.copyHelpers(),
            files.streams());
    snapshots = new SnapshotHandover(software, cluster);
    transfers = new Transfers(blockingExecutor);
    omissions = new OmissionReports(stored, queries, cluster, blockingExecutor);
    files.mounts().onOmittedPath(omissions::report);
  }

  public void register(Api api, JobsApi jobs) {
    snapshots.register(api);
    transfers.register(api);
    omissions.register(api);
    new ResultsApi(jobs, cluster, users, stored, handovers, transfers, blockingExecutor)
        .register(api);
    api.add(
        Route.localPost(
            StoredCopies.RESULTS_READY,
            (request, _) ->
                CompletableFuture.supplyAsync(
                    () ->
                        onResultsReady(Json.parse(request.body(), StoredCopies.ResultsReady.class)),
                    blockingExecutor)));
  }

  private ApiResponse onResultsReady(StoredCopies.ResultsReady notice) {
    try {
      handovers.onResultsReady(notice.home(), notice.copy());
      return ApiResponse.ok(Map.of());
    } catch (CopyException e) {
      throw ApiException.refused(e.reason() + "; " + e.hint());
    }
  }

  public StoredCopies stored() {
    return stored;
  }

  public Handovers handovers() {
    return handovers;
  }

  public SnapshotHandover snapshots() {
    return snapshots;
  }

  public Transfers transfers() {
    return transfers;
  }

  /** Adds the state of its copy to a job of this home. */
  public JobView withState(JobView job) {
    StoredCopy copy = stored.find(CopyNotes.copyOf(job));
    return copy == null ? job : CopyNotes.apply(job, copy.state());
  }

  /** Runs every few seconds. */
  public void upkeep() {
    stored.upkeep();
    transfers.upkeep();
  }
}
