package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class JoinConfirmationTest {
  private static final Set<String> NONE = Set.of();
  private static final Set<String> CONTACT = Set.of("contact");
  private static final Set<String> SERVER = Set.of("server");
  private static final Set<String> BOTH = Set.of("contact", "server");
  private static final Set<String> NEWCOMER = Set.of("newcomer");

  private final JoinConfirmation<String> join = new JoinConfirmation<>(Duration.ofSeconds(10));

  @Test
  void timeoutStartsWhenTheLastMemberThatKnowsThisNodeIsGone() {
    assertThat(join.hasFailed(BOTH, NONE, CONTACT, 0)).isFalse();
    // A conflict between versions of the gossip clears the list of members that have seen it.
    assertThat(join.hasFailed(BOTH, NONE, NONE, 1_000)).isFalse();
    assertThat(join.hasFailed(BOTH, NONE, NONE, 60_000)).isFalse();
    assertThat(join.hasFailed(SERVER, NONE, NONE, 61_000)).isFalse();
    assertThat(join.hasFailed(SERVER, NONE, NONE, 70_999)).isFalse();
    assertThat(join.hasFailed(SERVER, NONE, NONE, 71_000)).isTrue();
  }

  @Test
  void lateConfirmationCancelsTheTimeout() {
    join.hasFailed(SERVER, NONE, NONE, 0);
    for (long millis = 60_000; millis <= 80_000; millis += 10_000) {
      assertThat(join.hasFailed(SERVER, NONE, SERVER, millis)).isFalse();
    }
  }

  @Test
  void timeoutRestartsWhileGossipSpreads() {
    join.hasFailed(SERVER, NONE, NONE, 0);
    assertThat(join.hasFailed(SERVER, NONE, Set.of("distant"), 9_000)).isFalse();
    assertThat(join.hasFailed(SERVER, NONE, Set.of("distant"), 10_000)).isFalse();
    assertThat(join.hasFailed(SERVER, NONE, Set.of("distant"), 20_000)).isTrue();
  }

  @Test
  void nodeThatReachesNobodyContinuesAlone() {
    join.hasFailed(NONE, NONE, NONE, 0);
    assertThat(join.hasFailed(NONE, NONE, NONE, 60_000)).isFalse();
  }

  @Test
  void newcomersCannotConfirmEachOtherBesideAMemberThatIsUp() {
    join.hasFailed(SERVER, NEWCOMER, NEWCOMER, 0);
    join.hasFailed(SERVER, NEWCOMER, NEWCOMER, 1_000);
    assertThat(join.hasFailed(SERVER, NEWCOMER, NEWCOMER, 11_000)).isTrue();
  }

  @Test
  void newcomersCountIfNoMemberIsUp() {
    join.hasFailed(NONE, NEWCOMER, NONE, 0);
    assertThat(join.hasFailed(NONE, NEWCOMER, NONE, 10_000)).isTrue();
    assertThat(join.hasFailed(NONE, NEWCOMER, NEWCOMER, 11_000)).isFalse();
  }
}
