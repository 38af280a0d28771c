package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The options of a job beyond the components of {@link JobSpec}. The submission, the specification
 * and the view all carry this group, so a new option adds a constructor to none of them. A node
 * stores and shows the options of a newer version unchanged.
 *
 * @param values the options that are set, by name
 */
public record JobOptions(@JsonValue Map<String, String> values) {
  /** The key of {@link #blockedTasks}. */
  public static final String BLOCKED_TASKS = "blocked_tasks";

  /** A job without such options. */
  public static final JobOptions NONE = new JobOptions(Map.of());

  /**
   * The options that clients may set. Each check throws {@link IllegalArgumentException} or
   * returns.
   */
  private static final Map<String, Consumer<String>> CHECKS = Map.of();

  private static final String CHECKPOINT_LEASE = "checkpoint_lease_ms";
  private static final String UNEXPORTED = "unexported";
  private static final String LIVE = "live";
  private static final String LIVE_IF_POSSIBLE = "if possible";
  private static final String NOT_LIVE = "not_live";

  /** Copies the values, and sorts them by name. */
  @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
  public JobOptions {
    values = Collections.unmodifiableMap(new TreeMap<>(values));
  }

  /**
   * Checks the options of a submission.
   *
   * @throws IllegalArgumentException if this version cannot obey one of them
   */
  public void validate() {
    values.forEach(
        (name, value) -> {
          if (!CHECKS.containsKey(name)) {
            throw new IllegalArgumentException("unknown job option '" + name + "'");
          }
          CHECKS.get(name).accept(Objects.requireNonNullElse(value, ""));
        });
  }

  /**
   * Returns the lease that applies while the task has a recent checkpoint, or 0 if there is none.
   */
  public long checkpointLeaseMillis() {
    String value = values.get(CHECKPOINT_LEASE);
    return value == null ? 0 : Long.parseLong(value);
  }

  /** Returns a copy with this {@link #checkpointLeaseMillis}, which only nodes set. */
  public JobOptions withCheckpointLease(long millis) {
    return with(CHECKPOINT_LEASE, Long.toString(millis));
  }

  /**
   * True if the job is live by default, and runs without migration on a node that lacks support.
   */
  public boolean liveIfPossible() {
    return LIVE_IF_POSSIBLE.equals(values.get(LIVE));
  }

  /** Returns a copy with {@link #liveIfPossible}, which only nodes set. */
  public JobOptions withLiveIfPossible() {
    return with(LIVE, LIVE_IF_POSSIBLE);
  }

  /** Returns why the job is not live although that is the default, or null. */
  public String liveObstacle() {
    return values.get(NOT_LIVE);
  }

  /** Returns a copy with this {@link #liveObstacle}, which only nodes set. */
  public JobOptions withLiveObstacle(String reason) {
    return with(NOT_LIVE, reason);
  }

  /** Returns the advice about paths that other nodes do not see, or null. */
  public String unexportedHint() {
    return values.get(UNEXPORTED);
  }

  /** Returns a copy with this {@link #unexportedHint}, which only nodes set. */
  public JobOptions withUnexportedHint(String hint) {
    return with(UNEXPORTED, hint);
  }

  /** Returns how many running tasks are blocked on an absent home. Only views have this value. */
  public long blockedTasks() {
    return Long.parseLong(values.getOrDefault(BLOCKED_TASKS, "0"));
  }

  /** Returns a copy with this number of {@link #blockedTasks}. */
  public JobOptions withBlockedTasks(long count) {
    return with(BLOCKED_TASKS, Long.toString(count));
  }

  private JobOptions with(String name, String value) {
    Map<String, String> changed = new TreeMap<>(values);
    changed.put(name, value);
    return new JobOptions(changed);
  }
}
