package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.Timestamps;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.time.zone.ZoneRules;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The state of the cluster as one node reported it.
 *
 * @param fetchedAt the time of the snapshot; null before the first response
 * @param node the reporting node, or null
 * @param nodes the items of {@code GET /nodes}
 * @param tasks the tasks that have started and not finished
 * @param jobs the pending and held jobs, with one entry per array
 * @param migrations the recent migrations, newest first
 * @param finishedJobs the finished jobs, newest first
 * @param pendingReason the reason why the head of the queue is pending; null if the queue is empty
 * @param notes warnings about incomplete data
 * @param index lookup tables derived from the other components
 */
record ClusterSnapshot(
    Instant fetchedAt,
    String node,
    List<JsonValue> nodes,
    List<JsonValue> tasks,
    List<JsonValue> jobs,
    List<JsonValue> migrations,
    List<JsonValue> finishedJobs,
    String pendingReason,
    List<String> notes,
    Index index) {
  /** The empty snapshot that is used before the first response. */
  static final ClusterSnapshot UNKNOWN =
      new ClusterSnapshot(
          /* fetchedAt= */ null,
          /* node= */ null,
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          List.of());

  ClusterSnapshot {
    nodes = List.copyOf(nodes);
    tasks = List.copyOf(tasks);
    jobs = List.copyOf(jobs);
    migrations = List.copyOf(migrations);
    finishedJobs = List.copyOf(finishedJobs);
    notes = List.copyOf(notes);
  }

  /** Creates a snapshot without finished jobs or a pending reason. */
  ClusterSnapshot(
      Instant fetchedAt,
      String node,
      List<JsonValue> nodes,
      List<JsonValue> tasks,
      List<JsonValue> jobs,
      List<JsonValue> migrations,
      List<String> notes) {
    this(
        fetchedAt,
        node,
        nodes,
        tasks,
        jobs,
        migrations,
        List.of(),
        /* pendingReason= */ null,
        notes,
        Index.of(nodes, tasks));
  }

  /** Returns a copy with the finished jobs and the queue's pending reason. */
  ClusterSnapshot withHistoryAndReason(List<JsonValue> history, String reason) {
    return new ClusterSnapshot(
        fetchedAt, node, nodes, tasks, jobs, migrations, history, reason, notes, index);
  }

  /**
   * Precomputed values that save each frame from repeatedly scanning thousands of tasks.
   *
   * @param nodes the nodes by name
   * @param frozenCores the cores requested by frozen tasks, by node
   * @param countByState the number of tasks in each state
   */
  record Index(
      Map<String, JsonValue> nodes,
      Map<String, Double> frozenCores,
      Map<String, Integer> countByState) {
    static Index of(List<JsonValue> nodes, List<JsonValue> tasks) {
      Map<String, JsonValue> nodesByName = new HashMap<>();
      nodes.forEach(node -> nodesByName.putIfAbsent(node.text(NodeKey.NAME, "-"), node));
      Map<String, Double> frozenCores = new HashMap<>();
      Map<String, Integer> countByState = new HashMap<>();
      for (JsonValue task : tasks) {
        String state = task.text(JobKey.STATE, "-");
        countByState.merge(state, 1, Integer::sum);
        if (state.equals("frozen")) {
          double requestedCores = task.get(JobKey.RESOURCES).number("cores");
          String nodeName = task.text(JobKey.HOST, task.text(JobKey.HOME, ""));
          frozenCores.merge(
              nodeName, Double.isNaN(requestedCores) ? 1 : requestedCores, Double::sum);
        }
      }
      return new Index(Map.copyOf(nodesByName), Map.copyOf(frozenCores), Map.copyOf(countByState));
    }
  }

  /**
   * Returns a copy with a newly reported migration, unless it is already listed. The oldest
   * migrations are dropped to stay within the limit.
   */
  ClusterSnapshot withMigration(JsonValue migration, int limit) {
    for (JsonValue existing : migrations) {
      if (Objects.equals(existing.text("id"), migration.text("id"))
          && Objects.equals(existing.text("at"), migration.text("at"))) {
        return this;
      }
    }
    List<JsonValue> updatedMigrations = new ArrayList<>(migrations.size() + 1);
    updatedMigrations.add(migration);
    updatedMigrations.addAll(migrations.subList(0, Math.min(migrations.size(), limit - 1)));
    return new ClusterSnapshot(
        fetchedAt,
        node,
        nodes,
        tasks,
        jobs,
        updatedMigrations,
        finishedJobs,
        pendingReason,
        notes,
        index);
  }

  /** Returns a copy in which the timestamps in messages are in the user's time zone. */
  ClusterSnapshot withLocalTimes(ZoneRules zone) {
    List<String> localNotes = notes.stream().map(note -> Timestamps.localize(note, zone)).toList();
    return new ClusterSnapshot(
        fetchedAt,
        node,
        nodes,
        withLocalTimes(tasks, zone),
        withLocalTimes(jobs, zone),
        migrations,
        withLocalTimes(finishedJobs, zone),
        Timestamps.localize(pendingReason, zone),
        localNotes,
        index);
  }

  private static List<JsonValue> withLocalTimes(List<JsonValue> items, ZoneRules zone) {
    return items.stream().map(item -> withLocalTimes(item, zone)).toList();
  }

  /** Converts only the reason, because a name or a command may contain timestamps too. */
  private static JsonValue withLocalTimes(JsonValue item, ZoneRules zone) {
    String reason = item.text(JobKey.REASON);
    String localReason = Timestamps.localize(reason, zone);
    return Objects.equals(reason, localReason)
        ? item
        : new JsonValue.Members(new LinkedHashMap<>(item.members())).put("reason", localReason);
  }

  /** Returns the node with this name, or null. */
  JsonValue node(String name) {
    return name == null ? null : index.nodes().get(name);
  }

  /** Returns the task, pending job or finished job with this id, or null. */
  JsonValue findTaskOrJob(String id) {
    return Stream.of(tasks, jobs, finishedJobs)
        .flatMap(List::stream)
        .filter(item -> Objects.equals(id, item.text(JobKey.ID)))
        .findFirst()
        .orElse(null);
  }

  /** Returns the running and paused tasks on a node. */
  List<JsonValue> tasksOn(String node) {
    return tasks.stream()
        .filter(task -> List.of(JobText.hosts(task, "").split(",", -1)).contains(node))
        .toList();
  }

  List<JsonValue> migrationsOf(String id) {
    return migrations.stream().filter(migration -> id.equals(migration.text("id"))).toList();
  }

  long countInState(String state) {
    return index.countByState().getOrDefault(state, 0);
  }

  /** Returns the number of pending and held tasks. A job that is not an array counts as one. */
  long pendingTaskCount() {
    return jobs.stream().mapToLong(ClusterSnapshot::pendingTaskCount).sum();
  }

  private static long pendingTaskCount(JsonValue json) {
    JobText job = new JobText(json);
    return job.isArray() ? job.count("waiting") + job.count("held") : 1;
  }

  long upNodeCount() {
    return nodes.stream().filter(node -> "up".equals(node.text(NodeKey.STATE))).count();
  }

  /**
   * Returns the load that frozen tasks would add: their cores divided by the node's. A task counts
   * on its host, or on its home once it has been checkpointed.
   */
  double frozenLoad(JsonValue node) {
    double cores = index.frozenCores().getOrDefault(node.text(NodeKey.NAME, ""), 0.0);
    double nodeCores = node.number(NodeKey.CORES);
    return nodeCores > 0 ? cores / nodeCores : cores;
  }

  /** Returns the age of a node's data in seconds, or NaN if there is no data. */
  double ageSeconds(JsonValue node, Instant now) {
    double reportedAge = node.number(NodeKey.AGE_SECONDS);
    return fetchedAt == null
        ? reportedAge
        : reportedAge + Math.max(0, Units.secondsSince(fetchedAt.toString(), now));
  }

  JsonValue toJson() {
    return new JsonValue.Members()
        .put("at", fetchedAt)
        .put("node", node)
        .put("nodes", nodes)
        .put("processes", tasks)
        .put("jobs", jobs)
        .put("moves", migrations)
        .put("ended", finishedJobs)
        .put("why", pendingReason)
        .put("notes", notes);
  }
}
