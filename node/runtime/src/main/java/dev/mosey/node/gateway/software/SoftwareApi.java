package dev.mosey.node.gateway.software;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Route;
import dev.mosey.node.gateway.route.Schema;
import dev.mosey.node.software.CopyQueue;
import dev.mosey.node.software.DifferenceLog;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.node.user.Users;
import dev.mosey.policy.right.Permission;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves the routes for snapshots, and collects the notes about the software of this home's jobs.
 */
public final class SoftwareApi {
  private static final String DIFFERENCES = "local/systems/differences";
  private static final Duration CLEAR_TIMEOUT = Duration.ofMinutes(5);
  private static final Schema LIST = Schema.published("system-list");

  @JsonInclude(JsonInclude.Include.NON_NULL)
  private record CopyView(
      String node,
      String home,
      String snapshot,
      String state,
      int percent,
      boolean inUse,
      @Nullable Long files,
      @Nullable Long bytes,
      @Nullable String reason) {}

  private final SoftwareService service;
  private final ClusterQueries cluster;
  private final SnapshotAnnouncer announcer;
  private final FileWithdrawals withdrawals;
  private final DifferenceLog differences;
  private final boolean isDeputy;
  private final Executor blockingExecutor;

  /**
   * Creates the routes. A deputy has a lost home's name but not its software, so it takes no
   * snapshots.
   */
  public SoftwareApi(
      SoftwareService service,
      ActorQueries queries,
      ClusterQueries cluster,
      Path dataDirectory,
      boolean isDeputy,
      Executor blockingExecutor) {
    this.service = service;
    this.cluster = cluster;
    this.isDeputy = isDeputy;
    this.blockingExecutor = blockingExecutor;
    announcer = new SnapshotAnnouncer(service, queries, cluster, blockingExecutor);
    withdrawals = new FileWithdrawals(service, queries, cluster, blockingExecutor);
    differences = new DifferenceLog(dataDirectory.resolve("software-differences"));
  }

  public void register(Api api) {
    announcer.register(api);
    withdrawals.register(api);
    api.add(
        Route.get(
                "systems",
                Permission.AUTHENTICATED,
                (request, _) ->
                    cluster
                        .gather(
                            "/local/systems",
                            request.user(),
                            CompletableFuture.completedFuture(list()),
                            CopyView[].class)
                        .thenApply(ApiResponse::ok))
            .response(LIST));
    api.add(
        Route.post("systems/{name}/clear", Permission.ADMINISTRATOR, this::clear)
            .response(LIST)
            .longRunning());
    api.add(
        Route.localGet(
            "local/systems", (_, _) -> CompletableFuture.completedFuture(ApiResponse.ok(list()))));
    api.add(
        Route.localPost(
            DIFFERENCES,
            (request, _) -> {
              differences.add(Json.parse(request.body(), DifferenceLog.Difference.class));
              return CompletableFuture.completedFuture(ApiResponse.ok(Map.of()));
            }));
  }

  /** Returns the step of a submission that records the job's software. */
  public SoftwareChoice choice(Users users, Supplier<Boolean> hasDiskSpace) {
    return new SoftwareChoice(
        cluster.self(), isDeputy ? null : service, announcer::onSubmitted, users, hasDiskSpace);
  }

  /** Runs every few seconds. */
  public void upkeep() {
    blockingExecutor.execute(differences::save);
    if (!isDeputy) {
      announcer.announce();
      withdrawals.upkeep();
      if (service.store().exists()) {
        service.expire();
      }
    }
  }

  /** Saves the latest notes; blocks. */
  public void close() {
    differences.save();
  }

  /** Tells a home that this host has other programs. */
  public CompletableFuture<ApiResponse> report(NodeName home, DifferenceLog.Difference difference) {
    return cluster.forward(
        home, ApiRequest.post("/" + DIFFERENCES).withBody(Json.bytes(difference)), Duration.ZERO);
  }

  /** Adds the note about software to a job of this home. An array's tasks do not repeat it. */
  public JobView withNote(JobView job) {
    ProcessId id = ProcessId.parse(job.id());
    Snapshot snapshot =
        job.options().snapshot() == null ? null : service.store().find(job.options().snapshot());
    String note =
        snapshot != null && !snapshot.capturedId().equals(snapshot.id())
            ? changeNote(snapshot)
            : differences.noteOf(id.job(), job.slurm() != null);
    return note == null || id.isElement()
        ? job
        : JobViewBuilder.builder(job)
            .note(job.note() == null ? note : job.note() + "; " + note)
            .build();
  }

  private static String changeNote(Snapshot snapshot) {
    return snapshot.lacksWithdrawnFiles()
        ? "files that are private on " + snapshot.home() + " were withdrawn from the job's software"
        : "the software of "
            + snapshot.home()
            + " has changed since the submission, and tasks may have used newer versions";
  }

  private List<CopyView> list() {
    return service.queue().report().stream()
        .sorted(Comparator.comparing(CopyStatus::home))
        .map(this::toView)
        .toList();
  }

  private CopyView toView(CopyStatus copy) {
    Snapshot stored = service.store().find(copy.snapshot());
    return new CopyView(
        cluster.self().value(),
        copy.home(),
        copy.snapshot(),
        copy.state().name().toLowerCase(Locale.ROOT),
        copy.percent(),
        service.pins().isPinned(copy.snapshot()),
        stored == null ? null : stored.files(),
        stored == null ? null : stored.bytes(),
        service.queue().failureOf(copy.snapshot()));
  }

  private CompletableFuture<ApiResponse> clear(ApiRequest request, List<String> captures) {
    NodeName node = NodeName.of(captures.getFirst());
    if (!cluster.isSelf(node)) {
      return cluster.forward(node, request, CLEAR_TIMEOUT);
    }
    CompletableFuture<?> pinsUpdated =
        isDeputy ? CompletableFuture.completedFuture(null) : announcer.announce();
    return pinsUpdated.thenApplyAsync(
        _ -> {
          try {
            try {
              withdrawNow();
            } finally {
              service.clear();
            }
          } catch (IOException e) {
            throw ApiException.refused(
                "cannot clear the snapshots on " + node + ": " + CopyQueue.describe(e));
          }
          return ApiResponse.ok(Page.of(list()));
        },
        blockingExecutor);
  }

  private void withdrawNow() throws IOException {
    if (isDeputy) {
      return;
    }
    withdrawals.reset();
    try {
      withdrawals.advance().join();
    } catch (CompletionException e) {
      throw new IOException(CopyQueue.describe(Objects.requireNonNullElse(e.getCause(), e)), e);
    }
  }
}
