package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArraySpecTest {
  private static List<Integer> indices(ArraySpec array) {
    List<Integer> indices = new ArrayList<>();
    for (int position = 0; position < array.size(); position++) {
      indices.add(array.indexAt(position));
    }
    return indices;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "1-100%4    | 1-100%4",
        "0-90:10    | 0-90:10",
        "7          | 7-7",
        "1,5,7-9    | 1,5,7-9",
        "9,7-8,5,1  | 1,5,7-9",
        "1-9:2,2-8:2%3 | 1-9%3",
        "3,1,3,10-30:10 | 1,3,10-30:10",
        "20260101,20260103 | 20260101,20260103"
      })
  void normalizesIndexList(String input, String canonical) {
    ArraySpec array = ArraySpec.parse(input);
    assertThat(array).hasToString(canonical);
    assertThat(ArraySpec.parse(canonical)).isEqualTo(array);
  }

  @Test
  void mapsIndicesToPositionsForRandomLists() {
    Random random = new Random(19);
    for (int round = 0; round < 300; round++) {
      TreeSet<Integer> expected = new TreeSet<>();
      List<String> ranges = new ArrayList<>();
      for (int part = random.nextInt(6); part >= 0; part--) {
        int first = random.nextInt(60);
        int last = first + random.nextInt(20);
        int step = 1 + random.nextInt(4);
        ranges.add(first + "-" + last + ":" + step);
        for (int index = first; index <= last; index += step) {
          expected.add(index);
        }
      }
      ArraySpec array = ArraySpec.parse(String.join(",", ranges));
      assertThat(indices(array)).as("%s", ranges).containsExactlyElementsOf(expected);
      int startPosition = random.nextInt(array.size());
      String part = String.join(",", array.indices(startPosition, array.size() - 1));
      assertThat(indices(ArraySpec.parse(part)))
          .containsExactlyElementsOf(expected.stream().skip(startPosition).toList());
      for (int index = -1; index < 85; index++) {
        int countBelow = expected.headSet(index).size();
        assertThat(array.below(index)).isEqualTo(countBelow);
        assertThat(array.positionOf(index)).isEqualTo(expected.contains(index) ? countBelow : -1);
      }
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {"1,", ",1", "1--3", "1-3%0", "5-1", "1-3:0", "x", "''", "%4", "1-999999999,3"})
  void rejectsInvalidIndexList(String input) {
    assertThatThrownBy(() -> ArraySpec.parse(input)).isInstanceOf(IllegalArgumentException.class);
  }
}
