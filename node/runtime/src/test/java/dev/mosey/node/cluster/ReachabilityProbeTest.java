package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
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

  private final List<String> receivedHellos = new CopyOnWriteArrayList<>();
  private final ReachabilityProbe remoteProbe = new ReachabilityProbe(key::sslContext);
  private final ReachabilityProbe localProbe = new ReachabilityProbe(key::sslContext);
  private NodePort remotePort;
  private ServerSocket localSocket;

  @BeforeAll
  static void makeKey() throws IOException {
    key = ClusterKey.open(new KeyDirectory(keys.resolve("one")));
  }

  @BeforeEach
  void open() throws IOException {
    remoteProbe.onHello((from, hello) -> receivedHellos.add(hello.from().node() + " at " + from));
    remotePort =
        NodePort.open("127.0.0.1", 0, Map.of(ReachabilityProbe.MARKER, remoteProbe::serve));
    remotePort.serve(1);
    localSocket = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
  }

  @AfterEach
  void close() throws IOException {
    remotePort.close();
    localSocket.close();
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

  private String localAddress() {
    return "127.0.0.1:" + localSocket.getLocalPort();
  }

  private ReachabilityProbe.Result sendProbe(
      ReachabilityProbe probe, String address, String httpUrl) {
    return probe.send(localAddress(), new Envelope(ALPHA, BETA, hello()), address, httpUrl);
  }

  @Test
  void deliversHello() {
    assertThat(sendProbe(localProbe, "127.0.0.1:" + remotePort.port(), null))
        .isEqualTo(new ReachabilityProbe.Result(null, null, true));
    assertThat(receivedHellos).containsExactly("alpha at " + localAddress());
  }

  /** The probed node could not join the sender, so it must not leave its own cluster. */
  @Test
  void reportsBlockedReturnPathAndDropsHello() throws IOException {
    localSocket.close();
    ReachabilityProbe.Result result = sendProbe(localProbe, "127.0.0.1:" + remotePort.port(), null);
    assertThat(result.forwardError()).isNull();
    assertThat(result.reverseError()).contains("refused");
    assertThat(receivedHellos).isEmpty();
  }

  @Test
  void dropsHelloFromNodeWithDifferentKey() throws IOException {
    ClusterKey otherKey = ClusterKey.open(new KeyDirectory(keys.resolve("other")));
    sendProbe(new ReachabilityProbe(otherKey::sslContext), "127.0.0.1:" + remotePort.port(), null);
    assertThat(receivedHellos).isEmpty();
  }

  @Test
  void detectsLiveNodeBehindBlockedPort() throws IOException {
    ServerSocket closedSocket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    String address = "127.0.0.1:" + closedSocket.getLocalPort();
    closedSocket.close();
    assertThat(sendProbe(localProbe, address, "https://" + localAddress()).peerAlive()).isTrue();
    ReachabilityProbe.Result offlineResult = sendProbe(localProbe, address, "https://" + address);
    assertThat(offlineResult.forwardError()).contains("refused");
    assertThat(offlineResult.peerAlive()).isFalse();
  }

  private ReachabilityTracker newTracker(
      String selfAddress, java.util.function.Consumer<ReachabilityTracker.Outcome> listener) {
    MembershipDependencies dependencies =
        new MembershipDependencies(
            null,
            List.of(),
            ALPHA,
            null,
            Set.of(),
            "",
            () -> "",
            null,
            localProbe,
            null,
            null,
            null,
            null,
            null,
            null);
    return new ReachabilityTracker(dependencies, selfAddress, name -> Firewall.UNKNOWN, listener);
  }

  private static final ReachabilityProbe.Result BLOCKED =
      new ReachabilityProbe.Result("timed out", null, false);

  @Test
  void reportsBlockedPortUntilProbeSucceeds() {
    ReachabilityTracker tracker = newTracker("10.0.0.1:17355", result -> {});
    tracker.recordContact(BETA, "10.0.0.2:17355");
    for (int i = 0; i < 2; i++) {
      assertThat(tracker.blockedReasons()).isEmpty();
      tracker.recordOutcome(new ReachabilityTracker.Outcome("beta", "10.0.0.2:17355", BLOCKED));
      tracker.recordOutcome(new ReachabilityTracker.Outcome("gamma", "10.0.0.3:17355", BLOCKED));
    }
    assertThat(tracker.blockedReasons())
        .containsExactly(
            JoinReasons.portBlocked(
                "alpha", "beta", "10.0.0.2:17355", "timed out", Firewall.UNKNOWN));
    ReachabilityProbe.Result returnPathBlocked =
        new ReachabilityProbe.Result(null, "timed out", true);
    tracker.recordOutcome(
        new ReachabilityTracker.Outcome("beta", "10.0.0.2:17355", returnPathBlocked));
    assertThat(tracker.blockedReasons())
        .containsExactly(
            JoinReasons.portBlocked(
                "beta", "alpha", "10.0.0.1:17355", "timed out", Firewall.UNKNOWN));
    tracker.recordOutcome(
        new ReachabilityTracker.Outcome(
            "beta", "10.0.0.2:17355", new ReachabilityProbe.Result(null, null, true)));
    assertThat(tracker.blockedReasons()).isEmpty();
  }

  @Test
  void blamesOwnLoopbackAddressInsteadOfFirewall() {
    ReachabilityTracker.Outcome outcome =
        new ReachabilityTracker.Outcome(
            "beta", "10.0.0.2:17355", ReachabilityProbe.Result.reverseBlocked("refused"));
    assertThat(newTracker(localAddress(), result -> {}).failureOf(outcome))
        .isEqualTo(JoinReasons.loopbackOnly("alpha", localAddress(), "beta"));
  }

  @Test
  void recognizesOnlyNodeWithClusterKey() throws IOException {
    NodeAddress address = new NodeAddress("127.0.0.1", remotePort.port());
    ClusterKey otherKey = ClusterKey.open(new KeyDirectory(keys.resolve("other")));
    assertThat(localProbe.hasClusterKey(address)).isTrue();
    assertThat(new ReachabilityProbe(otherKey::sslContext).hasClusterKey(address)).isFalse();
  }

  @Test
  void periodicallyProbesKnownNonMembers() throws InterruptedException {
    LinkedBlockingQueue<ReachabilityTracker.Outcome> outcomes = new LinkedBlockingQueue<>();
    ReachabilityTracker tracker = newTracker(localAddress(), outcomes::add);
    tracker.recordContact(BETA, "127.0.0.1:" + remotePort.port());
    for (int i = 0; i < 5; i++) {
      assertThat(outcomes).isEmpty();
      tracker.onTick(Map.of(), name -> hello(), name -> null);
    }
    assertThat(outcomes.take().peer()).isEqualTo("beta");
  }
}
