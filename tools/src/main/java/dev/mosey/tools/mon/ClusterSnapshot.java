package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Timestamps;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.JobText;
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
 * @param at the time of the snapshot; null before the first response
 * @param node the reporting node, or null
 * @param nodes the items of {@code GET /nodes}
 * @param processes the tasks that have started and not finished
 * @param jobs the pending and held jobs, with one entry per array
 * @param moves the recent migrations, newest first
 * @param ended the finished jobs, newest first
 * @param why the reason why the head of the queue is pending; null if the queue is empty
 * @param notes warnings about incomplete data
 * @param index lookup tables derived from the other components
 */
record ClusterSnapshot(
    Instant at,
    String node,
    List<JsonValue> nodes,
    List<JsonValue> processes,
    List<JsonValue> jobs,
    List<JsonValue> moves,
    List<JsonValue> ended,
    String why,
    List<String> notes,
    Index index) {
  /** The empty snapshot that is used before the first response. */
  static final ClusterSnapshot UNKNOWN =
      new ClusterSnapshot(null, null, List.of(), List.of(), List.of(), List.of(), List.of());

  ClusterSnapshot {
    nodes = List.copyOf(nodes);
    processes = List.copyOf(processes);
    jobs = List.copyOf(jobs);
    moves = List.copyOf(moves);
    ended = List.copyOf(ended);
    notes = List.copyOf(notes);
  }

  /** Creates a snapshot without finished jobs or a pending reason. */
  ClusterSnapshot(
      Instant at,
      String node,
      List<JsonValue> nodes,
      List<JsonValue> processes,
      List<JsonValue> jobs,
      List<JsonValue> moves,
      List<String> notes) {
    this(
        at,
        node,
        nodes,
        processes,
        jobs,
        moves,
        List.of(),
        null,
        notes,
        Index.of(nodes, processes));
  }

  /** Returns a copy with the finished jobs and the queue's pending reason. */
  ClusterSnapshot and(List<JsonValue> history, String reason) {
    return new ClusterSnapshot(
        at, node, nodes, processes, jobs, moves, history, reason, notes, index);
  }

  /**
   * Precomputed values that save each frame from repeatedly scanning thousands of tasks.
   *
   * @param nodes the nodes by name
   * @param frozen the cores requested by frozen tasks, by node
   * @param states the number of tasks in each state
   */
  record Index(
      Map<String, JsonValue> nodes, Map<String, Double> frozen, Map<String, Integer> states) {
    static Index of(List<JsonValue> nodes, List<JsonValue> processes) {
      Map<String, JsonValue> named = new HashMap<>();
      nodes.forEach(node -> named.putIfAbsent(node.text("name", "-"), node));
      Map<String, Double> frozen = new HashMap<>();
      Map<String, Integer> states = new HashMap<>();
      for (JsonValue process : processes) {
        String state = process.text("state", "-");
        states.merge(state, 1, Integer::sum);
        if (state.equals("frozen")) {
          double wanted = process.get("resources").number("cores");
          String where = process.text("host", process.text("home", ""));
          frozen.merge(where, Double.isNaN(wanted) ? 1 : wanted, Double::sum);
        }
      }
      return new Index(Map.copyOf(named), Map.copyOf(frozen), Map.copyOf(states));
    }
  }

  /**
   * Returns a copy with a newly reported migration, unless it is already listed. The oldest
   * migrations are dropped to stay within the limit.
   */
  ClusterSnapshot with(JsonValue move, int most) {
    for (JsonValue known : moves) {
      if (Objects.equals(known.text("id"), move.text("id"))
          && Objects.equals(known.text("at"), move.text("at"))) {
        return this;
      }
    }
    List<JsonValue> more = new ArrayList<>(moves.size() + 1);
    more.add(move);
    more.addAll(moves.subList(0, Math.min(moves.size(), most - 1)));
    return new ClusterSnapshot(at, node, nodes, processes, jobs, more, ended, why, notes, index);
  }

  /** Returns a copy in which the timestamps in messages are in the user's time zone. */
  ClusterSnapshot local(ZoneRules zone) {
    List<String> said = notes.stream().map(note -> Timestamps.local(note, zone)).toList();
    return new ClusterSnapshot(
        at,
        node,
        nodes,
        local(processes, zone),
        local(jobs, zone),
        moves,
        local(ended, zone),
        Timestamps.local(why, zone),
        said,
        index);
  }

  private static List<JsonValue> local(List<JsonValue> items, ZoneRules zone) {
    return items.stream().map(item -> local(item, zone)).toList();
  }

  /** Converts only the reason, because a name or a command may contain timestamps too. */
  private static JsonValue local(JsonValue item, ZoneRules zone) {
    String reason = item.text("reason");
    String local = Timestamps.local(reason, zone);
    return Objects.equals(reason, local)
        ? item
        : new JsonValue.Members(new LinkedHashMap<>(item.members())).put("reason", local);
  }

  /** Returns the node with this name, or null. */
  JsonValue node(String name) {
    return name == null ? null : index.nodes().get(name);
  }

  /** Returns the task, pending job or finished job with this id, or null. */
  JsonValue process(String id) {
    return Stream.of(processes, jobs, ended)
        .flatMap(List::stream)
        .filter(each -> Objects.equals(id, each.text("id")))
        .findFirst()
        .orElse(null);
  }

  /** Returns the running and paused tasks on a node. */
  List<JsonValue> on(String node) {
    return processes.stream().filter(process -> node.equals(process.text("host"))).toList();
  }

  List<JsonValue> movesOf(String id) {
    return moves.stream().filter(move -> id.equals(move.text("id"))).toList();
  }

  long count(String state) {
    return index.states().getOrDefault(state, 0);
  }

  /** Returns the number of pending and held tasks. A job that is not an array counts as one. */
  long waiting() {
    return jobs.stream().mapToLong(ClusterSnapshot::waiting).sum();
  }

  private static long waiting(JsonValue json) {
    JobText job = new JobText(json);
    return job.isArray() ? job.count("waiting") + job.count("held") : 1;
  }

  long up() {
    return nodes.stream().filter(node -> "up".equals(node.text("state"))).count();
  }

  /**
   * Returns the load that frozen tasks would add: their cores divided by the node's. A task counts
   * on its host, or on its home once it has been checkpointed.
   */
  double frozen(JsonValue node) {
    double cores = index.frozen().getOrDefault(node.text("name", ""), 0.0);
    double has = node.number("cores");
    return has > 0 ? cores / has : cores;
  }

  /** Returns the age of a node's data in seconds, or NaN if there is no data. */
  double age(JsonValue node, Instant now) {
    double then = node.number("age_seconds");
    return at == null ? then : then + Math.max(0, Units.since(at.toString(), now));
  }

  JsonValue json() {
    return new JsonValue.Members()
        .put("at", at)
        .put("node", node)
        .put("nodes", nodes)
        .put("processes", processes)
        .put("jobs", jobs)
        .put("moves", moves)
        .put("ended", ended)
        .put("why", why)
        .put("notes", notes);
  }
}
