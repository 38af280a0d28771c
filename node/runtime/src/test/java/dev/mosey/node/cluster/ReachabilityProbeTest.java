package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests direct probes between two nodes that remoting cannot connect, including blocked ports. */
class ReachabilityProbeTest {
  private static final HostId ALPHA = new HostId(NodeName.of("alpha"), 1);
  private static final NodeName BETA = NodeName.of("beta");
  @TempDir static Path keys;
  private static ClusterKey key;

  private final List<String> heard = new CopyOnWriteArrayList<>();
  private final ReachabilityProbe there = new ReachabilityProbe(key::sslContext);
  private final ReachabilityProbe here = new ReachabilityProbe(key::sslContext);
  private NodePort door;
  private ServerSocket own;

  @BeforeAll
  static void makeKey() throws IOException {
    key = ClusterKey.open(new KeyDirectory(keys.resolve("one")));
  }

  @BeforeEach
  void open() throws IOException {
    there.onHello((from, hello) -> heard.add(hello.from().node() + " at " + from));
    door = NodePort.open("127.0.0.1", 0, Map.of(ReachabilityProbe.MARK, there::serve));
    door.serve(1);
    own = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
  }

  @AfterEach
  void close() throws IOException {
    door.close();
    own.close();
  }

  private static Hello hello() {
    return new Hello(
        new BooksId(ALPHA.node(), "store", 1, 1),
        1,
        Set.of(),
        "",
        true,
        Set.of(ALPHA.node()),
        "http://127.0.0.1:1",
        "",
        0,
        null,
        null,
        false,
        1,
        false);
  }

  private String ownAddress() {
    return "127.0.0.1:" + own.getLocalPort();
  }

  private ReachabilityProbe.Visit visit(ReachabilityProbe by, String address, String http) {
    return by.visit(ownAddress(), new Envelope(ALPHA, BETA, hello()), address, http);
  }

  @Test
  void aHelloIsBrought() {
    assertThat(visit(here, "127.0.0.1:" + door.port(), null))
        .isEqualTo(new ReachabilityProbe.Visit(null, null, true));
    assertThat(heard).containsExactly("alpha at " + ownAddress());
  }

  /** The probed node could not join the sender, so it must not leave its own cluster. */
  @Test
  void whoCantReachTheVisitorSaysSoAndHearsNothing() throws IOException {
    own.close();
    ReachabilityProbe.Visit visit = visit(here, "127.0.0.1:" + door.port(), null);
    assertThat(visit.there()).isNull();
    assertThat(visit.back()).contains("refused");
    assertThat(heard).isEmpty();
  }

  @Test
  void whoHasAnotherKeyBringsNothing() throws IOException {
    ClusterKey other = ClusterKey.open(new KeyDirectory(keys.resolve("other")));
    visit(new ReachabilityProbe(other::sslContext), "127.0.0.1:" + door.port(), null);
    assertThat(heard).isEmpty();
  }

  @Test
  void whoCantBeReachedMayLiveAllTheSame() throws IOException {
    ServerSocket closed = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    String address = "127.0.0.1:" + closed.getLocalPort();
    closed.close();
    assertThat(visit(here, address, "https://" + ownAddress()).lives()).isTrue();
    ReachabilityProbe.Visit off = visit(here, address, "https://" + address);
    assertThat(off.there()).contains("refused");
    assertThat(off.lives()).isFalse();
  }

  private static ReachabilityTracker ways(
      ReachabilityProbe by, java.util.function.Consumer<ReachabilityTracker.Visited> told) {
    MembershipDependencies wiring =
        new MembershipDependencies(
            null, List.of(), ALPHA, null, Set.of(), "", () -> "", null, by, null, null, null, null,
            null);
    return new ReachabilityTracker(wiring, "10.0.0.1:17355", told);
  }

  private static final ReachabilityProbe.Visit BLOCKED =
      new ReachabilityProbe.Visit("timed out", null, false);

  @Test
  void aBlockedPortIsNamedWithWhatOpensIt() {
    ReachabilityTracker ways = ways(here, came -> {});
    ways.heard(BETA, "10.0.0.2:17355");
    for (int i = 0; i < 2; i++) {
      assertThat(ways.notes()).isEmpty();
      ways.judge(new ReachabilityTracker.Visited("beta", "10.0.0.2:17355", BLOCKED));
      ways.judge(new ReachabilityTracker.Visited("gamma", "10.0.0.3:17355", BLOCKED));
    }
    assertThat(ways.notes())
        .containsExactly(JoinReasons.portBlocked("alpha", "beta", "10.0.0.2:17355", "timed out"));
    ReachabilityProbe.Visit deaf = new ReachabilityProbe.Visit(null, "timed out", true);
    ways.judge(new ReachabilityTracker.Visited("beta", "10.0.0.2:17355", deaf));
    assertThat(ways.notes())
        .containsExactly(JoinReasons.portBlocked("beta", "alpha", "10.0.0.1:17355", "timed out"));
    ways.judge(
        new ReachabilityTracker.Visited(
            "beta", "10.0.0.2:17355", new ReachabilityProbe.Visit(null, null, true)));
    assertThat(ways.notes()).isEmpty();
  }

  @Test
  void whoeverWasHeardAndIsNoMemberIsVisitedNowAndThen() throws InterruptedException {
    LinkedBlockingQueue<ReachabilityTracker.Visited> came = new LinkedBlockingQueue<>();
    ReachabilityTracker ways = ways(here, came::add);
    ways.heard(BETA, "127.0.0.1:" + door.port());
    for (int i = 0; i < 5; i++) {
      assertThat(came).isEmpty();
      ways.visit(Map.of(), name -> hello(), name -> null);
    }
    assertThat(came.take().who()).isEqualTo("beta");
  }
}
