package dev.mosey.protocol.id;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JobNumberTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final List<NodeName> HOMES =
      IntStream.range(0, 500).mapToObj(i -> NodeName.of("node" + i)).toList();

  /**
   * Users store job numbers in their files, and all Mosey versions must compute the same values.
   */
  @Test
  void numbersAreStable() {
    assertThat(JobNumber.of(ProcessId.parse("alpha.17"))).isEqualTo(17_804_355_691L);
    assertThat(JobNumber.of(ProcessId.parse("alpha.17.0"))).isEqualTo(17_804_355_692L);
    assertThat(JobNumber.of(ProcessId.parse("node-7_b.1.41"))).isEqualTo(1_475_364_783L);
  }

  @Test
  void resolvesNumberToJobAmongHundredsOfHomes() {
    for (NodeName home : HOMES) {
      for (ProcessId id :
          List.of(new ProcessId(home, 1, -1), new ProcessId(home, 9_007_198, 999))) {
        long number = JobNumber.of(id);
        assertThat(number).isLessThan(1L << 53);
        assertThat(JobNumber.isLike(Long.toString(number))).isTrue();
        assertThat(JobNumber.meant(number, HOMES)).contains(id);
      }
    }
    assertThat(HOMES.stream().map(home -> JobNumber.of(new ProcessId(home, 1, -1))).distinct())
        .hasSameSizeAs(HOMES);
  }

  @Test
  void rejectsShortAndDottedNumbers() {
    assertThat(JobNumber.isLike("17")).isFalse();
    assertThat(JobNumber.isLike("17804355691.3")).isFalse();
    assertThat(JobNumber.meant(804_355_691L, List.of(ALPHA))).isEmpty();
  }
}
