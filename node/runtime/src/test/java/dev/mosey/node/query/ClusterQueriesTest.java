package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.gateway.guests.HostFallback;
import dev.mosey.node.gateway.jobs.FileAccessExplainer;
import dev.mosey.node.gateway.jobs.HistoryTotalsApi;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.handover.service.LastHandovers;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.OutputPart;
import dev.mosey.node.route.Route;
import dev.mosey.node.store.table.HistoryKey;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/**
 * Tests queries to alpha that also need data from beta. On each home, job 1 belongs to ann and job
 * 2 to ben.
 */
class ClusterQueriesTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final Instant SUBMITTED = Instant.ofEpochSecond(1_000);

  private final List<String> betaRequests = new ArrayList<>();
  private boolean betaReachable = true;
  private boolean betaResponds = true;
  private final PeerGateways peerGateways =
      new PeerGateways(new FakeTransport(), Duration.ofMillis(50));
  private boolean isAlone;
  private String unforwardableJob = "none";
  private String command = "true";
  private boolean alphaIsHome = true;
  private final Map<NodeName, Long> unreachableSince = new HashMap<>();
  private final Api alpha = gateway(ALPHA);
  private final Api beta = gateway(BETA);

  private Api gateway(NodeName self) {
    ClusterQueries clusterQueries =
        new ClusterQueries(
            self,
            this::cluster,
            peerGateways,
            this::pendingCount,
            (home, user) -> "ben".equals(user));
    FakeJobReader jobReader = new FakeJobReader(self, () -> command);
    ActorQueries actorQueries = new ActorQueries(null, null, Duration.ZERO);
    Api api = new Api();
    api.add(
        Route.localGet(
            "local/guests",
            (request, captures) -> CompletableFuture.completedFuture(ApiResponse.ok(List.of()))));
    new JobsApi(
            actorQueries,
            jobReader,
            clusterQueries,
            new HistoryTotalsApi(jobReader, clusterQueries, peerGateways),
            new FileAccessExplainer(clusterQueries, null),
            new HostFallback(clusterQueries, api),
            new LastHandovers(Path.of("/nonexistent")))
        .register(api);
    return api;
  }

  private MembershipView cluster() {
    if (isAlone) {
      MembershipView.Node lostNode =
          new MembershipView.Node(BETA, "b:1", false, false, 0, null, false, Resources.NONE);
      return new MembershipView(ALPHA, false, Map.of(BETA, lostNode));
    }
    Map<NodeName, MembershipView.Node> nodes = new HashMap<>();
    nodes.put(
        ALPHA,
        new MembershipView.Node(ALPHA, "a:1", true, true, 0, null, alphaIsHome, Resources.NONE));
    nodes.put(
        BETA,
        new MembershipView.Node(BETA, "b:1", true, betaReachable, 0, null, true, Resources.NONE));
    unreachableSince.forEach((name, since) ->
        nodes.put(
            name,
            new MembershipView.Node(
                name, "c:1", false, false, since, null, false, Resources.NONE)));
    return new MembershipView(ALPHA, true, nodes);
  }

  private CompletableFuture<Long> pendingCount(NodeName home) {
    return CompletableFuture.completedFuture(home.equals(BETA) ? 476L : 0L);
  }

  private Page<JobView> listJobs(String user, String target) {
    ApiResponse response = alpha.handle(ApiRequest.get(target).withUser(user)).join();
    assertThat(response.status()).as(target).isEqualTo(200);
    return ClusterQueries.parseJobPage(response);
  }

  private List<String> ids(String user, String target) {
    return listJobs(user, target).items().stream().map(JobView::id).toList();
  }

  @Test
  void mineFilterSelectsRequesterJobsOnAllHomes() {
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2", "beta.1", "beta.2");
    assertThat(ids("ann", "/jobs?mine=true")).containsExactly("alpha.1", "beta.1");
    assertThat(ids("ben", "/jobs?mine=true&scope=local")).containsExactly("alpha.2");
    assertThat(ids("ben", "/history?mine=true")).containsExactly("alpha.2", "beta.2");
    assertThat(betaRequests.getLast())
        .as("a remote home may not support the 'mine' filter")
        .contains("user=ben");
  }

  private static JobView pendingJob(String id, int priority, int second) {
    String json =
        "{\"id\":\"%s\",\"state\":\"waiting\",\"priority\":%d,\"submitted\":\"%s\"}"
            .formatted(id, priority, Instant.ofEpochSecond(second));
    return Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
  }

  @Test
  void mergesQueuesPreservingOrderOfEachHome() {
    List<JobView> alphaQueue =
        List.of(
            pendingJob("alpha.3", 50, 30),
            pendingJob("alpha.1", 50, 10),
            pendingJob("alpha.2", 70, 20));
    List<JobView> betaQueue = List.of(pendingJob("beta.1", 50, 25), pendingJob("beta.2", 60, 5));
    assertThat(ClusterQueries.mergeQueues(List.of(alphaQueue, List.of(), betaQueue)))
        .extracting(JobView::id)
        .containsExactly("beta.1", "alpha.3", "alpha.1", "beta.2", "alpha.2");
  }

  @Test
  void historyLimitAppliesToWholeCluster() {
    for (int limit = 1; limit <= 3; limit++) {
      List<String> ids = new ArrayList<>();
      for (String cursor = ""; cursor != null; ) {
        Page<JobView> page =
            listJobs("ann", "/history?state=done&limit=" + limit + "&after=" + cursor);
        assertThat(page.items()).hasSize(Math.min(limit, 4 - ids.size()));
        page.items().forEach(job -> ids.add(job.id()));
        cursor = page.next();
      }
      assertThat(ids).containsExactly("alpha.2", "beta.2", "alpha.1", "beta.1");
    }
  }

  @Test
  void filtersByNameForHomeThatIgnoresIt() {
    assertThat(ids("ann", "/jobs?home=beta&name=other")).isEmpty();
  }

  @Test
  void onlyFormerMemberCanBeIdleHome() {
    betaReachable = false;
    unreachableSince.put(GAMMA, 0L);
    assertThat(listJobs("ben", "/jobs?mine=true&brief=true").idle()).containsExactly("gamma");
    assertThat(listJobs("ann", "/jobs?mine=true").idle()).isNull();
    assertThat(listJobs("ben", "/jobs?mine=true&brief=true").undecided()).containsExactly("beta");
    assertThat(listJobs("ann", "/jobs?mine=true").undecided()).isNull();
  }

  @Test
  void usesSmallerPagesForLongCommands() {
    command = "x".repeat(SizeLimits.VIEW_BYTES_MAX);
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2", "beta.1", "beta.2");
    assertThat(listJobs("ann", "/jobs").incomplete()).isNullOrEmpty();
  }

  @Test
  void reportsJobThatOlderHomeCannotForwardAsOversized() {
    unforwardableJob = "beta.2";
    for (String target : List.of("/jobs?home=beta", "/jobs?ids=beta.1,beta.2")) {
      Page<JobView> page = listJobs("ann", target);
      assertThat(page.items()).extracting(JobView::id).containsExactly("beta.1");
      assertThat(page.incomplete()).containsExactly("beta");
      assertThat(page.oversized()).containsExactly("beta");
      assertThat(page.notes()).singleElement().asString().contains("too large");
    }
  }

  @Test
  void marksListIncompleteWhenHomeIsUnavailable() {
    betaResponds = false;
    Page<JobView> timeoutPage = listJobs("ann", "/jobs?ids=alpha.1,beta.1,beta.2");
    assertThat(timeoutPage.items()).extracting(JobView::id).containsExactly("alpha.1");
    assertThat(timeoutPage.incomplete()).containsExactly("beta");
    assertThat(timeoutPage.notes()).containsExactly("node beta is not responding");

    betaReachable = false;
    Page<JobView> unreachablePage = listJobs("ann", "/jobs?ids=alpha.1,beta.2");
    assertThat(unreachablePage.items()).extracting(JobView::id).containsExactly("alpha.1");
    assertThat(unreachablePage.incomplete()).containsExactly("beta");
    assertThat(unreachablePage.notes()).containsExactly("node beta is unreachable");
  }

  @Test
  void notesPendingCountOfUnreachableHome() {
    betaReachable = false;
    unreachableSince.put(GAMMA, 0L);
    assertThat(listJobs("ann", "/jobs").notes())
        .containsExactly(
            "node beta is unreachable; it has 476 pending tasks", "node gamma is unreachable");
    assertThat(listJobs("ann", "/history").notes())
        .containsExactly("node beta is unreachable", "node gamma is unreachable");
  }

  @Test
  void hostOnlyNodeFindsLastJobAcrossHomes() {
    alphaIsHome = false;
    assertThat(lastJobJson()).contains("\"id\":\"beta.2\"");
    unreachableSince.put(GAMMA, SUBMITTED.minusSeconds(1).toEpochMilli());
    assertThat(lastJobJson())
        .as("gamma was unreachable before the submit")
        .contains("\"id\":\"beta.2\"");
    unreachableSince.put(GAMMA, SUBMITTED.plusSeconds(1).toEpochMilli());
    assertThat(lastJobJson())
        .contains("node gamma is unreachable (since", "may have the most recent job");
    unreachableSince.clear();
    betaResponds = false;
    assertThat(lastJobJson()).doesNotContain("\"id\"");
  }

  private String lastJobJson() {
    ApiRequest request = ApiRequest.get("/jobs/last").withUser("ann");
    return new String(alpha.handle(request).join().body(), StandardCharsets.UTF_8);
  }

  @Test
  void isolatedNodeStillListsLocalJobs() {
    isAlone = true;
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2");
    assertThat(listJobs("ann", "/jobs").incomplete()).containsExactly("beta");
    assertThat(listJobs("ann", "/jobs?ids=alpha.1").items()).hasSize(1);
  }

  @Test
  void reportsNoSuchJobOnlyForUnknownIds() {
    Page<JobView> page = listJobs("ann", "/jobs?ids=alpha.9,beta.1,beta.9,delta.1");
    assertThat(page.items()).extracting(JobView::id).containsExactly("beta.1");
    assertThat(page.incomplete()).isNull();
    assertThat(page.notes())
        .containsExactly("no such job: alpha.9", "no such job: beta.9", "no such job: delta.1");
  }

  /** Delivers calls from alpha to beta and returns the responses, unless beta is unresponsive. */
  private final class FakeTransport implements Transport {
    @Override
    public HostId self() {
      return new HostId(ALPHA, 1);
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      if (message instanceof CallAnswer response) {
        peerGateways.onReply(response);
        return;
      }
      Call call = (Call) message;
      betaRequests.add(call.path());
      if (betaResponds) {
        beta.handle(
                ApiRequest.parse(call.method(), call.path(), call.user(), call.key(), call.body()))
            .thenAccept(
                betaResponse -> peerGateways.reply(self(), call.call(), inflate(betaResponse)));
      }
    }

    private ApiResponse inflate(ApiResponse response) {
      return new String(response.body(), StandardCharsets.UTF_8).contains(unforwardableJob)
          ? new ApiResponse(200, new byte[SizeLimits.CALL_BYTES_MAX + 1])
          : response;
    }
  }

  /** A job reader with two pending jobs. */
  private record FakeJobReader(NodeName home, Supplier<String> command) implements JobReader {
    private Page<JobView> finishedJobs(HomeQuery query) {
      long job =
          query.cursor() == null || query.cursor().equals("h:")
              ? 2
              : HistoryKey.parse(query.cursor().substring(2)).job() - 1;
      JobView view =
          Json.parse(
              Json.bytes(Map.of("id", home + "." + job, "ended", Instant.ofEpochMilli(job))),
              JobView.class);
      return new Page<>(
          List.of(view), job == 1 ? null : "h:" + new HistoryKey(job, job, -1), null, null);
    }

    private JobView job(long number) {
      String id = home + "." + number;
      String user = number == 1 ? "ann" : "ben";
      String json =
          """
          {"id":"%s","user":"%s","command":["%s"],"state":"waiting","submitted":"%s"}
          """
              .formatted(id, user, command.get(), SUBMITTED);
      return Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
    }

    @Override
    public CompletableFuture<Optional<JobView>> find(JobId job, int taskIndex) {
      return CompletableFuture.completedFuture(
          job.number() <= 2 ? Optional.of(job(job.number())) : Optional.empty());
    }

    @Override
    public CompletableFuture<Page<JobView>> list(HomeQuery query, boolean historyOnly) {
      if (query.states().contains(State.DONE)) {
        return CompletableFuture.completedFuture(finishedJobs(query));
      }
      long after = query.cursor() == null ? 0 : Long.parseLong(query.cursor());
      List<JobView> remainingJobs =
          LongStream.rangeClosed(after + 1, 2)
              .mapToObj(this::job)
              .filter(job -> query.user() == null || query.user().equals(job.user()))
              .toList();
      boolean hasMore = remainingJobs.size() > query.limit();
      List<JobView> items = hasMore ? remainingJobs.subList(0, query.limit()) : remainingJobs;
      String next = hasMore ? Long.toString(after + query.limit()) : null;
      return CompletableFuture.completedFuture(new Page<>(items, next, null, null));
    }

    @Override
    public CompletableFuture<Boolean> hasPendingDetails(JobId job, int taskIndex) {
      return CompletableFuture.completedFuture(false);
    }

    @Override
    public CompletableFuture<Optional<JobView>> findNewest() {
      return CompletableFuture.completedFuture(Optional.of(job(2)));
    }

    @Override
    public CompletableFuture<Optional<ArraySpec>> findArraySpec(JobId job) {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletableFuture<Map<State, TaskRangeSet>> tasksByState(JobView array) {
      return CompletableFuture.completedFuture(Map.of());
    }

    @Override
    public CompletableFuture<Page<SumView>> totals(HomeQuery query, List<String> keys) {
      return CompletableFuture.completedFuture(Page.of(List.of()));
    }

    @Override
    public CompletableFuture<Optional<WhyView>> explain(
        JobId job, int taskIndex, Optional<NodeName> node) {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletableFuture<List<WhyView>> explainQueue() {
      return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletableFuture<Optional<OutputPart>> readOutput(
        JobId job, int taskIndex, OutputQuery query) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
  }

  private Page<String> gatherEntries(boolean betaIsOlder) {
    List<String> entries =
        IntStream.range(0, 120)
            .mapToObj(index -> index + "x".repeat(betaIsOlder ? 1 : 2_000))
            .toList();
    beta.add(
        Route.localGet(
            "local/entries",
            (request, captures) ->
                NodeLists.servePage(
                    betaIsOlder ? request.withParameter("skip", "0") : request,
                    50,
                    count ->
                        CompletableFuture.completedFuture(
                            entries.stream().limit(count).toList()))));
    return new NodeLists<>(
            new ClusterQueries(ALPHA, this::cluster, peerGateways, null),
            ApiRequest.get("/local/entries"),
            String[].class,
            50)
        .gather(1_000, CompletableFuture.completedFuture(List.of()))
        .join();
  }

  @Test
  void readsAllPagesOfAnotherNodesList() {
    Page<String> page = gatherEntries(/* betaIsOlder= */ false);
    assertThat(page.items()).hasSize(120);
    assertThat(page.incomplete()).isEmpty();
  }

  @Test
  void reportsThatAnOlderNodeTruncatedItsList() {
    Page<String> page = gatherEntries(/* betaIsOlder= */ true);
    assertThat(page.items()).hasSize(50);
    assertThat(page.incomplete()).containsExactly("beta");
  }
}
