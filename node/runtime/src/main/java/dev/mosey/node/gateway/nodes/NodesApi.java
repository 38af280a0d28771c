package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.GpuLoads;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.api.NodeView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Serves the routes that list nodes and choose the best ones. */
public final class NodesApi {

  private static final Schema STATUS_RESPONSE =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "node": {"type": "string"},
             "version": {"type": "string"},
             "members": {"type": "integer"},
             "cluster": {"type": "array", "items": {"type": "string"}}},
           "required": ["node", "version", "members", "cluster"]}
          """);

  private record LocalIdentity(String url, BooksId books) {
    static final LocalIdentity UNKNOWN = new LocalIdentity(null, null);
  }

  private volatile LocalIdentity localIdentity = LocalIdentity.UNKNOWN;
  private final PeerVersions versions = new PeerVersions();
  private final ActorQueries queries;
  private final NodeName self;
  private final FeaturesView.OfNode features;
  private final ClusterQueries clusterQueries;
  private final Predicate<MembershipView.Node> isAsleep;

  public NodesApi(
      ActorQueries queries,
      NodeName self,
      FeaturesView.OfNode features,
      ClusterQueries clusterQueries,
      Predicate<MembershipView.Node> isAsleep) {
    this.isAsleep = isAsleep;
    this.queries = queries;
    this.self = self;
    this.features = features;
    this.clusterQueries = clusterQueries;
  }

  /** Records the API's URL and the identity of the job records, once both are open. */
  public void onOpened(String url, BooksId books) {
    localIdentity = new LocalIdentity(url, books);
  }

  public void register(Api api) {

    api.add(
        Route.get("nodes", AUTHENTICATED, (request, captures) -> listNodes(request))
            .query("limit", "after")
            .response(Schema.published("node-list")));
    api.add(
        Route.get("nodes/best", AUTHENTICATED, (request, captures) -> findBestNodes(request))
            .query("memory_mb", "cores", "count")
            .response(Schema.published("best")));
    api.add(
        Route.get(
                "nodes/{name}",
                AUTHENTICATED,
                (request, captures) -> showNode(request, NodeName.of(captures.getFirst())))
            .response(Schema.published("node")));

    api.add(
        Route.get("status", AUTHENTICATED, (request, captures) -> status())
            .response(STATUS_RESPONSE));
  }

  private CompletableFuture<ApiResponse> status() {
    Map<String, Object> status = new LinkedHashMap<>();
    status.put("node", self);
    status.put("version", features.version());
    status.put(
        "members", clusterQueries.nodes().stream().filter(MembershipView.Node::member).count());
    status.put("cluster", clusterQueries.nodes().stream().map(MembershipView.Node::name).toList());
    return CompletableFuture.completedFuture(ApiResponse.ok(status));
  }

  private CompletableFuture<ApiResponse> listNodes(ApiRequest request) {
    return nodeViews(request)
        .thenApply(views ->
            ApiResponse.ok(
                request.page(views, NodeView::name, clusterQueries.connectivityProblems())));
  }

  private CompletableFuture<ApiResponse> showNode(ApiRequest request, NodeName name) {
    clusterQueries.node(name);
    return nodeViews(request)
        .thenApply(views ->
            ApiResponse.ok(
                views.stream()
                    .filter(view -> view.name().equals(name.value()))
                    .findFirst()
                    .orElseThrow()));
  }

  private CompletableFuture<List<NodeView>> nodeViews(ApiRequest request) {
    ApiRequest status = ApiRequest.get("/status").withUser(request.user());
    return versions
        .refresh(
            clusterQueries.nodes(), node -> clusterQueries.forward(node, status, Duration.ZERO))
        .thenCompose(_ -> nodeViews());
  }

  private CompletableFuture<List<NodeView>> nodeViews() {
    return queries
        .queryLoads(LoadSnapshot::of)
        .thenCombine(
            queries
                .queryScheduler(view ->
                    new LocalState(
                        view.isMigrationDisabled(),
                        view.isLocalMigrationDisabled(),
                        view.migrationGainSummary(),
                        view.marginFactor(),
                        Map.of()))
                .thenCombine(
                    queries.queryHome(HomeView::excludedHosts), LocalState::withExcludedHosts),
            (loads, localState) ->
                clusterQueries.nodes().stream()
                    .map(node -> toView(node, loads, localState))
                    .toList());
  }

  /** A copy of the load monitor's state that is safe to use outside the actor. */
  record LoadSnapshot(
      Map<NodeName, LoadReport> reports, List<String> readErrors, Map<String, Double> ages) {
    static LoadSnapshot of(LoadView view) {
      return new LoadSnapshot(
          view.reports().stream()
              .collect(
                  Collectors.toMap(report -> report.host().node(), report -> report, (a, b) -> a)),
          List.copyOf(view.readErrors()),
          ages(view.metrics()));
    }

    static Map<String, Double> ages(Map<String, Double> metrics) {
      Map<String, Double> ages = new LinkedHashMap<>();
      ages.put("average", metrics.get("mosey_load_age_average_seconds"));
      ages.put("maximal", metrics.get("mosey_load_age_max_seconds"));
      ages.put("expected", metrics.get("mosey_load_age_expected_seconds"));
      // Some ages are undefined in a two-node cluster, and JSON cannot represent NaN or infinity.
      ages.values().removeIf(age -> age == null || !Double.isFinite(age));
      return ages;
    }
  }

  /** The state reported by this node's scheduler and home. */
  private record LocalState(
      boolean migrationDisabled,
      boolean localMigrationDisabled,
      String migrationGainSummary,
      double marginFactor,
      Map<NodeName, String> excludedHosts) {
    LocalState withExcludedHosts(Map<NodeName, String> hosts) {
      return new LocalState(
          migrationDisabled, localMigrationDisabled, migrationGainSummary, marginFactor, hosts);
    }
  }

  private NodeView toView(MembershipView.Node node, LoadSnapshot loads, LocalState localState) {
    LoadReport report = loads.reports().get(node.name());
    boolean isSelf = node.name().equals(self);
    boolean isUp = isSelf || node.reachable();
    BooksId books =
        isSelf ? localIdentity.books() : node.hello() == null ? null : node.hello().books();
    Resources published = node.member() ? node.resources() : Resources.NONE;
    Map<String, Double> resources =
        isSelf ? features.resources() : published.withoutLabels().amounts();
    return new NodeView(
        node.name().value(),
        isUp ? "up" : "away",
        report == null ? null : report.mode(),
        isSelf ? localState.migrationDisabled() : null,
        isSelf ? localState.localMigrationDisabled() : null,
        report == null ? null : report.load(),
        report == null ? null : report.speed(),
        report == null ? null : report.cores(),
        report == null ? null : report.slots(),
        report == null ? null : report.running(),
        report == null ? null : report.memoryTotalMb(),
        report == null ? null : report.memoryFreeMb(),
        report == null ? null : report.swapTotalMb(),
        report == null ? null : report.swapFreeMb(),
        report == null ? null : report.pressure(),
        report == null ? null : report.waiting(),
        report == null ? null : report.ageMillis() / 1000.0,
        isSelf ? localIdentity.url() : node.hello() == null ? null : node.hello().httpUrl(),
        node.address(),
        isSelf ? features.supervision() : null,
        isSelf ? loads.readErrors() : null,
        NodeView.Books.of(books),
        isSelf ? features.version() : versions.versionOf(node),
        isUp || node.unreachableSinceMillis() == 0
            ? null
            : Instant.ofEpochMilli(node.unreachableSinceMillis()).toString(),
        isSelf ? localState.migrationGainSummary() : null,
        isSelf ? loads.ages() : null,
        localState.excludedHosts().get(node.name()),
        isSelf ? features.labels() : published.labels(),
        resources,
        isUp && report != null ? Mode.explain(report.mode()) : null,
        isSelf ? localState.marginFactor() : null,
        isUp && report != null ? allocated(report, resources) : null,
        isUp && report != null ? copying(report) : null,
        isUp && report != null ? GpuLoads.listIn(report.free()) : null,
        isUp && report != null ? NodeNote.GPU_FAULT.listIn(report.free()) : null,
        isUp && report != null ? String.join("", NodeNote.REASON.listIn(report.free())) : null,
        !isUp && node.shutDown() ? true : null,
        !isUp && isAsleep.test(node) ? true : null);
  }

  private static Map<String, Integer> copying(LoadReport report) {
    return CopyStatus.listIn(report.free()).stream()
        .filter(copy -> copy.state() == CopyStatus.State.COPYING)
        .collect(Collectors.toMap(CopyStatus::home, CopyStatus::percent, Math::max, TreeMap::new));
  }

  private static Map<String, Double> allocated(LoadReport report, Map<String, Double> namedTotals) {
    Map<String, Double> amounts = new TreeMap<>(namedTotals);
    amounts.putIfAbsent(Resources.CORES, (double) report.slots());
    amounts.putIfAbsent(Resources.MEMORY_MB, (double) report.memoryTotalMb());
    amounts.replaceAll((name, total) -> total - report.free().get(name));
    amounts.computeIfPresent(
        Resources.GPU, (_, amount) -> amount - report.free().get(GpuLoads.WITHHELD));
    amounts.values().removeIf(amount -> amount <= 0 || report.running() == 0);
    return amounts;
  }

  private CompletableFuture<ApiResponse> findBestNodes(ApiRequest request) {
    double memoryMb = request.number("memory_mb", 0, 0, Integer.MAX_VALUE);
    double cores = request.decimal("cores", 1, 0, 1_000_000);
    int count = (int) request.number("count", 1, 1, 1000);
    return queries
        .queryScheduler(
            view -> view.bestNodes(Resources.of(cores, memoryMb), count, Eligibility.ANY_NODE))
        .thenApply(choices -> ApiResponse.ok(Map.of("nodes", choices)));
  }
}
