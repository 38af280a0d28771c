package dev.mosey.node.gateway.events;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.WireMessage;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ClusterFeedTest {
  private static final HostId ALPHA = new HostId(NodeName.of("alpha"), 1);
  private static final NodeName BETA = NodeName.of("beta");

  private final ActorTestKit kit = ActorTestKit.create();
  private final Deque<Call> calls = new ArrayDeque<>();
  private final PeerGateways peers = new PeerGateways(new FakeTransport(), Duration.ofMinutes(1));

  private final class FakeTransport implements Transport {
    @Override
    public HostId self() {
      return ALPHA;
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      if (message instanceof CallAnswer response) {
        peers.onReply(response);
      } else {
        calls.add((Call) message);
      }
    }
  }

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private void respond(ApiResponse response) {
    peers.reply(ALPHA, calls.remove().call(), response);
  }

  @Test
  void skipsEventThatOlderNodeCannotForward() {
    MembershipView.Node beta =
        new MembershipView.Node(BETA, "b:1", true, true, 0, null, true, Resources.NONE);
    MembershipView view = new MembershipView(ALPHA.node(), true, Map.of(BETA, beta));
    Events events = new Events(ALPHA, 10, InstantSource.system());
    String start = events.clusterLog().latestCursor();
    assertThat(
            new ClusterFeed(
                    kit.system(), new ClusterQueries(ALPHA.node(), () -> view, peers, null), events)
                .activate())
        .isNotDone();
    respond(ApiResponse.ok(new ClusterFeed.Page(List.of(), "beta-1-0", null)));
    respond(new ApiResponse(200, new byte[SizeLimits.CALL_BYTES_MAX + 1]));
    respond(ApiResponse.ok(new ClusterFeed.Page(List.of(), "beta-1-5", null)));
    assertThat(calls.remove().path()).contains("after=beta-1-5");
    assertThat(events.clusterLog().readAfter(start, 10, Duration.ZERO).join().items())
        .map(entry -> entry.view().event())
        .containsExactly(EventView.REREAD);
  }
}
