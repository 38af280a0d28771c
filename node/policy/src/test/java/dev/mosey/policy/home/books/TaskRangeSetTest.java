package dev.mosey.policy.home.books;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.BitSet;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;

class TaskRangeSetTest {
  /** Adds or removes a range. */
  record Change(boolean isAddition, Run range) {}

  @Provide
  Arbitrary<List<Change>> changes() {
    Arbitrary<Run> range =
        Arbitraries.integers()
            .between(0, 40)
            .flatMap(from ->
                Arbitraries.integers().between(0, 10).map(span -> new Run(from, from + span)));
    return Combinators.combine(Arbitraries.of(true, false), range)
        .as(Change::new)
        .list()
        .ofMaxSize(30);
  }

  @Property(seed = "1")
  void behavesLikeBitSet(@ForAll("changes") List<Change> changes) {
    TaskRangeSet rangeSet = new TaskRangeSet();
    BitSet expected = new BitSet();
    for (Change change : changes) {
      if (change.isAddition()) {
        rangeSet.add(change.range());
      } else {
        rangeSet.remove(change.range());
      }
      expected.set(change.range().from(), change.range().to() + 1, change.isAddition());
    }
    assertThat(rangeSet.size()).isEqualTo(expected.cardinality());
    BitSet actual = new BitSet();
    int previousEnd = -2;
    for (Run range : rangeSet.ranges()) {
      assertThat(range.from()).as("adjacent ranges are merged").isGreaterThan(previousEnd + 1);
      previousEnd = range.to();
      actual.set(range.from(), range.to() + 1);
    }
    assertThat(actual).isEqualTo(expected);
    for (int i = 0; i < 60; i++) {
      assertThat(rangeSet.contains(i)).isEqualTo(expected.get(i));
    }
  }

  @Property(seed = "1")
  void intersectsAndSubtractsLikeSets(
      @ForAll("changes") List<Change> firstChanges, @ForAll("changes") List<Change> secondChanges) {
    TaskRangeSet a = TaskRangeSet.of(firstChanges.stream().map(Change::range).toList());
    TaskRangeSet b = TaskRangeSet.of(secondChanges.stream().map(Change::range).toList());
    for (int i = 0; i < 60; i++) {
      assertThat(a.intersect(b).contains(i)).isEqualTo(a.contains(i) && b.contains(i));
      assertThat(a.minus(b).contains(i)).isEqualTo(a.contains(i) && !b.contains(i));
    }
    assertThat(a.minus(b).size() + a.intersect(b).size()).isEqualTo(a.size());
  }

  @Test
  void firstLimitsTaskAndRangeCounts() {
    TaskRangeSet rangeSet = TaskRangeSet.of(List.of(new Run(3, 5), new Run(8, 9), new Run(20, 30)));
    assertThat(rangeSet.first(4, 10)).containsExactly(new Run(3, 5), new Run(8, 8));
    assertThat(rangeSet.first(100, 2)).containsExactly(new Run(3, 5), new Run(8, 9));
  }
}
