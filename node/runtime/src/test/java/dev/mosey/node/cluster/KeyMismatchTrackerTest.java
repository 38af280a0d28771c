package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.KeyMismatchTracker.DiscoveryState;
import dev.mosey.node.cluster.KeyMismatchTracker.Mismatch;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.job.Reason;
import java.util.Set;
import org.junit.jupiter.api.Test;

class KeyMismatchTrackerTest {
  private static final Reason WRONG_KEY = JoinReasons.wrongKey("a:1");
  private static final Set<String> SEED = Set.of("a:1");
  private static final Set<String> BOTH_ADDRESSES = Set.of("a:1", "b:1");

  private final KeyMismatchTracker tracker = new KeyMismatchTracker();

  @Test
  void newNodeGivesUpWhenAllSeedsHaveDifferentKey() {
    assertThat(tracker.evaluate(new DiscoveryState(SEED, SEED, false, false, false))).isEmpty();
    tracker.recordMismatch("a:1");
    assertThat(tracker.evaluate(new DiscoveryState(SEED, SEED, false, false, false)))
        .contains(new Mismatch(WRONG_KEY, true));
  }

  @Test
  void waitsForRemainingSeedsToRespond() {
    tracker.recordMismatch("a:1");
    assertThat(
            tracker.evaluate(
                new DiscoveryState(BOTH_ADDRESSES, BOTH_ADDRESSES, false, false, false)))
        .isEmpty();
    assertThat(
            tracker.evaluate(new DiscoveryState(BOTH_ADDRESSES, BOTH_ADDRESSES, true, true, false)))
        .isEmpty();
    assertThat(
            tracker.evaluate(
                new DiscoveryState(BOTH_ADDRESSES, BOTH_ADDRESSES, false, true, false)))
        .contains(new Mismatch(WRONG_KEY, true));
  }

  @Test
  void formerMemberKeepsSearching() {
    tracker.recordMismatch("a:1");
    assertThat(tracker.evaluate(new DiscoveryState(BOTH_ADDRESSES, SEED, false, true, true)))
        .contains(new Mismatch(WRONG_KEY, false));
    tracker.recordMismatch("b:1");
    assertThat(tracker.evaluate(new DiscoveryState(BOTH_ADDRESSES, SEED, false, true, true)))
        .contains(new Mismatch(WRONG_KEY, false));
  }

  @Test
  void reportsMismatchAtFormerMemberAddress() {
    tracker.recordMismatch("a:1");
    assertThat(tracker.evaluate(new DiscoveryState(BOTH_ADDRESSES, Set.of(), false, true, true)))
        .contains(new Mismatch(WRONG_KEY, false));
  }

  @Test
  void resetClearsRecordedMismatches() {
    assertThat(tracker.recordMismatch("a:1")).isTrue();
    assertThat(tracker.recordMismatch("a:1")).isFalse();
    tracker.reset();
    assertThat(tracker.evaluate(new DiscoveryState(SEED, SEED, false, true, false))).isEmpty();
  }
}
