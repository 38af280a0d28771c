package dev.mosey.node.gateway;

import dev.mosey.policy.home.TaskRangeSet;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.ArraySpec;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Consecutive array tasks in the same state. Ranges let an array of ten thousand tasks fit into one
 * response.
 *
 * @param tasks the indices, such as {@code 1-9}, {@code 1-9:2} or {@code 12}
 * @param state the name of a {@link State}
 */
record TaskRange(String tasks, String state) {
  private static final int MOST = 1000;

  private record Part(Run run, State state) {}

  /**
   * Returns a page of an array's task ranges, in order.
   *
   * @param states the task positions by state
   * @param from the first position to include
   */
  static Page<TaskRange> page(ArraySpec array, Map<State, TaskRangeSet> states, int from) {
    List<Part> parts =
        states.entrySet().stream()
            .flatMap(
                entry -> entry.getValue().runs().stream().map(run -> new Part(run, entry.getKey())))
            .filter(part -> part.run().from() >= from)
            .sorted(Comparator.comparingInt(part -> part.run().from()))
            .limit(MOST + 1)
            .toList();
    String next = parts.size() > MOST ? Integer.toString(parts.getLast().run().from()) : null;
    List<TaskRange> items =
        parts.stream()
            .limit(MOST)
            .flatMap(
                part ->
                    array.indices(part.run().from(), part.run().to()).stream()
                        .map(indices -> new TaskRange(indices, part.state().word())))
            .toList();
    return new Page<>(items, next, null, null);
  }
}
