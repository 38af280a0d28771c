package dev.mosey.node.gateway.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.mosey.node.cluster.StreamEndpoint;
import dev.mosey.node.home.Home;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.NodeActors;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
import dev.mosey.testkit.Await;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests attaching to a job that the home knows but no host is running. */
class AttachedApiTest {
  private static final ActorTestKit KIT = ActorTestKit.create();
  private static final Map<String, String> RUNNING =
      Map.of("id", "alpha.1", "state", "running", "host", "alpha");

  /** Longer than the interval between job lookups while the API searches for a workload. */
  private static final long QUIET_NANOS = Duration.ofMillis(1_500).toNanos();

  /** A home actor that reports no changes, as if another node were the job's home. */
  private static final ActorRef<Home.Command> STUB_HOME =
      KIT.spawn(
          Behaviors.receiveMessage(command -> {
            ((Home.NextChange) command).changed().cancel(false);
            return Behaviors.same();
          }));

  private static final BlobFetcher UNREACHABLE =
      new BlobFetcher(_ -> Optional.empty(), () -> null, null, StreamSettings.defaults());

  private final AtomicLong lastLookupNanos = new AtomicLong(System.nanoTime());

  @AfterAll
  static void stop() {
    UNREACHABLE.close();
    KIT.shutdownTestKit();
  }

  private CompletableFuture<HttpResponse> requestOutput(int offset, Map<String, String> job) {
    return requestOutput("alpha.1", offset, job);
  }

  private CompletableFuture<HttpResponse> requestOutput(
      String jobId, int offset, Map<String, ?> job) {
    JobView jobView = Json.parse(Json.bytes(job), JobView.class);
    Attachments noAttachments = new Attachments(StreamSettings.defaults().attached());
    AttachedApi attachedApi =
        new AttachedApi(
            new ActorQueries(KIT.system(), new NodeActors(STUB_HOME, null, null, null), null),
            new Api(),
            id -> {
              lastLookupNanos.set(System.nanoTime());
              return CompletableFuture.completedFuture(Optional.of(jobView));
            },
            new AttachedStreams(NodeName.of("alpha")::equals, noAttachments, UNREACHABLE),
            List::of);
    attachedApi.register();
    String target = "/jobs/" + jobId + "/attached?stdout=" + offset + "&stderr=" + offset;
    return attachedApi
        .serve(HttpRequest.GET(target), ApiRequest.get(target).withUser("ann"))
        .toCompletableFuture();
  }

  private static Problem awaitProblem(CompletableFuture<HttpResponse> response) {
    Throwable thrown = catchThrowable(() -> response.get(10, TimeUnit.SECONDS));
    assertThat(thrown).hasCauseInstanceOf(ApiException.class);
    return ((ApiException) thrown.getCause()).problem();
  }

  @ParameterizedTest
  @ValueSource(strings = {"held", "waiting", "running", "done"})
  void rejectsAttachToBatchJobWithHint(String state) {
    Problem problem = awaitProblem(requestOutput(-1, Map.of("id", "alpha.1", "state", state)));
    assertThat(problem.title()).isEqualTo("cannot attach to alpha.1: it is a batch job");
    assertThat(problem.hint()).isEqualTo("run 'mosq logs -f alpha.1' to follow its output");
  }

  @Test
  void rejectsMalformedIdAsBadRequest() {
    assertThat(catchThrowable(() -> requestOutput("x", 0, RUNNING)))
        .isInstanceOfSatisfying(
            ApiException.class, e -> assertThat(e.problem().status()).isEqualTo(400));
  }

  @Test
  void rejectsAttachToRunningBatchJobAtOffsetZero() {
    assertThat(awaitProblem(requestOutput(0, RUNNING)).status()).isEqualTo(422);
  }

  @Test
  void stopsPollingAfterClientDisconnects() throws Exception {
    Map<String, String> job = new HashMap<>(RUNNING);
    job.put("cant_move", "attached");
    ByteString keepAlive =
        requestOutput(0, job)
            .get(10, TimeUnit.SECONDS)
            .entity()
            .getDataBytes()
            .runWith(Sink.head(), KIT.system()) // Read one keep-alive, then disconnect.
            .toCompletableFuture()
            .get(10, TimeUnit.SECONDS);
    assertThat(keepAlive.size()).isPositive();
    Await.until(Duration.ofSeconds(20), "job lookups stop", this::isQuiet);
  }

  private boolean isQuiet() {
    return System.nanoTime() - lastLookupNanos.get() > QUIET_NANOS;
  }

  @Test
  void findsWorkloadPastUnreachableNodesWhileHomeIsDown() throws Exception {
    NodeName gamma = NodeName.of("gamma");
    StreamHandoverState exitedState =
        new StreamHandoverState(
            ProcessId.parse("alpha.1"),
            List.of(),
            0,
            0,
            List.of(),
            0,
            false,
            false,
            false,
            false,
            0,
            false,
            false,
            new Exit(9, null, null),
            0);
    Attachments localAttachments =
        new Attachments(StreamSettings.defaults().attached(), List.of(exitedState));
    List<String> contactedNodes = new CopyOnWriteArrayList<>();
    Function<NodeName, Optional<StreamEndpoint>> endpointLookup =
        node -> {
          contactedNodes.add(node.value());
          return Optional.empty();
        };
    try (BlobFetcher fetcher =
        new BlobFetcher(endpointLookup, () -> null, null, StreamSettings.defaults())) {
      AttachedApi attachedApi =
          new AttachedApi(
              new ActorQueries(KIT.system(), new NodeActors(STUB_HOME, null, null, null), null),
              new Api(),
              id -> CompletableFuture.failedFuture(new TimeoutException()),
              new AttachedStreams(gamma::equals, localAttachments, fetcher),
              () -> List.of(NodeName.of("alpha"), NodeName.of("beta"), gamma));
      attachedApi.register();
      String target = "/jobs/alpha.1/input";
      HttpResponse response =
          attachedApi
              .serve(HttpRequest.POST(target), ApiRequest.post(target).withUser("ann"))
              .toCompletableFuture()
              .get(10, TimeUnit.SECONDS);
      assertThat(response.status().intValue()).isEqualTo(204);
      assertThat(contactedNodes)
          .as("contacting a powered-off home would block the search")
          .containsExactly("beta");
    }
  }

  private ByteString readOutput(Map<String, ?> job) throws Exception {
    return requestOutput("alpha.1", 0, job)
        .thenCompose(response -> response.entity().toStrict(60_000, KIT.system()))
        .get()
        .getData();
  }

  @ParameterizedTest
  @ValueSource(strings = {"lost", "cancelled"})
  void reportsEndOfJobWhoseHostIsGone(String state) throws Exception {
    Map<String, String> job =
        Map.of("id", "alpha.1", "state", state, "host", "gamma", "reason", "forgotten");
    assertThat(readOutput(job).toArray()).startsWith(AttachFrame.EXIT);
  }

  @Test
  void withholdsSuccessWhileUnreachableHostHasLastOutput() throws Exception {
    Map<String, ?> job =
        Map.of("id", "alpha.1", "state", "done", "host", "gamma", "exit", Map.of("code", 0));
    assertThat(readOutput(job).toArray()).isEmpty();
  }
}
