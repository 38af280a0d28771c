package dev.mosey.policy.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class JoinGateTest {
  private static final String CONTACT = "198.51.100.1:1";
  private static final String MEMBER = "198.51.100.2:1";
  private final List<String> probes = new ArrayList<>();
  private final JoinGate gate =
      new JoinGate(
          NodeName.of("gamma"),
          "198.51.100.3:1",
          host -> false,
          (name, address) -> probes.add(name));

  private void receive(boolean isReply, Map<String, String> peers) {
    Hello.Details details = new Hello.Details(null, null, null, 0, null, peers);
    gate.onHello(
        NodeName.of("alpha"),
        CONTACT,
        new Hello(
            null, 1, Set.of(), "", true, Set.of(), "", "", 0, null, null, isReply, 0, null, null,
            details),
        60_000);
  }

  @Test
  void onlyRecentReplyAdmits() {
    receive(false, Map.of());
    assertThat(gate.advance(0)).isEmpty();
    receive(true, Map.of("gamma", MEMBER));
    assertThat(gate.advance(0)).contains(CONTACT);
    assertThat(gate.advance(60_001)).isEmpty();
  }

  @Test
  void waitsForRouteToEveryMemberAndReportsLastingFailure() {
    Reason blocked =
        JoinReasons.portBlocked("gamma", "beta", MEMBER, "timed out", Firewall.UNKNOWN);
    receive(true, Map.of("beta", MEMBER));
    assertThat(gate.advance(0)).isEmpty();
    gate.onProbed(MEMBER, blocked, 1);
    assertThat(gate.advance(2)).isEmpty();
    assertThat(gate.obstacle()).isNull();
    assertThat(gate.advance(10_000)).isEmpty();
    assertThat(gate.obstacle()).isEqualTo(blocked);
    assertThat(probes).containsExactly("beta", "beta");
    gate.onProbed(MEMBER, null, 10_001);
    assertThat(gate.advance(10_001)).contains(CONTACT);
  }

  @Test
  void fallsBackToSmallerClusterOnlyIfLargerStaysClosed() {
    receive(true, Map.of("beta", MEMBER));
    gate.admit(NodeName.of("delta"), "198.51.100.4:1", Map.of(), 60_000);
    assertThat(gate.advance(0)).isEmpty();
    gate.onProbed(
        MEMBER, JoinReasons.portBlocked("gamma", "beta", MEMBER, "timed out", Firewall.UNKNOWN), 1);
    assertThat(gate.advance(2)).isEmpty();
    assertThat(gate.advance(10_000)).contains("198.51.100.4:1");
  }

  @Test
  void doesNotEnterClosedClusterThroughMemberThatListsFewerPeers() {
    receive(true, Map.of("beta", MEMBER, "delta", "198.51.100.4:1"));
    gate.admit(NodeName.of("delta"), "198.51.100.4:1", Map.of("alpha", CONTACT), 60_000);
    gate.advance(0);
    gate.onProbed(
        MEMBER, JoinReasons.portBlocked("gamma", "beta", MEMBER, "timed out", Firewall.UNKNOWN), 1);
    assertThat(gate.advance(10_000)).isEmpty();
    assertThat(gate.isClosed(14_999)).isFalse();
    assertThat(gate.isClosed(15_000)).isTrue();
  }

  @Test
  void stopsWaitingForMemberThatHasFailed() {
    receive(true, Map.of("beta", MEMBER));
    assertThat(gate.advance(0)).isEmpty();
    receive(true, Map.of());
    assertThat(gate.advance(1)).contains(CONTACT);
  }

  @Test
  void doesNotJoinLoopbackMemberOfAnotherMachine() {
    receive(true, Map.of("fast", "127.0.0.1:2"));
    assertThat(gate.advance(0)).isEmpty();
    assertThat(gate.obstacle()).isEqualTo(JoinReasons.loopbackOnly("fast", "127.0.0.1:2", "gamma"));
  }
}
