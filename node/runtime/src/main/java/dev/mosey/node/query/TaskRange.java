package dev.mosey.node.query;

import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.ArraySpec;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.NullUnmarked;

/**
 * Consecutive array tasks in the same state. Ranges let an array of ten thousand tasks fit into one
 * response.
 *
 * @param tasks the indices, such as {@code 1-9}, {@code 1-9:2} or {@code 12}
 * @param state the name of a {@link State}
 */
@NullUnmarked
public record TaskRange(String tasks, String state) {
  private static final int PAGE_SIZE = 1000;

  private record StateRange(Run positions, State state) {}

  /**
   * Returns a page of an array's task ranges, in order.
   *
   * @param states the task positions by state
   * @param firstPosition the first position to include
   */
  public static Page<TaskRange> page(
      ArraySpec array, Map<State, TaskRangeSet> states, int firstPosition) {
    List<TaskRange> items =
        states.entrySet().stream()
            .flatMap(entry ->
                entry.getValue().ranges().stream()
                    .map(positions -> new StateRange(positions, entry.getKey())))
            .filter(range -> range.positions().to() >= firstPosition)
            .sorted(Comparator.comparingInt(range -> range.positions().from()))
            .flatMap(range ->
                array
                    .indices(
                        Math.max(firstPosition, range.positions().from()), range.positions().to())
                    .stream()
                    .map(indices -> new TaskRange(indices, range.state().word())))
            .limit(PAGE_SIZE + 1)
            .toList();
    if (items.size() <= PAGE_SIZE) {
      return Page.of(items);
    }
    int next = array.positionOf(ArraySpec.parse(items.getLast().tasks()).indexAt(0));
    return new Page<>(items.subList(0, PAGE_SIZE), Integer.toString(next), null, null);
  }
}
