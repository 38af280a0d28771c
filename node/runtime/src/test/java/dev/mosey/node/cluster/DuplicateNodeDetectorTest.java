package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.DuplicateNodeDetector.Verdict;
import dev.mosey.protocol.id.NodeName;
import org.junit.jupiter.api.Test;

class DuplicateNodeDetectorTest {
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final long TIMEOUT_MILLIS = 2_000;

  private final DuplicateNodeDetector detector = new DuplicateNodeDetector(TIMEOUT_MILLIS);

  private Verdict joinAt(long millis) {
    return detector.classify(GAMMA, "b:1", millis);
  }

  @Test
  void joinerIsDuplicateWhileMemberResponds() {
    assertThat(joinAt(0)).isEqualTo(Verdict.UNDECIDED);
    detector.recordReply(GAMMA, 0);
    assertThat(joinAt(100)).isEqualTo(Verdict.DUPLICATE);
  }

  @Test
  void joinerIsSuccessorWhenMemberTimesOut() {
    assertThat(joinAt(0)).isEqualTo(Verdict.UNDECIDED);
    assertThat(joinAt(TIMEOUT_MILLIS)).isEqualTo(Verdict.UNDECIDED);
    assertThat(joinAt(TIMEOUT_MILLIS + 1)).isEqualTo(Verdict.SUCCESSOR);
  }

  @Test
  void ignoresResponsesFromBeforeJoinAttempt() {
    detector.recordReply(GAMMA, 0);
    assertThat(joinAt(10)).isEqualTo(Verdict.UNDECIDED);
    detector.recordReply(GAMMA, 9);
    assertThat(joinAt(20)).isEqualTo(Verdict.UNDECIDED);
    assertThat(joinAt(10 + TIMEOUT_MILLIS + 1)).isEqualTo(Verdict.SUCCESSOR);
  }

  @Test
  void memberResponseExpires() {
    joinAt(0);
    detector.recordReply(GAMMA, 0);
    assertThat(joinAt(TIMEOUT_MILLIS)).isEqualTo(Verdict.DUPLICATE);
    assertThat(joinAt(TIMEOUT_MILLIS + 1))
        .as("the member may have died since responding")
        .isEqualTo(Verdict.UNDECIDED);
    assertThat(joinAt(2 * TIMEOUT_MILLIS + 2)).isEqualTo(Verdict.SUCCESSOR);
  }

  @Test
  void restartsTimeoutForEachJoiner() {
    joinAt(0);
    assertThat(detector.classify(GAMMA, "c:1", TIMEOUT_MILLIS + 1)).isEqualTo(Verdict.UNDECIDED);
  }
}
