package dev.mosey.node.snapshot;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.software.CopyQueue;
import dev.mosey.node.software.DifferenceLog;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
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
import org.jspecify.annotations.Nullable;

/**
 * Keeps other nodes supplied with this home's snapshots, and collects the notes about the software
 * of this home's jobs.
 */
public final class ClusterSoftware {
  private static final String DIFFERENCES = "local/systems/differences";

  /** A snapshot that a node stores or is fetching. */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record SnapshotView(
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
   * Creates the service. A deputy has a lost home's name but not its software, so it takes no
   * snapshots.
   */
  public ClusterSoftware(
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

  /** Adds the routes that other nodes call. */
  public void register(Api api) {
    announcer.register(api);
    withdrawals.register(api);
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

  /** Returns null on a deputy, which takes no snapshots. */
  public @Nullable SoftwareService ownService() {
    return isDeputy ? null : service;
  }

  public SnapshotAnnouncer announcer() {
    return announcer;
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

  public List<SnapshotView> list() {
    return service.queue().report().stream()
        .sorted(Comparator.comparing(CopyStatus::home))
        .map(this::toView)
        .toList();
  }

  private SnapshotView toView(CopyStatus status) {
    Snapshot stored = service.store().find(status.snapshot());
    return new SnapshotView(
        cluster.self().value(),
        status.home(),
        status.snapshot(),
        status.state().name().toLowerCase(Locale.ROOT),
        status.percent(),
        service.pins().isPinned(status.snapshot()),
        stored == null ? null : stored.files(),
        stored == null ? null : stored.bytes(),
        service.queue().failureOf(status.snapshot()));
  }

  /** Deletes this node's unused snapshots. */
  public CompletableFuture<Void> clear() {
    CompletableFuture<?> pinsUpdated =
        isDeputy ? CompletableFuture.completedFuture(null) : announcer.announce();
    return pinsUpdated.thenAcceptAsync(
        _ -> {
          try {
            try {
              withdrawNow();
            } finally {
              service.clear();
            }
          } catch (IOException e) {
            throw ApiException.refused(
                "cannot clear the snapshots on " + cluster.self() + ": " + CopyQueue.describe(e));
          }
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
