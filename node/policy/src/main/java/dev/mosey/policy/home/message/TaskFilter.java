package dev.mosey.policy.home.message;

import dev.mosey.protocol.id.NodeName;
import java.util.Set;

/**
 * Restricts a command to some of the selected tasks. The home evaluates the filter together with
 * the command, so no task can change its state in between.
 *
 * @param states the states that match; empty for any
 * @param hosts the hosts that match; empty to match tasks on any host or on none
 */
public record TaskFilter(Set<State> states, Set<NodeName> hosts) {
  public static final TaskFilter ANY = new TaskFilter(Set.of(), Set.of());

  /** The states of unfinished tasks that a filter distinguishes. */
  public enum State {
    /** Queued, held or waiting for a dependency. */
    PENDING,
    /** Assigned to a host, and not suspended. */
    RUNNING,
    /** Frozen, either in place or as a checkpoint. */
    SUSPENDED
  }

  /** Copies the sets. */
  public TaskFilter {
    states = Set.copyOf(states);
    hosts = Set.copyOf(hosts);
  }

  /** True if a task matches. {@code host} is null for a task that is not placed. */
  public boolean matches(State state, NodeName host) {
    return (states.isEmpty() || states.contains(state))
        && (hosts.isEmpty() || (host != null && hosts.contains(host)));
  }
}
