package dev.mosey.node.gateway.doctor;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.DirectoryVerifier;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.doctor.Diagnosis;
import dev.mosey.policy.doctor.NodeFacts;
import dev.mosey.policy.doctor.NodeSurvey;
import dev.mosey.policy.doctor.NodeSurvey.ClockOffset;
import dev.mosey.policy.doctor.NodeSurvey.Contact;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.api.FeaturesView.OfNode;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Serves {@code GET doctor}. The first round of calls reads each node's features, clock and network
 * mounts. The second asks every node about the same users and mount points.
 */
public final class DoctorApi {
  private static final String OVERVIEW = "local/doctor/overview";
  private static final String FACTS = "local/doctor/facts";
  private static final Duration OVERVIEW_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(3));
  private static final Duration FACTS_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(12));
  private static final int CLOCK_SAMPLES = 3;

  /** Keeps a node's facts within the size limit of a call. */
  private static final int SUBJECTS_MAX = 200;

  private record Overview(long epochMillis, List<String> networkMounts, int testPort) {}

  private final ClusterQueries clusterQueries;
  private final FactCollector collector;
  private final DirectoryVerifier verifier;
  private final InstantSource clock;
  private final Executor blockingExecutor;
  private final RandomPort randomPort = new RandomPort();
  private volatile Api localApi;

  public DoctorApi(
      ClusterQueries clusterQueries,
      FactCollector collector,
      DirectoryVerifier verifier,
      InstantSource clock,
      Executor blockingExecutor) {
    this.clusterQueries = clusterQueries;
    this.collector = collector;
    this.verifier = verifier;
    this.clock = clock;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api) {
    localApi = api;
    api.add(
        Route.get(
                "doctor",
                Permission.AUTHENTICATED,
                (request, captures) -> respond(() -> diagnose(request)))
            .query("directory")
            .response(Schema.published("doctor"))
            .longRunning());
    api.add(
        Route.localGet(
            OVERVIEW,
            (request, captures) ->
                respond(() ->
                    new Overview(
                        clock.millis(),
                        collector.networkMounts().stream().limit(SUBJECTS_MAX).toList(),
                        hasRemotePeers() ? randomPort.open() : 0))));
    api.add(
        Route.localPost(
            FACTS,
            (request, captures) ->
                respond(() ->
                    collector.collect(
                        Json.parse(request.body(), FactCollector.Query.class), peers()))));
  }

  private CompletableFuture<ApiResponse> respond(Supplier<?> body) {
    return CompletableFuture.supplyAsync(() -> ApiResponse.ok(body.get()), blockingExecutor);
  }

  private List<MembershipView.Node> peers() {
    return clusterQueries.nodes().stream()
        .filter(node -> !clusterQueries.isSelf(node.name()))
        .toList();
  }

  private boolean hasRemotePeers() {
    return peers().stream()
        .anyMatch(peer ->
            peer.reachable() && !NodeAddress.isLoopback(NodeAddress.parse(peer.address()).host()));
  }

  private Diagnosis diagnose(ApiRequest request) {

    List<MembershipView.Node> nodes = new ArrayList<>(peers());
    nodes.addFirst(clusterQueries.node(clusterQueries.self()));
    Set<String> networkPaths = new ConcurrentSkipListSet<>();
    Map<String, Integer> testPorts = new ConcurrentHashMap<>();
    List<NodeSurvey> overviews =
        inParallel(nodes, node -> readOverview(node, networkPaths, testPorts));
    List<String> users =
        !collector.isMultiUser()
            ? List.of()
            : Stream.concat(Stream.of(request.user()), collector.knownUsers().stream())
                .filter(user -> !user.equals("root"))
                .distinct()
                .limit(SUBJECTS_MAX)
                .toList();
    FactCollector.Query query =
        new FactCollector.Query(
            users, networkPaths.stream().limit(SUBJECTS_MAX).toList(), testPorts);
    List<NodeSurvey> surveys = inParallel(overviews, node -> addFacts(node, query));
    // This comparison has a short timeout, so it comes after the nodes have cached the account.
    List<Diagnosis.Directory> directories =
        request.text("directory").map(path -> compare(request.user(), path)).stream().toList();
    Map<String, MachineCompatibility> machines = new TreeMap<>();
    for (MembershipView.Node node : nodes) {
      machines.compute(
          node.name().value(), (_, _) -> MachineCompatibility.fromResources(node.resources()));
    }
    List<String> problems = new ArrayList<>(clusterQueries.connectivityProblems());
    // A node with another key has a finding of its own.
    nodes.forEach(
        node -> problems.remove(JoinReasons.otherKey(node.name(), node.address()).text()));
    return Diagnosis.of(surveys, directories, problems, machines);
  }

  private <T> List<NodeSurvey> inParallel(List<T> nodes, Function<T, NodeSurvey> step) {
    return ClusterQueries.allOf(
            nodes.stream()
                .map(
                    node -> CompletableFuture.supplyAsync(() -> step.apply(node), blockingExecutor))
                .toList())
        .join();
  }

  private NodeSurvey readOverview(
      MembershipView.Node node, Set<String> networkPaths, Map<String, Integer> testPorts) {
    String name = node.name().value();
    if (!node.reachable() && !clusterQueries.isSelf(node.name())) {
      return NodeSurvey.unchecked(
          name,
          clusterQueries.hasOtherKey(node) ? Contact.OTHER_KEY : Contact.UNREACHABLE,
          /* features= */ null);
    }
    OfNode features = null;
    try {
      features = call(name, ApiRequest.get("/local/features"), OVERVIEW_TIMEOUT, OfNode[].class)[0];
      List<ClockOffset> samples = new ArrayList<>();
      while (samples.size() < CLOCK_SAMPLES) {
        long sentMillis = clock.millis();
        Overview overview =
            call(name, ApiRequest.get("/" + OVERVIEW), OVERVIEW_TIMEOUT, Overview.class);
        long halfRoundTrip = Math.abs(clock.millis() - sentMillis) / 2;
        samples.add(
            new ClockOffset(overview.epochMillis() - sentMillis - halfRoundTrip, halfRoundTrip));
        networkPaths.addAll(overview.networkMounts());
        testPorts.put(name, features.roles().contains("host") ? overview.testPort() : 0);
      }
      ClockOffset offset =
          Collections.min(samples, Comparator.comparingLong(ClockOffset::uncertaintyMillis));
      return new NodeSurvey(name, Contact.ANSWERED, features, offset, /* facts= */ null);
    } catch (ApiException | CompletionException e) {
      boolean lacksRoute = e instanceof ApiException error && error.problem().status() == 404;
      return NodeSurvey.unchecked(name, lacksRoute ? Contact.TOO_OLD : Contact.NO_ANSWER, features);
    }
  }

  private NodeSurvey addFacts(NodeSurvey node, FactCollector.Query query) {
    if (node.contact() != Contact.ANSWERED) {
      return node;
    }
    try {
      NodeFacts facts =
          call(
              node.name(),
              ApiRequest.post("/" + FACTS).withBody(Json.bytes(query)),
              FACTS_TIMEOUT,
              NodeFacts.class);
      return new NodeSurvey(node.name(), node.contact(), node.features(), node.clock(), facts);
    } catch (ApiException | CompletionException e) {
      return NodeSurvey.unchecked(node.name(), Contact.NO_ANSWER, node.features());
    }
  }

  private <T> T call(String name, ApiRequest request, Duration timeout, Class<T> type) {
    NodeName node = NodeName.of(name);
    ApiResponse response =
        (clusterQueries.isSelf(node)
                ? localApi.handle(request)
                : clusterQueries.forward(node, request, timeout))
            .join();
    if (response.status() != 200) {
      throw new ApiException(
          response.status(), "failed", "request to node " + name + " failed", /* hint= */ null);
    }
    return Json.parse(response.body(), type);
  }

  private Diagnosis.Directory compare(String user, String path) {
    if (!path.startsWith("/") || path.indexOf(0) >= 0) {
      throw ApiException.badRequest("invalid directory: expected an absolute path");
    }
    String id = verifier.idOf(user, path);
    if (id == null) {
      throw ApiException.refused(
          "%s is not a directory that jobs of %s can use on %s"
              .formatted(path, user, clusterQueries.self()),
          "name an existing directory, as a user who may run jobs");
    }
    Map<String, Verdict> verdicts = new HashMap<>();
    verifier
        .check(user, path, id, clusterQueries.nodeNames())
        .forEach((node, finding) -> verdicts.put(node.value(), finding.verdict()));
    return new Diagnosis.Directory(path, clusterQueries.self().value(), verdicts);
  }
}
