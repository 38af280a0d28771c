package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.FilesMode;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.WireMessage;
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
class SubmitApiTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final byte[] JOB =
      "{\"command\":[\"true\"],\"cwd\":\"/tmp\"}".getBytes(StandardCharsets.UTF_8);

  private final List<String> sent = new ArrayList<>();
  private boolean alphaReachable = true;
  private final PeerGateways federation = new PeerGateways(new Wire(), Duration.ofSeconds(10));
  private final Api beta = new Api();

  SubmitApiTest() {
    new SubmitApi(
            BETA,
            false,
            new SubmitRules(
                Duration.ofSeconds(10),
                Duration.ofMinutes(10),
                Duration.ofSeconds(30),
                dev.mosey.protocol.job.MoveMode.NEVER,
                Tunes.DEFAULTS),
            () -> CompletableFuture.completedFuture(Tunes.DEFAULTS),
            null,
            null,
            new JobNumbers(BETA, List::of, null),
            new ClusterQueries(BETA, this::cluster, federation, null),
            null,
            new SubmitDirectoryCheck(null, null, null, Users.ONE, FilesMode.SHARED, false),
            InstantSource.fixed(Instant.EPOCH),
            Runnable::run)
        .register(beta);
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
  void aNodeWithoutBooksNamesAHomeBeforeAnybodyHasTheJob() {
    ApiResponse answer = submit("/jobs");
    assertThat(answer.status()).isEqualTo(307);
    assertThat(HttpServer.json(answer).getHeader("Location").orElseThrow().value())
        .isEqualTo("/mosey/v1/jobs?home=alpha");
    assertThat(sent).isEmpty();
    assertThat(submit("/jobs?home=alpha").status()).isEqualTo(201);
    assertThat(sent).containsExactly("alpha POST /local/jobs key");
  }

  @Test
  void whereNoHomeCanBeReachedTheJobIsRefusedInOneLine() {
    alphaReachable = false;
    assertThat(Json.parse(submit("/jobs").body(), Problem.class).title())
        .isEqualTo("node beta does not store jobs, and no node that does is reachable");
  }

  /** Records each forwarded submit and accepts it. */
  private final class Wire implements Transport {
    @Override
    public HostId self() {
      return new HostId(BETA, 1);
    }

    @Override
    public void send(NodeName to, WireMessage message) {
      Call call = (Call) message;
      sent.add(to + " " + call.method() + " " + call.path() + " " + call.key());
      federation.answered(new CallAnswer(call.call(), 201, new byte[0]));
    }
  }
}
