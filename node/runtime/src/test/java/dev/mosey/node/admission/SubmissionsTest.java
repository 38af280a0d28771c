package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.gateway.http.HttpServer;
import dev.mosey.node.gateway.submit.SubmitApi;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.FilesMode;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.WireMessage;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests submits to beta, a host-only node. Alpha is the only home. */
class SubmissionsTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final byte[] JOB =
      "{\"command\":[\"true\"],\"cwd\":\"/tmp\"}".getBytes(StandardCharsets.UTF_8);

  private final List<String> forwardedCalls = new ArrayList<>();
  private boolean alphaReachable = true;
  private final PeerGateways peerGateways =
      new PeerGateways(new FakeTransport(), Duration.ofSeconds(10));
  private final Api beta = new Api();

  SubmissionsTest() {
    ClusterQueries cluster = new ClusterQueries(BETA, this::cluster, peerGateways, null);
    Submissions submissions =
        new Submissions(
            null,
            false,
            new SpecBuilder(
                BETA,
                new SubmitRules(
                    Duration.ofSeconds(10),
                    Duration.ofMinutes(10),
                    Duration.ofSeconds(30),
                    MoveMode.NEVER,
                    Tunes.DEFAULTS),
                null,
                InstantSource.fixed(Instant.EPOCH)),
            new Admission(
                null,
                cluster,
                false,
                () -> CompletableFuture.completedFuture(Tunes.DEFAULTS),
                null,
                new SubmitDirectoryCheck(
                    null, null, null, Users.SINGLE_USER, FilesMode.SHARED, false),
                new SoftwareChoice(BETA, null, null, Users.SINGLE_USER, () -> true),
                /* copies= */ null,
                Runnable::run),
            /* handovers= */ null,
            null,
            null,
            new JobNumbers(List::of, null, null),
            cluster,
            Runnable::run);
    SubmitApi.register(beta, submissions);
  }

  private MembershipView cluster() {
    return new MembershipView(
        BETA,
        true,
        Map.of(
            ALPHA,
                new MembershipView.Node(
                    ALPHA, "a:1", true, alphaReachable, 0, null, true, Resources.NONE),
            BETA,
                new MembershipView.Node(BETA, "b:1", true, true, 0, null, false, Resources.NONE)));
  }

  private ApiResponse submit(String target) {
    return beta.handle(ApiRequest.parse("POST", target, "ann", "key", JOB)).join();
  }

  @Test
  void hostOnlyNodeRedirectsToHomeBeforeForwarding() {
    ApiResponse response = submit("/jobs");
    assertThat(response.status()).isEqualTo(307);
    assertThat(HttpServer.jsonResponse(response).getHeader("Location").orElseThrow().value())
        .isEqualTo("/mosey/v1/jobs?home=alpha");
    assertThat(forwardedCalls).isEmpty();
    assertThat(submit("/jobs?home=alpha").status()).isEqualTo(201);
    assertThat(forwardedCalls).containsExactly("alpha POST /local/jobs key");
  }

  @Test
  void rejectsSubmitWhenNoHomeIsReachable() {
    alphaReachable = false;
    assertThat(Json.parse(submit("/jobs").body(), Problem.class).title())
        .isEqualTo("node beta does not store jobs, and no node that does is reachable");
  }

  @Test
  void doesNotForwardPlaceholdersToOlderHome() {
    byte[] job =
        "{\"command\":[\"echo\",\"{}\"],\"cwd\":\"/tmp\",\"array\":\"1-2\"}"
            .getBytes(StandardCharsets.UTF_8);
    assertThat(
            beta.handle(ApiRequest.parse("POST", "/jobs?home=alpha", "ann", "key", job))
                .join()
                .status())
        .isEqualTo(422);
    assertThat(forwardedCalls).isEmpty();
  }

  @Test
  void warnsOnlyIfNoOtherNodeMightAcceptTheUser() {
    Users refusing =
        (Users)
            Proxy.newProxyInstance(
                Users.class.getClassLoader(),
                new Class<?>[] {Users.class},
                (proxy, method, arguments) ->
                    method.getName().equals("equals") ? false : "no such user: ann");
    AccountCheck check =
        new AccountCheck(
            new ClusterQueries(BETA, this::cluster, peerGateways, null), refusing, Runnable::run);
    JobSpec spec = GuestSamples.spec(MoveMode.NEVER, Resources.NONE);
    alphaReachable = false;
    assertThat(check.warning(spec)).isNull();
    assertThat(check.warning(spec.toBuilder().on(List.of(ALPHA, BETA)).build()))
        .contains("beta (no such user: ann)");
  }

  /** Records each forwarded submit and accepts it. */
  private final class FakeTransport implements Transport {
    @Override
    public HostId self() {
      return new HostId(BETA, 1);
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      Call call = (Call) message;
      forwardedCalls.add(recipient + " " + call.method() + " " + call.path() + " " + call.key());
      peerGateways.onReply(new CallAnswer(call.call(), 201, new byte[0]));
    }
  }
}
