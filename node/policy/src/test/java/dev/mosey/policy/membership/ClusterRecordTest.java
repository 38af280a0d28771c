package dev.mosey.policy.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NodeRecord;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class ClusterRecordTest {
  private static final NodeName GAMMA = NodeName.of("gamma");

  private static NodeRecord row(NodeName name, String storeId, String... users) {
    return NodeRecord.provisional(name, name + ":1", storeId, null, false, Resources.NONE)
        .withReports(List.of(users), null);
  }

  /** The first record after it has asked the second for the rows that differ. */
  private static ClusterRecord pull(ClusterRecord asking, ClusterRecord asked) {
    return asking.merge(asked.rowsBeyond(asking.fingerprints()));
  }

  @Property(tries = 300, seed = "1")
  void anyOrderOfMeetingsGivesTheSameRecord(@ForAll long seed) {
    Random random = new Random(seed);
    List<ClusterRecord> records = new ArrayList<>(Collections.nCopies(5, ClusterRecord.EMPTY));
    for (int step = 0; step < 40; step++) {
      int node = random.nextInt(5);
      NodeName name = NodeName.of("n" + random.nextInt(3));
      // The clocks are arbitrary, and often equal.
      long now = random.nextInt(1, 10);
      ClusterRecord record = records.get(node);
      records.set(
          node,
          switch (random.nextInt(3)) {
            case 0 ->
                record.withNode(row(name, "s" + random.nextInt(2), "u" + random.nextInt(2)), now);
            case 1 -> record.forget(name, now);
            default -> pull(record, records.get(random.nextInt(5)));
          });
    }
    ClusterRecord expected = records.stream().reduce(ClusterRecordTest::pull).orElseThrow();

    for (int meeting = 0; meeting < 300; meeting++) {
      int node = random.nextInt(5);
      records.set(node, pull(records.get(node), records.get(random.nextInt(5))));
    }
    assertThat(records).containsOnly(expected);
    assertThat(expected.rowsBeyond(records.getFirst().fingerprints())).isEmpty();
  }

  @Test
  void newerActivityReplacesWhatAnAbsentNodeRemembers() {
    ClusterRecord stale = ClusterRecord.EMPTY.withNode(row(GAMMA, "a"), 10);
    ClusterRecord current = stale.withNode(row(GAMMA, "a", "ann"), 20);
    assertThat(stale.wasIdle(GAMMA, "ann")).isTrue();
    assertThat(pull(stale, current).wasIdle(GAMMA, "ann")).isFalse();
    assertThat(pull(current, stale)).isEqualTo(current);
  }

  @Test
  void markerReachesAbsentNodeEvenFromSlowClockAndIsReportedOnce() {
    ClusterRecord stale = ClusterRecord.EMPTY.withNode(row(GAMMA, "a", "ann"), 100);
    ClusterRecord merged = pull(stale, stale.forget(GAMMA, 5));
    assertThat(merged.node(GAMMA)).isEmpty();
    assertThat(merged.forgottenSince(stale)).containsOnlyKeys(GAMMA);
    assertThat(pull(merged, stale).forgottenSince(merged)).isEmpty();
    assertThat(merged.withNodeIfAbsent(row(GAMMA, "a")).node(GAMMA)).isEmpty();
  }

  @Test
  void replacedNodeCountsAsForgottenButReturnedOneDoesNot() {
    ClusterRecord stale = ClusterRecord.EMPTY.withNode(row(GAMMA, "a"), 10);
    ClusterRecord forgotten = stale.forget(GAMMA, 20);
    ClusterRecord replaced = pull(stale, forgotten.withNode(row(GAMMA, "b"), 15));
    ClusterRecord returned = pull(stale, forgotten.withNode(row(GAMMA, "a"), 15));

    assertThat(replaced.node(GAMMA)).map(NodeRecord::storeId).contains("b");
    assertThat(replaced.forgottenSince(stale)).isEqualTo(Map.of(GAMMA, 20L));
    assertThat(returned.node(GAMMA)).isPresent();
    assertThat(returned.forgottenSince(stale)).isEmpty();
  }

  @Test
  void unchangedContentIsNotAChange() {
    ClusterRecord record = ClusterRecord.EMPTY.withNode(row(GAMMA, "a", "bob", "ann"), 10);
    assertThat(record.withNode(row(GAMMA, "a", "ann", "bob"), 20)).isSameAs(record);
  }
}
