package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.KeyMismatchTracker.Alone;
import dev.mosey.node.cluster.KeyMismatchTracker.Search;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.job.Reason;
import java.util.Set;
import org.junit.jupiter.api.Test;

class KeyMismatchTrackerTest {
  private static final Reason WHY = JoinReasons.wrongKey("a:1");
  private static final Set<String> SEED = Set.of("a:1");
  private static final Set<String> BOTH = Set.of("a:1", "b:1");

  private final KeyMismatchTracker strangers = new KeyMismatchTracker();

  @Test
  void aNewNodeThatFindsNoneButStrangersGivesUpAtOnce() {
    assertThat(strangers.judge(new Search(SEED, SEED, false, false, false))).isEmpty();
    strangers.meet("a:1");
    assertThat(strangers.judge(new Search(SEED, SEED, false, false, false)))
        .contains(new Alone(WHY, true));
  }

  @Test
  void theOthersHaveTimeToAnswer() {
    strangers.meet("a:1");
    assertThat(strangers.judge(new Search(BOTH, BOTH, false, false, false))).isEmpty();
    assertThat(strangers.judge(new Search(BOTH, BOTH, true, true, false))).isEmpty();
    assertThat(strangers.judge(new Search(BOTH, BOTH, false, true, false)))
        .contains(new Alone(WHY, true));
  }

  @Test
  void whoRemembersMembersLooksOnHoweverSlowTheyAre() {
    strangers.meet("a:1");
    assertThat(strangers.judge(new Search(BOTH, SEED, false, true, true)))
        .contains(new Alone(WHY, false));
    strangers.meet("b:1");
    assertThat(strangers.judge(new Search(BOTH, SEED, false, true, true)))
        .contains(new Alone(WHY, false));
  }

  @Test
  void aStrangerWhereAMemberWasIsNamedToo() {
    strangers.meet("a:1");
    assertThat(strangers.judge(new Search(BOTH, Set.of(), false, true, true)))
        .contains(new Alone(WHY, false));
  }

  @Test
  void anotherSearchBeginsWithNobody() {
    assertThat(strangers.meet("a:1")).isTrue();
    assertThat(strangers.meet("a:1")).isFalse();
    strangers.forget();
    assertThat(strangers.judge(new Search(SEED, SEED, false, true, false))).isEmpty();
  }
}
