package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class LoadTableTest {
  private final LoadTable table = new LoadTable(4, 3);

  private static LoadReport report(
      String node, long session, long seq, long ageMillis, String mode) {
    return new LoadReportBuilder(new HostId(NodeName.of(node), session))
        .seq(seq)
        .ageMillis(ageMillis)
        .load(1.25)
        .speed(0.5)
        .cores(4)
        .slots(8)
        .running(3)
        .free(Resources.of(Map.of("cores", 2.0, "memory_mb", 100.0, "gpu", 1.0)))
        .memoryMb(16_000, 7_000)
        .pressure(1.5, -1, 2.5)
        .mode(mode)
        .queue(17, -3, 99_000)
        .machine("m1", 0.75)
        .build();
  }

  private static LoadReport report(String node, long session, long seq) {
    return report(node, session, seq, 0, "open");
  }

  @Test
  void returnsAllFieldsWithUpdatedAge() {
    LoadReport report = report("alpha", 5, 42, 300, "open");
    table.merge(report, 1_000);
    assertThat(table.get(NodeName.of("alpha"), 1_500)).isEqualTo(report.aged(500));
  }

  @Test
  void keepsNewerReport() {
    assertThat(table.merge(report("alpha", 5, 42), 0)).isTrue();
    assertThat(table.merge(report("alpha", 5, 42), 9)).as("a duplicate").isFalse();
    assertThat(table.merge(report("alpha", 5, 41), 9)).as("an older one").isFalse();
    assertThat(table.merge(report("alpha", 4, 99), 9)).as("an earlier session").isFalse();
    assertThat(table.merge(report("alpha", 5, 43), 9)).isTrue();
    assertThat(table.merge(report("alpha", 6, 1), 9)).as("a later session").isTrue();
    assertThat(table.get(NodeName.of("alpha"), 9).host().session()).isEqualTo(6);
  }

  @Test
  void tracksHowLongCurrentSessionIsKnown() {
    table.merge(report("alpha", 5, 1), 1_000);
    table.merge(report("alpha", 5, 2), 2_000);
    assertThat(table.knownMillis(NodeName.of("alpha"), 3_000)).isEqualTo(2_000);
    table.merge(report("alpha", 6, 1), 4_000);
    assertThat(table.knownMillis(NodeName.of("alpha"), 4_500)).isEqualTo(500);
    assertThat(table.knownMillis(NodeName.of("nobody"), 4_500)).isZero();
  }

  @Test
  void retainsPendingCountOfRemovedNode() {
    NodeName alpha = NodeName.of("alpha");
    assertThat(table.pendingTasksAt(alpha)).isZero();
    table.merge(report("alpha", 5, 1), 0);
    table.retain(node -> false);
    assertThat(table.pendingTasksAt(alpha)).isEqualTo(17);
    for (int i = 0; i < 4; i++) {
      table.merge(report("n" + i, 5, 1), 0);
    }
    table.retain(node -> false);
    assertThat(table.pendingTasksAt(alpha))
        .as("evicted once removed nodes exceed the capacity")
        .isZero();
  }

  @Test
  void evictsOldestReportWhenFull() {
    for (int i = 0; i < 4; i++) {
      table.merge(report("n" + i, 1, 1, 100 - i, "open"), 1_000);
    }
    assertThat(table.merge(report("late", 1, 1, 500, "open"), 1_000))
        .as("older than every entry")
        .isFalse();
    assertThat(table.merge(report("new", 1, 1, 0, "open"), 1_000)).isTrue();
    assertThat(table.size()).isEqualTo(4);
    assertThat(table.get(NodeName.of("n0"), 1_000)).isNull();
    assertThat(table.get(NodeName.of("new"), 1_000)).isNotNull();
    assertThat(table.knownMillis(NodeName.of("new"), 1_500)).isEqualTo(500);
    assertThat(table.merge(report("next", 1, 1, 0, "open"), 9_000)).isTrue();
    assertThat(table.get(NodeName.of("n1"), 9_000)).as("the next oldest").isNull();
  }

  @Test
  void reusedEntryDoesNotInheritUrgency() {
    LoadTable smallTable = new LoadTable(2, 3);
    smallTable.merge(report("a", 1, 1, 0, "open"), 0);
    smallTable.merge(report("a", 1, 2, 0, "draining"), 0);
    smallTable.merge(report("b", 1, 1, 0, "open"), 1_000);
    smallTable.merge(report("c", 1, 1, 500, "open"), 2_000);
    smallTable.merge(report("b", 1, 2, 0, "open"), 3_000);
    assertThat(smallTable.window(1, 3_000))
        .extracting(report -> report.host().node().value())
        .containsExactly("b");
  }

  @Test
  void windowContainsNewestReports() {
    table.merge(report("a", 1, 1, 300, "open"), 0);
    table.merge(report("b", 1, 1, 100, "open"), 0);
    table.merge(report("c", 1, 1, 200, "open"), 0);
    assertThat(table.window(2, 0))
        .extracting(report -> report.host().node().value())
        .containsExactly("b", "c");
    assertThat(table.averageAgeMillis(0)).isEqualTo(200);
    assertThat(table.maxAgeMillis(10)).isEqualTo(310);
  }

  @Test
  void prioritizesModeChangeForLimitedRounds() {
    table.merge(report("a", 1, 1, 0, "open"), 0);
    table.merge(report("b", 1, 1, 0, "open"), 0);
    table.merge(report("b", 1, 2, 60_000, "draining"), 0);
    for (int round = 0; round < 3; round++) {
      assertThat(table.window(1, 0))
          .extracting(report -> report.host().node().value())
          .containsExactly("b");
    }
    assertThat(table.window(1, 0))
        .extracting(report -> report.host().node().value())
        .containsExactly("a");
  }

  @Test
  void rejectsInvalidBounds() {
    assertThatThrownBy(() -> new LoadTable(0, 1)).hasMessageContaining("capacity");
    assertThatThrownBy(() -> new LoadTable(1, 128)).hasMessageContaining("0-127");
  }

  /** Compares the compact table with a plain map. */
  @Property(seed = "1", tries = 300)
  void behavesLikeMapOfNewestReports(
      @ForAll @Size(max = 400) List<@IntRange(min = 0, max = 200_000) Integer> steps) {
    LoadTable actual = new LoadTable(1_000, 2);
    Map<NodeName, LoadReport> expected = new HashMap<>();
    long now = 0;
    for (int step : steps) {
      now += step % 7;
      NodeName name = NodeName.of("n" + step % 97);
      if (step % 11 == 0) {
        actual.retain(n -> !n.equals(name));
        expected.remove(name);
      } else {
        LoadReport report = report(name.value(), 1 + step % 3, step / 97);
        boolean isNewer =
            !expected.containsKey(name)
                || report.host().session() > expected.get(name).host().session()
                || report.host().session() == expected.get(name).host().session()
                    && report.seq() > expected.get(name).seq();
        assertThat(actual.merge(report, now)).isEqualTo(isNewer);
        if (isNewer) {
          expected.put(name, report);
        }
      }
    }
    assertThat(actual.size()).isEqualTo(expected.size());
    for (LoadReport expectedReport : expected.values()) {
      LoadReport actualReport = actual.get(expectedReport.host().node(), now);
      assertThat(actualReport.aged(-actualReport.ageMillis())).isEqualTo(expectedReport);
    }
    assertThat(actual.reports(now)).hasSize(expected.size());
  }
}
