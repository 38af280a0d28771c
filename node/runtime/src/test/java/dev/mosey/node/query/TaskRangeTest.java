package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.ArraySpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TaskRangeTest {
  @Test
  void mergesAdjacentTasksWithSameState() {
    ArraySpec array = ArraySpec.parse("10-28:2");
    Map<State, TaskRangeSet> states =
        Map.of(
            State.FAILED, TaskRangeSet.of(List.of(new Run(3, 3))),
            State.DONE, TaskRangeSet.of(List.of(new Run(0, 2), new Run(4, 9))));
    assertThat(TaskRange.page(array, states, 0))
        .isEqualTo(
            Page.of(
                List.of(
                    new TaskRange("10-14:2", "done"),
                    new TaskRange("16", "failed"),
                    new TaskRange("18-28:2", "done"))));
  }

  @Test
  void paginatesRanges() {
    ArraySpec array = ArraySpec.parse("1-2500");
    TaskRangeSet odd = new TaskRangeSet();
    TaskRangeSet even = new TaskRangeSet();
    for (int position = 0; position < array.size(); position++) {
      (position % 2 == 0 ? even : odd).add(position);
    }
    Map<State, TaskRangeSet> states = Map.of(State.DONE, even, State.FAILED, odd);
    List<TaskRange> ranges = new ArrayList<>();
    String cursor = "0";
    while (cursor != null) {
      Page<TaskRange> page = TaskRange.page(array, states, Integer.parseInt(cursor));
      ranges.addAll(page.items());
      cursor = page.next();
    }
    assertThat(ranges).hasSize(2500).doesNotHaveDuplicates();
    assertThat(ranges.get(1999)).isEqualTo(new TaskRange("2000", "failed"));
  }

  @Test
  void paginatesScatteredIndicesInOneState() {
    List<String> indices = IntStream.range(2, 2502).mapToObj(i -> Integer.toString(i * i)).toList();
    ArraySpec array = ArraySpec.parse(String.join(",", indices));
    List<TaskRange> ranges = new ArrayList<>();
    for (String cursor = "0"; cursor != null; ) {
      Page<TaskRange> page =
          TaskRange.page(
              array, Map.of(State.HELD, TaskRangeSet.all(array.size())), Integer.parseInt(cursor));
      assertThat(page.items().size()).isLessThanOrEqualTo(1000);
      ranges.addAll(page.items());
      cursor = page.next();
    }
    assertThat(ranges).map(TaskRange::tasks).isEqualTo(indices);
  }

  @Test
  void keepsTasksWhoseRangeHasGrownAcrossTheCursor() {
    assertThat(
            TaskRange.page(ArraySpec.parse("0-9"), Map.of(State.DONE, TaskRangeSet.all(10)), 4)
                .items())
        .containsExactly(new TaskRange("4-9", "done"));
  }
}
