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
 * What a node said of the whole cluster, once.
 *
 * @param at when it said so; null before the first answer
 * @param node who said it, or null
 * @param nodes as {@code GET /nodes} has them
 * @param processes what has begun and not ended
 * @param jobs what waits or is held; arrays are one
 * @param moves the newest first
 * @param ended jobs, the newest first
 * @param why the first of the queue waits, in a sentence; null when nothing waits
 * @param notes what is missing, in sentences
 * @param index what would be sought for too often, made of the rest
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
  /** Before anybody was asked. */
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

  /** What is there now, as it was said. */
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

  /** The same with what has ended, and why the queue stands. */
  ClusterSnapshot and(List<JsonValue> history, String reason) {
    return new ClusterSnapshot(
        at, node, nodes, processes, jobs, moves, history, reason, notes, index);
  }

  /**
   * What a frame would otherwise search thousands of processes for, hundreds of times.
   *
   * @param nodes by name
   * @param frozen the cores that the frozen would use, by node
   * @param states how many processes are in each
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
   * With a move that has just been told of, unless it is known; of the newest as many as before.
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

  /** The same with the times in what nodes say of it as the user's clock shows them. */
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

  /** Only the sentence: a name or a command may have times in it, too. */
  private static JsonValue local(JsonValue item, ZoneRules zone) {
    String reason = item.text("reason");
    String local = Timestamps.local(reason, zone);
    return Objects.equals(reason, local)
        ? item
        : new JsonValue.Members(new LinkedHashMap<>(item.members())).put("reason", local);
  }

  /** A node by its name, or null. */
  JsonValue node(String name) {
    return name == null ? null : index.nodes().get(name);
  }

  /** A process, or a job that waits or has ended, by its id, or null. */
  JsonValue process(String id) {
    return Stream.of(processes, jobs, ended)
        .flatMap(List::stream)
        .filter(each -> Objects.equals(id, each.text("id")))
        .findFirst()
        .orElse(null);
  }

  /** What runs, or stands still, on a node. */
  List<JsonValue> on(String node) {
    return processes.stream().filter(process -> node.equals(process.text("host"))).toList();
  }

  /** The moves of one process. */
  List<JsonValue> movesOf(String id) {
    return moves.stream().filter(move -> id.equals(move.text("id"))).toList();
  }

  /** How many processes are in a state. */
  long count(String state) {
    return index.states().getOrDefault(state, 0);
  }

  /** How many tasks wait; a job that is no array is one. */
  long waiting() {
    return jobs.stream().mapToLong(ClusterSnapshot::waiting).sum();
  }

  private static long waiting(JsonValue json) {
    JobText job = new JobText(json);
    return job.isArray() ? job.count("waiting") + job.count("held") : 1;
  }

  /** How many nodes answer. */
  long up() {
    return nodes.stream().filter(node -> "up".equals(node.text("state"))).count();
  }

  /**
   * The load that the frozen would be: their cores over the node's. They count where they stand
   * still, or at their home when they were packed.
   */
  double frozen(JsonValue node) {
    double cores = index.frozen().getOrDefault(node.text("name", ""), 0.0);
    double has = node.number("cores");
    return has > 0 ? cores / has : cores;
  }

  /** How old what is known of a node is, in seconds; NaN when nothing is known. */
  double age(JsonValue node, Instant now) {
    double then = node.number("age_seconds");
    return at == null ? then : then + Math.max(0, Units.since(at.toString(), now));
  }

  /** All of it as one JSON value. */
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
