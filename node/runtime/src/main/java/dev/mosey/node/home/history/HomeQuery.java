package dev.mosey.node.home.history;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import java.time.Instant;
import java.util.Set;

/**
 * The filter, order and page of a job listing.
 *
 * @param states the states to include; empty for all
 * @param user the user to filter by, or null
 * @param expandArrays true for one row per array task instead of one per array
 * @param includeFinished true to list finished jobs after the active ones
 * @param newestFirst true to sort newest first instead of in queue order
 * @param since the earliest finish time (inclusive), or null
 * @param until the latest finish time (exclusive), or null
 * @param limit the maximum number of rows
 * @param cursor the cursor from the previous page, or null
 * @param name the exact job name to filter by, or null
 */
public record HomeQuery(
    Set<State> states,
    String user,
    boolean expandArrays,
    boolean includeFinished,
    boolean newestFirst,
    Instant since,
    Instant until,
    int limit,
    String cursor,
    String name) {
  public HomeQuery {
    states = Set.copyOf(states);
  }

  /** Creates a query for jobs of any name. */
  public HomeQuery(
      Set<State> states,
      String user,
      boolean expandArrays,
      boolean includeFinished,
      boolean newestFirst,
      Instant since,
      Instant until,
      int limit,
      String cursor) {
    this(
        states,
        user,
        expandArrays,
        includeFinished,
        newestFirst,
        since,
        until,
        limit,
        cursor,
        /* name= */ null);
  }

  /** True if a job with this user and name passes those two filters. */
  public boolean matchesUserAndName(String jobUser, String jobName) {
    return (user == null || user.equals(jobUser)) && (name == null || name.equals(jobName));
  }

  /**
   * Validates the cursor.
   *
   * @throws IllegalArgumentException if it is not a cursor for a listing of unfinished jobs
   */
  public void validateCursor() {
    if (cursor != null) {
      ListCursor.parse(cursor);
    }
  }

  /** True if the job passes the state, user, name and latest finish time filters. */
  public boolean matches(JobView view) {
    return (states.isEmpty() || matchesState(view))
        && matchesUserAndName(view.user(), view.name())
        && (until == null || view.ended() == null || view.ended().isBefore(until));
  }

  /**
   * True if the job is in a requested state. An array also matches each non-terminal state of any
   * of its tasks.
   */
  private boolean matchesState(JobView view) {
    return states.contains(JobHistory.stateOf(view))
        || (view.tasks() != null
            && states.stream()
                .anyMatch(state -> !state.isEnd() && view.tasks().containsKey(state.word())));
  }

  public HomeQuery withPage(String newCursor, int newLimit) {
    return new HomeQuery(
        states,
        user,
        expandArrays,
        includeFinished,
        newestFirst,
        since,
        until,
        newLimit,
        newCursor,
        name);
  }
}
