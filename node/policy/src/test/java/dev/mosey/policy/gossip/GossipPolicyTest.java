package dev.mosey.policy.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.load.LoadReportBuilder;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

class GossipPolicyTest {
  private final RandomGenerator random = new SplittableRandom(7);

  private static LoadReport report(NodeName node, long seq) {
    return new LoadReportBuilder(new HostId(node, 1)).seq(seq).build();
  }

  private static List<NodeName> names(String prefix, int count) {
    List<NodeName> names = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      names.add(NodeName.of(prefix + i));
    }
    return names;
  }

  @Test
  void picksLiveNodesEvenlyAndSuspectsRarely() {
    Map<NodeName, Integer> pickCounts = new HashMap<>();
    List<NodeName> liveNodes = names("a", 9);
    List<NodeName> suspects = names("s", 1);
    GossipPolicy policy = new GossipPolicy(8, 4, 64);
    for (int step = 0; step < 90_000; step++) {
      pickCounts.merge(policy.nextRecipient(null, liveNodes, suspects, random), 1, Integer::sum);
    }
    // One step in nine picks from all ten nodes, including the suspect.
    assertThat(pickCounts.get(suspects.getFirst())).isBetween(850, 1_150);
    for (NodeName name : liveNodes) {
      assertThat(pickCounts.get(name)).isBetween(9_500, 10_300);
    }
  }

  @Test
  void picksSuspectWhenNoNodeIsAlive() {
    GossipPolicy policy = new GossipPolicy(8, 4, 64);
    assertThat(policy.nextRecipient(null, List.of(), names("s", 1), random))
        .isEqualTo(NodeName.of("s0"));
    assertThat(policy.nextRecipient(null, List.of(), List.of(), random)).isNull();
  }

  @Test
  void neverPicksSamePeerConsecutivelyInSmallCluster() {
    GossipPolicy policy = new GossipPolicy(8, 4, 64);
    NodeName lastTarget = null;
    for (int step = 0; step < 1_000; step++) {
      NodeName nextTarget = policy.nextRecipient(lastTarget, names("a", 3), List.of(), random);
      assertThat(nextTarget).isNotEqualTo(lastTarget);
      lastTarget = nextTarget;
    }
    assertThat(policy.nextRecipient(NodeName.of("a0"), names("a", 1), List.of(), random))
        .isEqualTo(NodeName.of("a0"));
  }

  @Test
  void sendsLocalReportFirstAndRespectsWindowSize() {
    LoadTable table = new LoadTable(64, 0);
    for (NodeName name : names("n", 20)) {
      table.merge(report(name, 1), 0);
    }
    NodeName self = NodeName.of("n19");
    List<LoadReport> window = new GossipPolicy(8, 2, 5).window(table, self, 20, 50);
    assertThat(window).hasSizeBetween(2, 5).doesNotHaveDuplicates();
    assertThat(window.getFirst().host().node()).isEqualTo(self);
  }

  @Test
  void derivesBoundedWindowSizeFromTargetAge() {
    GossipPolicy policy = new GossipPolicy(11.1, 4, 64);
    assertThat(policy.windowSize(256)).isEqualTo(GossipFormulas.windowFor(11.1, 256));
    assertThat(policy.windowSize(1)).isEqualTo(4);
    assertThat(new GossipPolicy(0.5, 4, 64).windowSize(2_000)).isEqualTo(64);
    assertThatThrownBy(() -> new GossipPolicy(0, 4, 64)).hasMessageContaining("average age");
  }

  /** Simulates 64 nodes in virtual time and compares the average report age with the formula. */
  @Test
  void measuredAgesMatchFormula() {
    int nodes = 64;
    int windowSize = 16;
    GossipPolicy policy = new GossipPolicy(1_000, windowSize, windowSize);
    List<NodeName> names = names("n", nodes);
    List<LoadTable> tables = new ArrayList<>();
    names.forEach(name -> tables.add(new LoadTable(nodes, 0)));
    double ageSum = 0;
    int sampleCount = 0;
    for (int step = 0; step < 400; step++) {
      long now = step * 1_000L;
      for (int i = 0; i < nodes; i++) {
        tables.get(i).merge(report(names.get(i), step + 1), now);
      }
      List<List<LoadReport>> windows = new ArrayList<>();
      for (int i = 0; i < nodes; i++) {
        windows.add(policy.window(tables.get(i), names.get(i), nodes, now));
      }
      for (int i = 0; i < nodes; i++) {
        List<NodeName> peers = new ArrayList<>(names);
        peers.remove(i);
        NodeName target = policy.nextRecipient(null, peers, List.of(), random);
        // Reports are delivered at the next step, so they are one step older on arrival.
        for (LoadReport report : windows.get(i)) {
          tables.get(names.indexOf(target)).merge(report.aged(1_000), now + 1_000);
        }
      }
      if (step >= 200) {
        for (LoadTable table : tables) {
          ageSum += table.averageAgeMillis(now + 1_000) / 1_000;
          sampleCount++;
        }
      }
    }
    double expected = GossipFormulas.averageAge(windowSize, nodes);
    assertThat(ageSum / sampleCount).isCloseTo(expected, within(0.2 * expected));
  }
}
