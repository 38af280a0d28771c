package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import dev.mosey.protocol.id.NodeName;
import java.util.Collections;
import java.util.List;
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

  /** The option that selects whose installed software a job sees: {@code home} or {@code host}. */
  public static final String SYSTEM = "system";

  /** The option that lists a job's stable trees, separated by colons. */
  public static final String STABLE = "stable";

  /** The key of the stable trees that are in effect. */
  public static final String STABLE_TREES = "stable_trees";

  /** In {@link #STABLE}, stands for the directories of installed packages. */
  public static final String STABLE_PACKAGES = "packages";

  /** The key of {@link #programs}. */
  public static final String PROGRAMS = "programs";

  /** The key of {@link #failuresMax}. */
  public static final String MAX_FAILURES = "max_failures";

  /** In a task's view, the indices of its GPUs, separated by commas. */
  public static final String GPUS = "gpus";

  /** In a task's view, the start of its line or values. */
  public static final String INPUT = "input";

  /** In the view of a multi-node task, its nodes, separated by commas. */
  public static final String HOSTS = "hosts";

  /** Present in the view of a cancelled task that has not stopped yet. */
  public static final String CANCELLED = "cancelled";

  /** A job without such options. */
  public static final JobOptions NONE = new JobOptions(Map.of());

  /**
   * The options that clients may set. Each check throws {@link IllegalArgumentException} or
   * returns.
   */
  private static final Map<String, Consumer<String>> CHECKS =
      Map.of(
          SYSTEM,
          JobOptions::checkSystem,
          MAX_FAILURES,
          JobOptions::checkFailures,
          STABLE,
          _ -> {});

  private static final String CHECKPOINT_LEASE = "checkpoint_lease_ms";
  private static final String UNEXPORTED = "unexported";
  private static final String LIVE = "live";
  private static final String LIVE_IF_POSSIBLE = "if possible";
  private static final String LIVE_START = "live_start";
  private static final String TIME_ZONE = "time_zone";
  private static final String SYSTEM_OF = "system_of";
  private static final String SNAPSHOT = "snapshot";
  private static final String KEPT_HOME = "kept_home";
  private static final String NOT_LIVE = "not_live";
  private static final String THREADS = "threads";
  private static final String GPU_NAMES = "gpu_names";
  private static final String CHARGED_GPUS = "charged_gpus";
  private static final String LAYOUT = "layout";
  private static final String SECONDARY = "secondary";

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
          if (NodeRequest.OPTIONS.contains(name)) {
            NodeRequest.checkOption(name, Objects.requireNonNullElse(value, ""));
            return;
          }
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

  /**
   * True if a live job shares its host's processes, {@code /tmp} and {@code /dev/shm} until it
   * migrates. Only a home that can place the checkpoints of such a job requests this.
   */
  public boolean startsPlain() {
    return values.containsKey(LIVE_START);
  }

  /** Returns a copy with {@link #startsPlain}, which only nodes set. */
  public JobOptions withPlainStart() {
    return with(LIVE_START, "plain");
  }

  /** Returns a copy without the options that a node gives to live jobs. */
  public JobOptions withoutLive() {
    return with(LIVE, null).with(LIVE_START, null).with(CHECKPOINT_LEASE, null);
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

  /** Returns after how many failed tasks an array starts no more, or 0 for no limit. */
  public int failuresMax() {
    return Integer.parseInt(values.getOrDefault(MAX_FAILURES, "0"));
  }

  /** Returns a copy with this {@link #failuresMax}. */
  public JobOptions withFailuresMax(int count) {
    return with(MAX_FAILURES, count == 0 ? null : Integer.toString(count));
  }

  private static void checkFailures(String value) {
    if (!value.matches("\\d{1,9}")) {
      throw new IllegalArgumentException(
          "invalid max_failures '" + value + "': expected a number of tasks");
    }
  }

  /** Returns a copy with these {@link #GPUS}. */
  public JobOptions withGpus(String indices) {
    return with(GPUS, indices);
  }

  /** True if {@code CUDA_VISIBLE_DEVICES} holds indices, as it does for all Slurm jobs. */
  public boolean usesGpuIndices() {
    return values.containsKey(GPU_NAMES);
  }

  /** Returns a copy with {@link #usesGpuIndices}, which only nodes set. */
  public JobOptions withGpuIndices() {
    return with(GPU_NAMES, "index");
  }

  /** Returns the GPUs with which an exclusive job counts toward limits and fair share, or 0. */
  public long chargedGpus() {
    return values.containsKey(CHARGED_GPUS) ? Long.parseLong(values.get(CHARGED_GPUS)) : 0;
  }

  /** Returns a copy with these {@link #chargedGpus}, which only nodes set. */
  public JobOptions withChargedGpus(long count) {
    return with(CHARGED_GPUS, count == 0 ? null : Long.toString(count));
  }

  /** Returns the real paths of the directories that the submitter has declared stable. */
  public List<String> stableDirectories() {
    return stableTrees().stream().filter(tree -> tree.startsWith("/")).toList();
  }

  /** True if the directories of installed packages are stable. */
  public boolean hasStablePackages() {
    return stableTrees().contains(STABLE_PACKAGES);
  }

  private List<String> stableTrees() {
    return List.of(values.getOrDefault(STABLE_TREES, "").split(":"));
  }

  /** Returns a copy with the resolved values of {@link #STABLE}, which only nodes set. */
  public JobOptions withStableTrees(List<String> trees) {
    return with(STABLE_TREES, trees.isEmpty() ? null : String.join(":", trees));
  }

  /** Returns a copy with the other's values added. */
  public JobOptions plus(JobOptions other) {
    Map<String, String> all = new TreeMap<>(values);
    all.putAll(other.values);
    return new JobOptions(all);
  }

  /** True if the job's tasks get {@link ThreadVariables}. */
  public boolean setsThreads() {
    return values.containsKey(THREADS);
  }

  /** Returns a copy with {@link #setsThreads}, which only nodes set. */
  public JobOptions withThreads(boolean isSet) {
    return with(THREADS, isSet ? "one per core" : null);
  }

  /** Returns a copy with this {@link #INPUT}. */
  public JobOptions withInput(String input) {
    return with(INPUT, input);
  }

  /** True if the job has a {@link NodeRequest}. A host's copy has a {@link #layout} instead. */
  public boolean isMultiNode() {
    return values.containsKey(NodeRequest.NODES);
  }

  /** Returns the number of nodes of each task of an accepted job. */
  public int nodeCount() {
    return isMultiNode() ? Integer.parseInt(values.get(NodeRequest.NODES)) : 1;
  }

  /** Returns a copy with this {@link #nodeCount}. For 1, the copy has no {@link NodeRequest}. */
  public JobOptions withNodeCount(int count) {
    if (count > 1) {
      return with(NodeRequest.NODES, Integer.toString(count));
    }
    Map<String, String> others = new TreeMap<>(values);
    NodeRequest.OPTIONS.forEach(others::remove);
    return new JobOptions(others);
  }

  /** On a host, returns all nodes of a multi-node task; otherwise null. */
  public NodeLayout layout() {
    return values.containsKey(LAYOUT) ? NodeLayout.parse(values.get(LAYOUT)) : null;
  }

  /** True on the hosts of a multi-node task that run only its steps, and not its command. */
  public boolean isSecondary() {
    return values.containsKey(SECONDARY);
  }

  /** Returns a copy with this {@link #layout}, for the host with this index. */
  public JobOptions withLayout(NodeLayout layout, int index) {
    return withHosts(layout)
        .with(LAYOUT, layout.toString())
        .with(SECONDARY, index > 0 ? "true" : null);
  }

  /** Returns a copy with these {@link #HOSTS}. */
  public JobOptions withHosts(NodeLayout layout) {
    return with(HOSTS, String.join(",", layout.names()));
  }

  private static void checkSystem(String value) {
    if (!value.equals("home") && !value.equals("host")) {
      throw new IllegalArgumentException("invalid system '" + value + "': expected home or host");
    }
  }

  /** True if the job sees its home's installed software on every host. */
  public boolean usesHomeSystem() {
    return "home".equals(values.get(SYSTEM));
  }

  /** Returns a copy with {@link #usesHomeSystem}. */
  public JobOptions withHomeSystem() {
    return with(SYSTEM, "home");
  }

  /** Returns the node whose software the job sees, or null if that is each host. */
  public String systemOf() {
    return values.get(SYSTEM_OF);
  }

  /** Returns the id of the snapshot of {@link #systemOf} that the job uses, or null. */
  public String snapshot() {
    return values.get(SNAPSHOT);
  }

  /** Returns a copy with this {@link #snapshot}, which only nodes set. */
  public JobOptions withSnapshot(NodeName home, String id) {
    return with(SYSTEM_OF, home.value()).with(SNAPSHOT, id);
  }

  /** Returns why the job cannot use a snapshot, and so stays on {@link #systemOf}; or null. */
  public String keptHomeReason() {
    return values.get(KEPT_HOME);
  }

  /** Returns a copy with this {@link #keptHomeReason}, which only nodes set. */
  public JobOptions keptHome(NodeName home, String reason) {
    return with(SYSTEM_OF, home.value()).with(KEPT_HOME, reason);
  }

  /** True if a client has set one of the options. */
  public boolean hasClientOptions() {
    return !Collections.disjoint(values.keySet(), CHECKS.keySet());
  }

  /** Returns the time zone of the node that accepted the job, or null. */
  public String timeZone() {
    return values.get(TIME_ZONE);
  }

  /** Returns the checksums and paths of the installed programs that the job names, or null. */
  public String programs() {
    return values.get(PROGRAMS);
  }

  /**
   * Returns a copy with this {@link #timeZone} and these {@link #programs}, which only nodes set.
   */
  public JobOptions withSubmitterSoftware(String timeZone, String programs) {
    return with(TIME_ZONE, timeZone).with(PROGRAMS, programs);
  }

  /**
   * Returns a copy with the other's facts about the home's machine, which can change between two
   * equal submissions.
   */
  JobOptions withFindingsOf(JobOptions other) {
    JobOptions result = this;
    for (String name :
        List.of(
            TIME_ZONE,
            PROGRAMS,
            SNAPSHOT,
            KEPT_HOME,
            UNEXPORTED,
            THREADS,
            GPU_NAMES,
            CHARGED_GPUS,
            STABLE_TREES)) {
      result = result.with(name, other.values.get(name));
    }
    return result;
  }

  private JobOptions with(String name, String value) {
    Map<String, String> changed = new TreeMap<>(values);
    changed.compute(name, (_, _) -> value);
    return new JobOptions(changed);
  }
}
