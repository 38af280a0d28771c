package dev.mosey.policy.tune;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.TuneSet;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class TuneMergeTest {
  private static TuneSet set(TuneSet base, String name, String value, long millis) {
    return new Tunes(base)
        .with(Map.of(name, value), NodeName.of("n" + millis % 3), "ann", millis)
        .tuneSet();
  }

  private static TuneSet merge(TuneSet first, TuneSet second) {
    return TuneMerge.merge(first, second).tunes();
  }

  private static TuneSet withoutTimes(TuneSet tunes) {
    return new TuneSet(tunes.version(), tunes.by(), tunes.user(), tunes.values());
  }

  @Test
  void nodesConvergeOnLatestChangeOfEachTune() {
    Random random = new Random(1);
    for (int trial = 0; trial < 200; trial++) {
      List<TuneSet> nodes = new ArrayList<>(Collections.nCopies(4, TuneSet.DEFAULTS));
      TuneSet expected = TuneSet.DEFAULTS;
      for (int step = 1; step < 200; step++) {
        int node = random.nextInt(4);
        if (step < 20 && random.nextBoolean()) {
          String name = random.nextBoolean() ? "residency" : "differential";
          String value = List.of("", "1", "2").get(random.nextInt(3));
          nodes.set(node, set(nodes.get(node), name, value, step));
          expected = set(expected, name, value, step);
        } else {
          nodes.set(node, merge(nodes.get(node), nodes.get(random.nextInt(4))));
        }
      }
      assertThat(nodes).containsOnly(nodes.getFirst());
      assertThat(nodes.getFirst().values()).isEqualTo(expected.values());
    }
  }

  @Test
  void onlyContradictoryTunesAreDecidedAndReported() {
    TuneSet base = set(set(TuneSet.DEFAULTS, "memory-low", "1", 1), "memory-high", "8", 2);
    TuneSet one =
        set(set(set(base, "memory-high", "6", 10), "residency", "7", 11), "cluster.a", "n1", 12);
    TuneSet other = set(set(base, "memory-low", "7", 20), "cluster.b", "n2", 21);
    TuneMerge.Result result = TuneMerge.merge(one, other);

    assertThat(result.tunes().values())
        .containsOnly(
            entry("memory-low", "7"),
            entry("memory-high", "8"),
            entry("residency", "7"),
            entry("cluster.a", "n1"),
            entry("cluster.b", "n2"));
    assertThat(result.overridden()).containsExactly("memory-high");
    assertThat(TuneMerge.merge(other, one)).isEqualTo(result);
  }

  @Test
  void anyOrderOfMeetingsConvergesOnConsistentTunesAndKeepsUnrelatedOnes() {
    List<String> names =
        List.of("memory-low", "memory-high", "cluster.a", "cluster.b", "cluster.c");
    Random random = new Random(2);
    for (int trial = 0; trial < 300; trial++) {
      List<TuneSet> nodes = new ArrayList<>(Collections.nCopies(4, TuneSet.DEFAULTS));
      nodes.set(0, set(TuneSet.DEFAULTS, "residency", "7", 1));
      for (int step = 2; step < 200; step++) {
        int node = random.nextInt(4);
        String name = names.get(random.nextInt(names.size()));
        String value = (name.startsWith("cluster") ? "n" : "") + (1 + random.nextInt(3)) * 5;
        if (step >= 40 || random.nextInt(4) == 0) {
          nodes.set(node, merge(nodes.get(node), nodes.get(random.nextInt(4))));
        } else if (new Tunes(nodes.get(node)).validate(Map.of(name, value)).isEmpty()) {
          nodes.set(node, set(nodes.get(node), name, value, step));
        }
        assertThat(new Tunes(nodes.get(node)).findConflict()).isEmpty();
      }
      assertThat(nodes).containsOnly(nodes.getFirst());
      assertThat(nodes.getFirst().values()).containsEntry("residency", "7");
    }
  }

  @Test
  void changeOnNodeWithSlowClockTakesEffect() {
    TuneSet first = set(TuneSet.DEFAULTS, "residency", "1", 1_000);
    TuneSet second = set(first, "residency", "2", 5);
    assertThat(merge(first, second)).isEqualTo(second);
  }

  @Test
  void olderReleaseCanRelayAndChangeTunes() {
    TuneSet first = set(TuneSet.DEFAULTS, "residency", "1", 1_000);
    assertThat(merge(first, withoutTimes(first))).isEqualTo(first);
    TuneSet adopted = merge(first, withoutTimes(set(first, "residency", "2", 0)));
    assertThat(merge(first, adopted).values()).containsEntry("residency", "2");
  }

  @Test
  void contradictoryChangesAreNotCombined() {
    TuneSet base = set(set(TuneSet.DEFAULTS, "memory-low", "0.1", 1), "memory-high", "0.4", 2);
    TuneSet raised = set(base, "memory-low", "0.3", 10);
    TuneSet lowered = set(base, "memory-high", "0.2", 11);
    TuneSet merged = merge(raised, lowered);
    assertThat(merged.values()).isEqualTo(lowered.values());
    assertThat(merge(raised, merged)).isEqualTo(merged);
  }
}
