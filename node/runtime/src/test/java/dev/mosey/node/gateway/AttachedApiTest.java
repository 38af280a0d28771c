package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.mosey.node.home.Home;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.stream.StreamEndpoint;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.testcluster.Await;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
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
  private static final ActorRef<Home.Command> ELSEWHERE =
      KIT.spawn(
          Behaviors.receiveMessage(
              asked -> {
                ((Home.NextChange) asked).changed().cancel(false);
                return Behaviors.same();
              }));

  private final AtomicLong askedNanos = new AtomicLong(System.nanoTime());

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  private CompletableFuture<HttpResponse> output(int from, Map<String, String> job) {
    JobView known = Json.parse(Json.bytes(job), JobView.class);
    Attachments none = new Attachments(StreamSettings.defaults().attached());
    AttachedApi attached =
        new AttachedApi(
            new ActorQueries(KIT.system(), new Gateway.Actors(ELSEWHERE, null, null, null), null),
            new Api(),
            id -> {
              askedNanos.set(System.nanoTime());
              return CompletableFuture.completedFuture(Optional.of(known));
            },
            new AttachedStreams(node -> true, none, null),
            List::of);
    attached.register();
    String target = "/jobs/alpha.1/attached?stdout=" + from + "&stderr=" + from;
    return attached
        .serve(HttpRequest.GET(target), ApiRequest.parse("GET", target, "ann", null, null))
        .toCompletableFuture();
  }

  private static Problem refusal(CompletableFuture<HttpResponse> answer) {
    Throwable thrown = catchThrowable(() -> answer.get(10, TimeUnit.SECONDS));
    assertThat(thrown).hasCauseInstanceOf(ApiException.class);
    return ((ApiException) thrown.getCause()).problem();
  }

  @ParameterizedTest
  @ValueSource(strings = {"held", "waiting", "running", "done"})
  void whoeverJoinsAnOrdinaryJobIsToldAtOnceWhatFollowsIt(String state) {
    Problem problem = refusal(output(-1, Map.of("id", "alpha.1", "state", state)));
    assertThat(problem.title()).isEqualTo("cannot attach to alpha.1: it is a batch job");
    assertThat(problem.hint()).isEqualTo("run 'mosq logs -f alpha.1' to follow its output");
  }

  @Test
  void anOrdinaryJobThatRunsIsRefusedFromItsFirstByteToo() {
    assertThat(refusal(output(0, RUNNING)).status()).isEqualTo(422);
  }

  @Test
  void whenItsClientHasGoneNobodyLooksForItsProgramAnyMore() throws Exception {
    Map<String, String> job = new HashMap<>(RUNNING);
    job.put("cant_move", "attached");
    ByteString alive =
        output(0, job)
            .get(10, TimeUnit.SECONDS)
            .entity()
            .getDataBytes()
            .runWith(Sink.head(), KIT.system()) // Read one keep-alive, then disconnect.
            .toCompletableFuture()
            .get(10, TimeUnit.SECONDS);
    assertThat(alive.size()).isPositive();
    Await.until(Duration.ofSeconds(20), "job lookups stop", this::isQuiet);
  }

  private boolean isQuiet() {
    return System.nanoTime() - askedNanos.get() > QUIET_NANOS;
  }

  @Test
  void whileItsHomeIsLostAProgramIsFoundBehindNodesThatCannotBeReached() throws Exception {
    NodeName gamma = NodeName.of("gamma");
    StreamHandoverState ended =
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
            new Exit(9, null, null));
    Attachments here = new Attachments(StreamSettings.defaults().attached(), List.of(ended));
    List<String> tried = new CopyOnWriteArrayList<>();
    Function<NodeName, Optional<StreamEndpoint>> nowhere =
        node -> {
          tried.add(node.value());
          return Optional.empty();
        };
    try (BlobFetcher others =
        new BlobFetcher(nowhere, () -> null, null, StreamSettings.defaults())) {
      AttachedApi attached =
          new AttachedApi(
              new ActorQueries(KIT.system(), new Gateway.Actors(ELSEWHERE, null, null, null), null),
              new Api(),
              id -> CompletableFuture.failedFuture(new TimeoutException()),
              new AttachedStreams(gamma::equals, here, others),
              () -> List.of(NodeName.of("alpha"), NodeName.of("beta"), gamma));
      attached.register();
      String target = "/jobs/alpha.1/input";
      HttpResponse answer =
          attached
              .serve(HttpRequest.POST(target), ApiRequest.parse("POST", target, "ann", null, null))
              .toCompletableFuture()
              .get(10, TimeUnit.SECONDS);
      assertThat(answer.status().intValue()).isEqualTo(204);
      assertThat(tried)
          .as("contacting a powered-off home would block the search")
          .containsExactly("beta");
    }
  }
}
