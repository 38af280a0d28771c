package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.GatewaySettings;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.policy.balance.LinkRefresh;
import dev.mosey.protocol.api.LinkView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the cost of migrating between nodes and reports it to the scheduler. Links are measured
 * one at a time, on request and periodically in the background.
 */
public final class LinksApi {
  private static final Logger LOG = LoggerFactory.getLogger(LinksApi.class);
  private static final Duration MEASURE_TIMEOUT = Duration.ofMinutes(2);
  private static final int ROUND_TRIPS = 5;
  private static final double NANOS_PER_SECOND = 1e9;

  private static final Schema MEASURE_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "from": {
               "description": "Source node (default: the node that receives the request)",
               "type": "string"},
             "to": {
               "description": "Target nodes (default: all other reachable nodes)",
               "type": "array",
               "items": {"type": "string"}}},
           "additionalProperties": false}
          """);

  private final ActorQueries queries;

  /** The number of links in one response between nodes. */
  private static final int PAGE_SIZE = 100;

  private final ClusterQueries clusterQueries;
  private final NodeName self;
  private final LinkProbe probe;
  private final GatewaySettings.Links settings;
  private final InstantSource clock;
  private final Executor blockingExecutor;

  /** Concurrent measurements would distort each other. */
  private final ReentrantLock measurementLock = new ReentrantLock();

  public LinksApi(
      ActorQueries queries,
      ClusterQueries clusterQueries,
      NodeName self,
      LinkProbe probe,
      GatewaySettings.Links settings,
      InstantSource clock,
      Executor blockingExecutor) {
    this.queries = queries;
    this.clusterQueries = clusterQueries;
    this.self = self;
    this.probe = probe;
    this.settings = settings;
    this.clock = clock;
    this.blockingExecutor = blockingExecutor;
  }

  /**
   * The links to measure. By default, these are the links from this node to all other reachable
   * nodes.
   */
  private record MeasureRequest(String from, List<String> to) {
    static final MeasureRequest DEFAULTS = new MeasureRequest(null, null);
  }

  private record ProbeRequest(String from, Blob blob) {}

  public void register(Api api) {
    api.add(
        Route.get("links", AUTHENTICATED, (request, captures) -> listLinks(request))
            .response(Schema.published("link-list")));
    api.add(
        Route.localGet("local/links", (request, captures) -> listLocalPage(request))
            .query("after"));
    api.add(
        Route.post("links", ADMINISTRATOR, (request, captures) -> measure(request))
            .request(MEASURE_REQUEST)
            .response(Schema.published("link-list"))
            .longRunning());
    api.add(
        Route.localGet(
            "local/echo",
            (request, captures) -> CompletableFuture.completedFuture(ApiResponse.ok(Map.of()))));
    api.add(
        Route.localPost(
            "local/probe",
            (request, captures) -> receiveProbe(request.parseBody(ProbeRequest.class))));
  }

  /**
   * Returns a page of this node's links, sorted by target. The full list may not fit into one
   * response between nodes.
   */
  private CompletableFuture<ApiResponse> listLocalPage(ApiRequest request) {
    String after = request.text("after").orElse("");
    return localLinks()
        .thenApply(links ->
            links.stream()
                .filter(link -> link.to().compareTo(after) > 0)
                .sorted(Comparator.comparing(LinkView::to))
                .limit(PAGE_SIZE)
                .toList())
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<List<LinkView>> localLinks() {
    return queries.queryScheduler(view -> List.copyOf(view.links()));
  }

  private CompletableFuture<ApiResponse> listLinks(ApiRequest request) {
    return clusterQueries
        .gather(
            "/local/links", request.user(), localLinks(), LinkView[].class, PAGE_SIZE, LinkView::to)
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<ApiResponse> measure(ApiRequest request) {
    MeasureRequest measureRequest =
        request.body().length == 0
            ? MeasureRequest.DEFAULTS
            : request.parseBody(MeasureRequest.class);
    NodeName source = measureRequest.from() == null ? self : NodeName.of(measureRequest.from());
    List<NodeName> targets = new ArrayList<>();
    if (measureRequest.to() == null) {
      targets.addAll(reachablePeers());
      targets.remove(source);
    } else {
      measureRequest
          .to()
          .forEach(name -> targets.add(clusterQueries.node(NodeName.of(name)).name()));
    }
    if (targets.contains(source)) {
      throw ApiException.badRequest("cannot measure a link from " + source + " to itself");
    }
    if (!clusterQueries.isSelf(source)) {
      return clusterQueries.forward(
          source, request, MEASURE_TIMEOUT.multipliedBy(Math.max(1, targets.size())));
    }
    return CompletableFuture.supplyAsync(
        () -> ApiResponse.ok(Page.of(targets.stream().map(this::measureLink).toList())),
        blockingExecutor);
  }

  private List<NodeName> reachablePeers() {
    return clusterQueries.nodes().stream()
        .filter(node -> node.reachable() && !clusterQueries.isSelf(node.name()))
        .map(MembershipView.Node::name)
        .toList();
  }

  /** Measures one link, reports it to the scheduler and returns the link's updated view. Blocks. */
  private LinkView measureLink(NodeName target) {
    measurementLock.lock();
    try {
      double roundTrip = measureRoundTrip(target);
      LinkProbe.WriteTiming writeTiming = probe.measureWrite(settings.bytes());
      LinkProbe.FetchTiming fetchTiming;
      try {
        byte[] body = Json.bytes(new ProbeRequest(self.value(), writeTiming.blob()));
        ApiRequest request = ApiRequest.post("/local/probe").withBody(body);
        fetchTiming = Json.parse(call(target, request).body(), LinkProbe.FetchTiming.class);
      } finally {
        probe.delete(writeTiming.blob());
      }
      LinkMeasurement link =
          new LinkMeasurement(
              roundTrip,
              fetchTiming.startSeconds(),
              settings.bytes() / writeTiming.seconds(),
              settings.bytes() / fetchTiming.carrySeconds(),
              settings.bytes() / fetchTiming.readSeconds());
      LOG.info("event=link-measured to={} link={}", target, link);
      queries.actors().scheduler().tell(new Scheduler.LinkMeasured(target, link));
      return localLinks().join().stream()
          .filter(view -> view.to().equals(target.value()))
          .findFirst()
          .orElseThrow();
    } finally {
      measurementLock.unlock();
    }
  }

  private double measureRoundTrip(NodeName target) {
    ApiRequest echo = ApiRequest.get("/local/echo");
    call(target, echo); // Warm up the connection.
    double[] seconds = new double[ROUND_TRIPS];
    for (int i = 0; i < ROUND_TRIPS; i++) {
      long startNanos = System.nanoTime();
      call(target, echo);
      seconds[i] = (System.nanoTime() - startNanos) / NANOS_PER_SECOND;
    }
    Arrays.sort(seconds);
    return seconds[ROUND_TRIPS / 2];
  }

  private ApiResponse call(NodeName target, ApiRequest request) {
    try {
      ApiResponse response = clusterQueries.forward(target, request, MEASURE_TIMEOUT).join();
      if (response.status() != 200) {
        throw ApiException.unavailable("cannot measure the link to " + target + " right now", null);
      }
      return response;
    } catch (CompletionException e) {
      throw e.getCause() instanceof ApiException apiError ? apiError : e;
    }
  }

  private CompletableFuture<ApiResponse> receiveProbe(ProbeRequest probeRequest) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return ApiResponse.ok(
                probe.measureFetch(NodeName.of(probeRequest.from()), probeRequest.blob()));
          } catch (CompletionException | IllegalStateException e) {
            String reason = e.getCause() == null ? e.getMessage() : "" + e.getCause();
            throw ApiException.unavailable(
                "node " + self + " cannot receive the test image: " + reason, null);
          }
        },
        blockingExecutor);
  }

  /** Schedules the next background measurement, which reschedules itself. */
  public void scheduleRefresh(ActorSystem<?> system) {
    long pauseMillis =
        LinkRefresh.pollIntervalMillis(
            reachablePeers().size(),
            settings.refreshInterval().toMillis(),
            settings.pause().toMillis());
    long delayMillis =
        pauseMillis / 2 + ThreadLocalRandom.current().nextLong(Math.max(1, pauseMillis));
    system
        .scheduler()
        .scheduleOnce(
            Duration.ofMillis(delayMillis),
            () -> {
              try {
                measureNextDueLink();
              } catch (RuntimeException e) {
                LOG.debug("event=link-not-measured", e);
              }
              scheduleRefresh(system);
            },
            system.executionContext());
  }

  private void measureNextDueLink() {
    localLinks()
        .thenAcceptAsync(
            links -> {
              Map<NodeName, Long> measuredAtMillis = new HashMap<>();
              links.forEach(link -> {
                if (link.measuredAt() != null) {
                  measuredAtMillis.put(NodeName.of(link.to()), link.measuredAt().toEpochMilli());
                }
              });
              LinkRefresh.nextDue(
                      measuredAtMillis,
                      reachablePeers(),
                      clock.millis(),
                      settings.refreshInterval().toMillis())
                  .ifPresent(this::measureLink);
            },
            blockingExecutor)
        .exceptionally(e -> {
          LOG.debug("event=link-not-measured", e);
          return null;
        });
  }
}
