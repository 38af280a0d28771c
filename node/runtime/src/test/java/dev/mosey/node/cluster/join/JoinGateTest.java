package dev.mosey.node.cluster.join;

import static org.assertj.core.api.Assertions.assertThat;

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
      new JoinGate(NodeName.of("gamma"), "198.51.100.3:1", (name, address) -> probes.add(name));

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
    Reason blocked = JoinReasons.portBlocked("gamma", "beta", MEMBER, "timed out");
    receive(true, Map.of("beta", MEMBER));
    assertThat(gate.advance(0)).isEmpty();
    gate.onProbed(MEMBER, blocked, 1);
    assertThat(gate.advance(2)).isEmpty();
    assertThat(gate.obstacle(2)).isNull();
    assertThat(gate.advance(10_000)).isEmpty();
    assertThat(gate.obstacle(10_000)).isEqualTo(blocked);
    assertThat(probes).containsExactly("beta", "beta");
    gate.onProbed(MEMBER, null, 10_001);
    assertThat(gate.advance(10_001)).contains(CONTACT);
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
    assertThat(gate.obstacle(0))
        .isEqualTo(JoinReasons.loopbackOnly("fast", "127.0.0.1:2", "gamma"));
  }
}
