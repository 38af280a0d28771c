package dev.mosey.node.snapshot;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;

/**
 * Tells the hosts which snapshots this home's jobs need. Each announcement replaces the last, and
 * is repeated while it names a snapshot, so hosts recover from failures and restarts.
 */
public final class SnapshotAnnouncer {
  private static final String ROUTE = "local/systems/needed";

  /** Covers the time until a job is in the job records. */
  private static final long SUBMISSION_NANOS = Duration.ofSeconds(2).toNanos();

  /**
   * A partner learns only the ids of withheld snapshots, so that it can report why it lacks them.
   */
  private record Announcement(NodeName home, List<Snapshot> snapshots, Set<String> withheld) {}

  private final SoftwareService service;
  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final Executor blockingExecutor;

  /** Hosts get these snapshots even if the jobs have finished, so that the next job can spread. */
  private final Map<String, Long> submittedNanos = new ConcurrentHashMap<>();

  private volatile Set<String> announced = Set.of();
  private volatile boolean hasReadJobs;

  SnapshotAnnouncer(
      SoftwareService service,
      ActorQueries queries,
      ClusterQueries cluster,
      Executor blockingExecutor) {
    this.service = service;
    this.queries = queries;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            ROUTE,
            (request, _) -> {
              Announcement announcement = Json.parse(request.body(), Announcement.class);
              service.pins().setNeeded(announcement.home(), idsOf(announcement.snapshots()));
              announcement
                  .snapshots()
                  .forEach(snapshot -> service.fetch(announcement.home(), snapshot));
              announcement.withheld().forEach(id -> service.markWithheld(announcement.home(), id));
              return CompletableFuture.completedFuture(ApiResponse.ok(Map.of()));
            }));
  }

  private static Set<String> idsOf(List<Snapshot> snapshots) {
    return snapshots.stream().map(Snapshot::id).collect(Collectors.toSet());
  }

  /** Starts to store and distribute a new job's snapshot. */
  public void onSubmitted(String id) {
    if (submittedNanos.put(id, System.nanoTime()) == null && !announced.contains(id)) {
      announce();
    }
  }

  private void onCaptured(String id) {
    if (service.store().find(id) != null) {
      submittedNanos.put(id, System.nanoTime());
      announce();
    }
  }

  /** Completes when the hosts have answered or failed to. */
  CompletableFuture<?> announce() {
    if (hasReadJobs && !service.store().exists()) {
      return CompletableFuture.completedFuture(null);
    }
    Map<String, Boolean> needed = new TreeMap<>();
    submittedNanos
        .entrySet()
        .removeIf(entry -> System.nanoTime() - entry.getValue() > SUBMISSION_NANOS);
    submittedNanos.keySet().forEach(id -> needed.put(id, true));
    return queries
        .queryHome(HomeView::snapshotsInUse)
        .thenAccept(needed::putAll)
        .thenCompose(_ -> queries.queryLoads(view -> new Tunes(view.tuneSet()).partners()))
        .thenComposeAsync(partners -> send(needed, partners), blockingExecutor);
  }

  /** The map tells whether a snapshot is of this machine, which can then capture it. */
  private CompletableFuture<?> send(Map<String, Boolean> needed, Partners partners) {
    hasReadJobs = true;
    service.pins().setNeeded(cluster.self(), needed.keySet());
    List<Snapshot> ready = new ArrayList<>();
    for (String id : needed.keySet()) {
      Snapshot snapshot = service.store().use(id);
      if (snapshot != null) {
        ready.add(snapshot);
      } else if (needed.getOrDefault(id, false) && !service.queue().isUnderWay(id)) {
        service.capture(id).thenRun(() -> onCaptured(id));
      }
    }
    if (ready.isEmpty() && announced.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    announced = idsOf(ready);
    Announcement full = new Announcement(cluster.self(), ready, Set.of());
    Announcement forPartners =
        service.settings().copyToPartners()
            ? full
            : new Announcement(cluster.self(), List.of(), idsOf(ready));
    return ClusterQueries.allOf(
        cluster.nodes().stream()
            .filter(this::isHost)
            .map(MembershipView.Node::name)
            .filter(host -> partners.denialReason(cluster.self(), host) == null)
            .map(host ->
                send(
                    host,
                    partners.clusterOf(host).equals(partners.clusterOf(cluster.self()))
                        ? full
                        : forPartners))
            .toList());
  }

  private CompletableFuture<NodeName> send(NodeName host, Announcement announcement) {
    return CompletableFuture.completedFuture(
            ApiRequest.post("/" + ROUTE).withBody(Json.bytes(announcement)))
        .thenCompose(request -> cluster.forward(host, request, Duration.ZERO))
        .handle((_, _) -> host);
  }

  private boolean isHost(MembershipView.Node node) {
    return node.reachable()
        && !cluster.isSelf(node.name())
        && node.resources().get(Resources.VERSION_0_3) > 0
        && node.resources().get(Resources.NODE_CORES) > 0;
  }
}
