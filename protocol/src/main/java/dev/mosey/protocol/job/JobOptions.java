package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import dev.mosey.protocol.id.NodeName;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The options of a job beyond the components of {@link JobSpec}. The submission, the specification
 * and the view all carry this group, so a new option adds a constructor to none of them. A node
 * stores and shows the options of a newer version unchanged. {@link OptionKey} declares the keys.
 *
 * @param values the options that are set, by name
 */
public record JobOptions(@JsonValue Map<String, String> values) {
  /** The key of {@link #blockedTasks}. */
  public static final String BLOCKED_TASKS = "blocked_tasks";

  /** The option that selects whose installed software a job sees: {@code home} or {@code host}. */
  public static final String SYSTEM = "system";

  /** The option that names the CPU architectures on which a job may run. */
  public static final String ARCH = "arch";

  /** The option that lists a job's stable trees, separated by colons. */
  public static final String STABLE = "stable";

  /** The key of the stable trees that are in effect. */
  public static final String STABLE_TREES = "stable_trees";

  /** In {@link #STABLE}, stands for the directories of installed packages. */
  public static final String STABLE_PACKAGES = "packages";

  /** The option that names the node that gets the job with a copy of its files. */
  public static final String SUBMIT_HOME = "submit_home";

  /** The option that lists the paths to leave out of that copy, separated by colons. */
  public static final String NO_COPY = "no_copy";

  /** The option that says what a task does if the submitter's machine cannot send a file. */
  public static final String MISSING = "missing";

  /** In the view of a job with a copy, the path that a task is waiting for. */
  public static final String WAITING_FOR = "waiting_for";

  /** In the view of a job with a copy, how many paths its tasks have asked for. */
  public static final String FETCHES = "fetches";

  /** In the view of a job with a copy, why that path could not be fetched. */
  public static final String FETCH_PROBLEM = "fetch_problem";

  /** The key that is set if a job's copy fetches missing files. */
  public static final String COPY_FETCHES = "copy_fetches";

  /** The key of the node that has handed a job over. */
  public static final String COPIED_FROM = "copied_from";

  /** The option that names the job whose copy a job shares. */
  public static final String COPY_OF = "copy_of";

  /** In the view of a job with a copy, the state of its results. */
  public static final String RESULTS = "results";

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

  /** The name of {@link OptionKey#INPUTS}. */
  public static final String INPUTS = "inputs";

  /** The key that marks the slots of {@code mosrun --spread}. */
  public static final String SPREAD_SLOTS = "spread_slots";

  /** A job without such options. */
  public static final JobOptions NONE = new JobOptions(Map.of());

  private static final List<String> USER_NAMES = OptionKey.names(OptionKey::isSetByUser);
  private static final List<String> FINDING_NAMES =
      OptionKey.names(key -> key.setter() == OptionKey.Setter.ADMISSION);
  private static final List<String> HIDDEN_NAMES =
      OptionKey.names(key -> key.audience() == OptionKey.Audience.DAEMONS);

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
    values.forEach((name, value) -> {
      OptionKey.find(name)
          .filter(OptionKey::isSetByUser)
          .orElseThrow(() -> new IllegalArgumentException("unknown job option '" + name + "'"))
          .parse(Objects.requireNonNullElse(value, ""));
    });
  }

  /**
   * Returns the lease that applies while the task has a recent checkpoint, or 0 if there is none.
   */
  public long checkpointLeaseMillis() {
    return get(OptionKey.CHECKPOINT_LEASE).orElse(0L);
  }

  /** Returns a copy with this {@link #checkpointLeaseMillis}, which only nodes set. */
  public JobOptions withCheckpointLease(long millis) {
    return with(OptionKey.CHECKPOINT_LEASE, millis);
  }

  /**
   * True if the job is live by default, and runs without migration on a node that lacks support.
   */
  public boolean liveIfPossible() {
    return get(OptionKey.LIVE).orElse(false);
  }

  /** Returns a copy with {@link #liveIfPossible}, which only nodes set. */
  public JobOptions withLiveIfPossible() {
    return with(OptionKey.LIVE, true);
  }

  /**
   * True if a live job shares its host's processes, {@code /tmp} and {@code /dev/shm} until it
   * migrates. Only a home that can place the checkpoints of such a job requests this.
   */
  public boolean startsPlain() {
    return has(OptionKey.LIVE_START);
  }

  /** Returns a copy with {@link #startsPlain}, which only nodes set. */
  public JobOptions withPlainStart() {
    return with(OptionKey.LIVE_START, true);
  }

  /** Returns a copy without the options that a node gives to live jobs. */
  public JobOptions withoutLive() {
    return with(OptionKey.LIVE, null)
        .with(OptionKey.LIVE_START, null)
        .with(OptionKey.CHECKPOINT_LEASE, null);
  }

  /** Returns why the job is not live although that is the default, or null. */
  public String liveObstacle() {
    return get(OptionKey.NOT_LIVE).orElse(null);
  }

  /** Returns a copy with this {@link #liveObstacle}, which only nodes set. */
  public JobOptions withLiveObstacle(String reason) {
    return with(OptionKey.NOT_LIVE, reason);
  }

  /** Returns the advice about paths that other nodes do not see, or null. */
  public String unexportedHint() {
    return get(OptionKey.UNEXPORTED).orElse(null);
  }

  /** Returns a copy with this {@link #unexportedHint}, which only nodes set. */
  public JobOptions withUnexportedHint(String hint) {
    return with(OptionKey.UNEXPORTED, hint);
  }

  /** Returns how many running tasks are blocked on an absent home. Only views have this value. */
  public long blockedTasks() {
    return get(OptionKey.BLOCKED_TASKS).orElse(0L);
  }

  /** Returns a copy with this number of {@link #blockedTasks}. */
  public JobOptions withBlockedTasks(long count) {
    return with(OptionKey.BLOCKED_TASKS, count);
  }

  /** Returns after how many failed tasks an array starts no more, or 0 for no limit. */
  public int failuresMax() {
    return get(OptionKey.MAX_FAILURES).orElse(0);
  }

  /** Returns a copy with this {@link #failuresMax}. */
  public JobOptions withFailuresMax(int count) {
    return with(OptionKey.MAX_FAILURES, count == 0 ? null : count);
  }

  /** Returns a copy with these {@link #GPUS}. */
  public JobOptions withGpus(String indices) {
    return with(OptionKey.GPUS, indices);
  }

  /** True if {@code CUDA_VISIBLE_DEVICES} holds indices, as it does for all Slurm jobs. */
  public boolean usesGpuIndices() {
    return has(OptionKey.GPU_NAMES);
  }

  /** Returns a copy with {@link #usesGpuIndices}, which only nodes set. */
  public JobOptions withGpuIndices() {
    return with(OptionKey.GPU_NAMES, true);
  }

  /** Returns the GPUs with which an exclusive job counts toward limits and fair share, or 0. */
  public long chargedGpus() {
    return get(OptionKey.CHARGED_GPUS).orElse(0L);
  }

  /** Returns a copy with these {@link #chargedGpus}, which only nodes set. */
  public JobOptions withChargedGpus(long count) {
    return with(OptionKey.CHARGED_GPUS, count == 0 ? null : count);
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
    return get(OptionKey.STABLE_TREES).orElse(List.of());
  }

  /** Returns a copy with the resolved values of {@link #STABLE}, which only nodes set. */
  public JobOptions withStableTrees(List<String> trees) {
    return with(OptionKey.STABLE_TREES, trees);
  }

  /** Returns a copy with the other's values added. */
  public JobOptions plus(JobOptions other) {
    Map<String, String> all = new TreeMap<>(values);
    all.putAll(other.values);
    return new JobOptions(all);
  }

  /** True if the job's tasks get {@link ThreadVariables}. */
  public boolean setsThreads() {
    return has(OptionKey.THREADS);
  }

  /** Returns a copy with {@link #setsThreads}, which only nodes set. */
  public JobOptions withThreads(boolean isSet) {
    return with(OptionKey.THREADS, isSet);
  }

  /** True if the job's tasks are the slots of {@code mosrun --spread}. */
  public boolean isSpread() {
    return has(OptionKey.SPREAD_SLOTS);
  }

  /** Returns a copy with this {@link #INPUT}. */
  public JobOptions withInput(String input) {
    return with(OptionKey.INPUT, input);
  }

  /** True if the job has a {@link NodeRequest}. A host's copy has a {@link #layout} instead. */
  public boolean isMultiNode() {
    return has(OptionKey.NODES);
  }

  /** Returns the number of nodes of each task of an accepted job. */
  public int nodeCount() {
    return get(OptionKey.NODES).orElse(NodeCountRange.ONE).min();
  }

  /** Returns a copy with this {@link #nodeCount}. For 1, the copy has no {@link NodeRequest}. */
  public JobOptions withNodeCount(int count) {
    if (count > 1) {
      return with(OptionKey.NODES, new NodeCountRange(count, count));
    }
    return without(NodeRequest.OPTIONS);
  }

  /** On a host, returns all nodes of a multi-node task; otherwise null. */
  public NodeLayout layout() {
    return get(OptionKey.LAYOUT).orElse(null);
  }

  /** True on the hosts of a multi-node task that run only its steps, and not its command. */
  public boolean isSecondary() {
    return has(OptionKey.SECONDARY);
  }

  /** Returns a copy with this {@link #layout}, for the host with this index. */
  public JobOptions withLayout(NodeLayout layout, int index) {
    return withHosts(layout).with(OptionKey.LAYOUT, layout).with(OptionKey.SECONDARY, index > 0);
  }

  /** Returns a copy with these {@link #HOSTS}. */
  public JobOptions withHosts(NodeLayout layout) {
    return with(OptionKey.HOSTS, layout.names());
  }

  /** True if the job sees its home's installed software on every host. */
  public boolean usesHomeSystem() {
    return is(OptionKey.SYSTEM, OptionKey.Machine.HOME);
  }

  /** Returns a copy with {@link #usesHomeSystem}. */
  public JobOptions withHomeSystem() {
    return with(OptionKey.SYSTEM, OptionKey.Machine.HOME);
  }

  /** Returns the node whose software the job sees, or null if that is each host. */
  public String systemOf() {
    return get(OptionKey.SYSTEM_OF).orElse(null);
  }

  /** Returns the id of the snapshot of {@link #systemOf} that the job uses, or null. */
  public String snapshot() {
    return get(OptionKey.SNAPSHOT).orElse(null);
  }

  /** Returns a copy with this {@link #snapshot}, which only nodes set. */
  public JobOptions withSnapshot(NodeName home, String id) {
    return with(OptionKey.SYSTEM_OF, home.value()).with(OptionKey.SNAPSHOT, id);
  }

  /** Returns why the job cannot use a snapshot, and so stays on {@link #systemOf}; or null. */
  public String keptHomeReason() {
    return get(OptionKey.KEPT_HOME).orElse(null);
  }

  /** Returns a copy with this {@link #keptHomeReason}, which only nodes set. */
  public JobOptions keptHome(NodeName home, String reason) {
    return with(OptionKey.SYSTEM_OF, home.value()).with(OptionKey.KEPT_HOME, reason);
  }

  /** True if a client has set one of the options. */
  public boolean hasClientOptions() {
    return !Collections.disjoint(withNodeCount(1).values.keySet(), USER_NAMES);
  }

  /** Returns the time zone of the node that accepted the job, or null. */
  public String timeZone() {
    return get(OptionKey.TIME_ZONE).orElse(null);
  }

  /** Returns the checksums and paths of the installed programs that the job names, or null. */
  public String programs() {
    return get(OptionKey.PROGRAMS).orElse(null);
  }

  /**
   * Returns a copy with this {@link #timeZone} and these {@link #programs}, which only nodes set.
   */
  public JobOptions withSubmitterSoftware(String timeZone, String programs) {
    return with(OptionKey.TIME_ZONE, timeZone).with(OptionKey.PROGRAMS, programs);
  }

  /**
   * Returns a copy with the other's facts about the home's machine, which can change between two
   * equal submissions.
   */
  JobOptions withFindingsOf(JobOptions other) {
    return without(FINDING_NAMES).plus(other.only(FINDING_NAMES));
  }

  /** Returns the options as the user gave them, without defaults and findings. */
  public JobOptions requested() {
    return get(OptionKey.REQUESTED).orElseGet(() -> only(USER_NAMES));
  }

  /** Returns a copy with these {@link #requested} options. */
  public JobOptions withRequested(JobOptions requested) {
    return with(OptionKey.REQUESTED, requested);
  }

  /** Returns the options that the job's owner may see. */
  public JobOptions forOwner() {
    return without(HIDDEN_NAMES);
  }

  /** True if a home that publishes these resources obeys all options. */
  public boolean areObeyedBy(Resources home) {
    // These two values request the behavior of every version.
    JobOptions effective =
        withFailuresMax(failuresMax())
            .with(OptionKey.SYSTEM, usesHomeSystem() ? OptionKey.Machine.HOME : null);
    return Collections.disjoint(
        effective.values.keySet(), OptionKey.names(key -> !key.version().isMetBy(home)));
  }

  /** True if the option is set. */
  public boolean has(OptionKey<?> key) {
    return values.containsKey(key.name());
  }

  /**
   * Returns the option's value, if it is set.
   *
   * @throws IllegalArgumentException if the value does not have the key's type
   */
  public <T> Optional<T> get(OptionKey<T> key) {
    return Optional.ofNullable(values.get(key.name())).map(key::parse);
  }

  /** Unlike {@link #get}, accepts the values of a newer version. */
  private <T> boolean is(OptionKey<T> key, T value) {
    return Objects.equals(values.get(key.name()), key.print(value));
  }

  /** Returns a copy with this value. Null, false and an empty list remove the option. */
  public <T> JobOptions with(OptionKey<T> key, T value) {
    Map<String, String> changed = new TreeMap<>(values);
    changed.compute(key.name(), (_, _) -> value == null ? null : key.print(value));
    return new JobOptions(changed);
  }

  private JobOptions only(List<String> names) {
    Map<String, String> kept = new TreeMap<>(values);
    kept.keySet().retainAll(names);
    return new JobOptions(kept);
  }

  private JobOptions without(List<String> names) {
    if (Collections.disjoint(values.keySet(), names)) {
      return this;
    }
    Map<String, String> kept = new TreeMap<>(values);
    names.forEach(kept::remove);
    return new JobOptions(kept);
  }
}
