package dev.mosey.policy.address;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RelayTableTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final NodeName DELTA = NodeName.of("delta");

  private final RelayTable table = new RelayTable(3_000);

  @BeforeEach
  void relayToBetaThroughGamma() {
    table.suspect(BETA);
    table.onRelayedReply(BETA, GAMMA, 0);
  }

  @Test
  void relaysAtOnceButReportsBrokenRouteAfterTimeout() {
    table.onRelayedReply(BETA, GAMMA, 2_999);
    assertThat(table.relays()).isEqualTo(Map.of(BETA, GAMMA));
    assertThat(table.brokenRoutes()).isEmpty();
    table.onRelayedReply(BETA, GAMMA, 3_000);
    assertThat(table.brokenRoutes()).isEqualTo(Map.of(BETA, GAMMA));
  }

  @Test
  void ignoresRelayedReplyAfterDirectReply() {
    table.onDirectReply(BETA);
    table.onRelayedReply(BETA, GAMMA, 1);
    assertThat(table.relays()).isEmpty();
    assertThat(table.suspects()).isEmpty();
  }

  @Test
  void replacesOnlyFailingRelay() {
    table.onRelayedReply(BETA, DELTA, 1_000);
    assertThat(table.relays()).isEqualTo(Map.of(BETA, GAMMA));
    table.onRelayedReply(BETA, DELTA, 2_000);
    assertThat(table.relays()).isEqualTo(Map.of(BETA, DELTA));
  }

  @Test
  void suspectsSenderOfRelayedRequestOnlyAfterDirectTestTimesOut() {
    assertThat(table.onRelayedRequest(DELTA, 1_000)).isTrue();
    assertThat(table.onRelayedRequest(DELTA, 2_000)).isFalse();
    table.suspectUnansweredSince(999);
    assertThat(table.suspects()).doesNotContain(DELTA);
    table.suspectUnansweredSince(1_000);
    assertThat(table.suspects()).contains(DELTA);
  }

  @Test
  void directReplyEndsDirectTest() {
    table.onRelayedRequest(DELTA, 1_000);
    table.onDirectReply(DELTA);
    table.suspectUnansweredSince(9_000);
    assertThat(table.suspects()).doesNotContain(DELTA);
  }

  @Test
  void probesDeadMemberUntilItIsRemoved() {
    table.expire(List.of(BETA, GAMMA), 3_001);
    assertThat(table.relays()).isEmpty();
    assertThat(table.suspects()).containsExactly(BETA);
    table.expire(List.of(GAMMA), 3_002);
    assertThat(table.suspects()).isEmpty();
  }
}
