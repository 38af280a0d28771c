package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.home.HomeQuery;
import dev.mosey.policy.home.TaskRangeSet;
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
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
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

  private final List<String> askedOfBeta = new ArrayList<>();
  private boolean betaReachable = true;
  private boolean betaAnswers = true;
  private final PeerGateways federation = new PeerGateways(new Wire(), Duration.ofMillis(50));
  private boolean isAlone;
  private String command = "true";
  private boolean alphaKeepsBooks = true;
  private final Map<NodeName, Long> awaySince = new HashMap<>();
  private final Api alpha = gateway(ALPHA);
  private final Api beta = gateway(BETA);

  private Api gateway(NodeName self) {
    ClusterQueries everywhere =
        new ClusterQueries(self, this::cluster, federation, this::waitingAt);
    Books books = new Books(self, () -> command);
    ActorQueries nobody = new ActorQueries(null, null, Duration.ZERO);
    Api api = new Api();
    new JobsApi(
            nobody,
            books,
            everywhere,
            new HistoryTotalsApi(books, everywhere, federation),
            new FileAccessExplainer(everywhere, null))
        .register(api);
    return api;
  }

  private MembershipView cluster() {
    if (isAlone) {
      MembershipView.Node lost =
          new MembershipView.Node(BETA, "b:1", false, false, 0, null, false, Resources.NONE);
      return new MembershipView(ALPHA, false, Map.of(BETA, lost));
    }
    Map<NodeName, MembershipView.Node> nodes = new HashMap<>();
    nodes.put(
        ALPHA,
        new MembershipView.Node(
            ALPHA, "a:1", true, true, 0, null, alphaKeepsBooks, Resources.NONE));
    nodes.put(
        BETA,
        new MembershipView.Node(BETA, "b:1", true, betaReachable, 0, null, true, Resources.NONE));
    awaySince.forEach(
        (name, since) ->
            nodes.put(
                name,
                new MembershipView.Node(
                    name, "c:1", false, false, since, null, false, Resources.NONE)));
    return new MembershipView(ALPHA, true, nodes);
  }

  private CompletableFuture<Long> waitingAt(NodeName home) {
    return CompletableFuture.completedFuture(home.equals(BETA) ? 476L : 0L);
  }

  private Page<JobView> asks(String user, String target) {
    ApiResponse answer = alpha.handle(ApiRequest.parse("GET", target, user, null, null)).join();
    assertThat(answer.status()).as(target).isEqualTo(200);
    return JobsApi.JobPage.parse(answer);
  }

  private List<String> ids(String user, String target) {
    return asks(user, target).items().stream().map(JobView::id).toList();
  }

  @Test
  void mineIsWhatTheAskerHasAtEveryHomeAndNobodyElses() {
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2", "beta.1", "beta.2");
    assertThat(ids("ann", "/jobs?mine=true")).containsExactly("alpha.1", "beta.1");
    assertThat(ids("ben", "/jobs?mine=true&scope=local")).containsExactly("alpha.2");
    assertThat(ids("ben", "/history?mine=true")).containsExactly("alpha.2", "beta.2");
    assertThat(askedOfBeta.getLast())
        .as("a remote home may not support the 'mine' filter")
        .contains("user=ben");
  }

  private static JobView waits(String id, int priority, int second) {
    String json =
        "{\"id\":\"%s\",\"state\":\"waiting\",\"priority\":%d,\"submitted\":\"%s\"}"
            .formatted(id, priority, Instant.ofEpochSecond(second));
    return Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class);
  }

  @Test
  void theQueuesOfSeveralHomesAreListedAsOneAndEachInItsOwnOrder() {
    List<JobView> advanced =
        List.of(waits("alpha.3", 50, 30), waits("alpha.1", 50, 10), waits("alpha.2", 70, 20));
    List<JobView> others = List.of(waits("beta.1", 50, 25), waits("beta.2", 60, 5));
    assertThat(ClusterQueries.inTurn(List.of(advanced, List.of(), others)))
        .extracting(JobView::id)
        .containsExactly("beta.1", "alpha.3", "alpha.1", "beta.2", "alpha.2");
  }

  @Test
  void jobsWithLongCommandsComeInSmallerParts() {
    command = "x".repeat(30_000);
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2", "beta.1", "beta.2");
    assertThat(asks("ann", "/jobs").incomplete()).isNullOrEmpty();
  }

  @Test
  void ofNamedJobsThoseOfAHomeThatIsAwayOrSilentAreMissingAndNotDenied() {
    betaAnswers = false;
    Page<JobView> silent = asks("ann", "/jobs?ids=alpha.1,beta.1,beta.2");
    assertThat(silent.items()).extracting(JobView::id).containsExactly("alpha.1");
    assertThat(silent.incomplete()).containsExactly("beta");
    assertThat(silent.notes()).containsExactly("node beta is not responding");

    betaReachable = false;
    Page<JobView> away = asks("ann", "/jobs?ids=alpha.1,beta.2");
    assertThat(away.items()).extracting(JobView::id).containsExactly("alpha.1");
    assertThat(away.incomplete()).containsExactly("beta");
    assertThat(away.notes()).containsExactly("node beta is unreachable");
  }

  @Test
  void aListSaysHowManyWaitAtAHomeThatIsAwayWhereThatIsKnown() {
    betaReachable = false;
    awaySince.put(GAMMA, 0L);
    assertThat(asks("ann", "/jobs").notes())
        .containsExactly(
            "node beta is unreachable; it has 476 pending tasks", "node gamma is unreachable");
    assertThat(asks("ann", "/history").notes())
        .containsExactly("node beta is unreachable", "node gamma is unreachable");
  }

  @Test
  void whereNoJobsAreKeptTheLastIsThatOfAllHomes() {
    alphaKeepsBooks = false;
    assertThat(last()).contains("\"id\":\"beta.2\"");
    awaySince.put(GAMMA, SUBMITTED.minusSeconds(1).toEpochMilli());
    assertThat(last()).as("gamma was unreachable before the submit").contains("\"id\":\"beta.2\"");
    awaySince.put(GAMMA, SUBMITTED.plusSeconds(1).toEpochMilli());
    assertThat(last()).contains("node gamma is unreachable (since", "may have the most recent job");
    awaySince.clear();
    betaAnswers = false;
    assertThat(last()).doesNotContain("\"id\"");
  }

  private String last() {
    ApiRequest request = ApiRequest.parse("GET", "/jobs/last", "ann", null, null);
    return new String(alpha.handle(request).join().body(), StandardCharsets.UTF_8);
  }

  @Test
  void aNodeThatHasLostItsClusterStillAnswersForItself() {
    isAlone = true;
    assertThat(ids("ann", "/jobs")).containsExactly("alpha.1", "alpha.2");
    assertThat(asks("ann", "/jobs").incomplete()).containsExactly("beta");
    assertThat(asks("ann", "/jobs?ids=alpha.1").items()).hasSize(1);
  }

  @Test
  void onlyWhatNoHomeKnowsIsSaidNotToBeThere() {
    Page<JobView> page = asks("ann", "/jobs?ids=alpha.9,beta.1,beta.9,delta.1");
    assertThat(page.items()).extracting(JobView::id).containsExactly("beta.1");
    assertThat(page.incomplete()).isNull();
    assertThat(page.notes())
        .containsExactly("no such job: alpha.9", "no such job: beta.9", "no such job: delta.1");
  }

  /** Delivers calls from alpha to beta and returns the responses, unless beta is unresponsive. */
  private final class Wire implements Transport {
    @Override
    public HostId self() {
      return new HostId(ALPHA, 1);
    }

    @Override
    public void send(NodeName to, WireMessage message) {
      if (message instanceof CallAnswer answer) {
        federation.answered(answer);
        return;
      }
      Call call = (Call) message;
      askedOfBeta.add(call.path());
      if (betaAnswers) {
        beta.handle(
                ApiRequest.parse(call.method(), call.path(), call.user(), call.key(), call.body()))
            .thenAccept(said -> federation.answer(self(), call.call(), said));
      }
    }
  }

  /** A job reader with two pending jobs. */
  private record Books(NodeName home, Supplier<String> command) implements JobReader {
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
    public CompletableFuture<Optional<JobView>> find(JobId job, int element) {
      return CompletableFuture.completedFuture(
          job.number() <= 2 ? Optional.of(job(job.number())) : Optional.empty());
    }

    @Override
    public CompletableFuture<Page<JobView>> list(HomeQuery query, boolean historyOnly) {
      long after = query.after() == null ? 0 : Long.parseLong(query.after());
      List<JobView> left =
          LongStream.rangeClosed(after + 1, 2)
              .mapToObj(this::job)
              .filter(job -> query.user() == null || query.user().equals(job.user()))
              .toList();
      boolean more = left.size() > query.limit();
      List<JobView> items = more ? left.subList(0, query.limit()) : left;
      String next = more ? Long.toString(after + query.limit()) : null;
      return CompletableFuture.completedFuture(new Page<>(items, next, null, null));
    }

    @Override
    public CompletableFuture<Boolean> copies(JobId job, int element) {
      return CompletableFuture.completedFuture(false);
    }

    @Override
    public CompletableFuture<Optional<JobView>> newest() {
      return CompletableFuture.completedFuture(Optional.of(job(2)));
    }

    @Override
    public CompletableFuture<Optional<ArraySpec>> array(JobId job) {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletableFuture<Map<State, TaskRangeSet>> tasks(JobView array) {
      return CompletableFuture.completedFuture(Map.of());
    }

    @Override
    public CompletableFuture<Page<SumView>> sums(HomeQuery query, List<String> keys) {
      return CompletableFuture.completedFuture(Page.of(List.of()));
    }

    @Override
    public CompletableFuture<Optional<WhyView>> why(
        JobId job, int element, Optional<NodeName> node) {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletableFuture<List<WhyView>> queue() {
      return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletableFuture<Optional<OutputPart>> output(
        JobId job, int element, OutputQuery query) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
  }
}
