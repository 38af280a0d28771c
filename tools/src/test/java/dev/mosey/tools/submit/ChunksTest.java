package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class ChunksTest {
  @Test
  void chunksShrinkTowardsEnd() {
    assertThat(Chunks.sizes(List.of(40), 10, 3)).containsExactly(10, 10, 7, 5, 3, 2, 1, 1, 1);
    assertThat(Chunks.sizes(List.of(1, 1, 3), 10, 1)).containsExactly(1, 1, 3);
  }

  @Property(seed = "1", tries = 200)
  void chunksCoverAllValuesWithinSizeLimit(
      @ForAll @Size(min = 1, max = 5) List<@IntRange(min = 1, max = 50) Integer> runLengths,
      @ForAll @IntRange(min = 1, max = 20) int maxSize,
      @ForAll @IntRange(max = 9) int parallelism) {
    List<Integer> sizes = Chunks.sizes(runLengths, maxSize, parallelism);
    assertThat(sizes).allMatch(size -> size >= 1 && size <= maxSize);
    int index = 0;
    for (int runLength : runLengths) {
      int sum = 0;
      while (sum < runLength) {
        sum += sizes.get(index++);
      }
      assertThat(sum).isEqualTo(runLength);
    }
    assertThat(index).isEqualTo(sizes.size());
  }
}
