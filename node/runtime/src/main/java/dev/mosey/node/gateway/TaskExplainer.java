package dev.mosey.node.gateway;

import static java.time.temporal.ChronoUnit.SECONDS;

import dev.mosey.node.home.HomeView;
import dev.mosey.policy.home.PendingReason;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.api.WhyView.OfHome;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.load.LoadReport;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Builds the explanations for {@code mosq why}: why a task is pending, is not migrating or has
 * migrated, with the values behind the decision. Has no side effects.
 */
final class TaskExplainer {
  /**
   * The tolerance for matching a migration to its ledger entry. It covers clock skew between home
   * and host, and journal latency.
   */
  private static final long SAME_MOVE_MILLIS = 10_000;

  /** The number of per-node results that fit into one response between nodes. */
  private static final int NODES_MOST = 200;

  private static final Map<Cause, String> RELEASED_WORDS =
      Map.of(
          Cause.HOSTS_DIED, "held",
          Cause.FROM_BACKUP, "held",
          Cause.RETRY_DELAY, "resting",
          Cause.BEGIN_TIME, "begin",
          Cause.ARRAY_LIMIT, "at_once");

  private TaskExplainer() {}

  /**
   * Explains one task or job.
   *
   * @param nodes whether the task could run on each node now
   * @param named the only node to show, or empty for all
   */
  static WhyView of(
      JobView job,
      Optional<PendingReason> waiting,
      Optional<HomeView.Loss> loss,
      List<Candidate> nodes,
      Optional<NodeName> named) {
    Map<String, Double> figures = new TreeMap<>();
    String summary =
        waiting.map(why -> waits(job, why, nodes, figures)).orElseGet(() -> runs(job, loss));
    return new WhyView(
        job.id(),
        job.state(),
        summary,
        waiting.map(why -> releasedWord(why.cause())).orElse(job.state()),
        only(named, nodes),
        job.moves(),
        loss.filter(l -> !l.atHome() && l.restarts()).map(HomeView.Loss::seconds).orElse(null),
        figures,
        null);
  }

  /**
   * Adds the ledger details of past migrations and the balancer's latest decision.
   *
   * @param lines the ledger entries from the task's previous hosts
   * @param stays why the task is not migrating, or null if that is unknown or does not apply
   */
  static WhyView with(WhyView why, List<MoveView> lines, WhyView.Stays stays) {
    List<MoveView> moves = why.moves() == null ? List.of() : judged(why.moves(), lines);
    StringBuilder summary = new StringBuilder(why.summary());
    if (!moves.isEmpty()) {
      summary.append("; ").append(sentence(moves.getLast()));
    }
    if (stays != null) {
      summary.append("; not migrating: ").append(stays.sentence());
    }
    return new WhyView(
        why.id(),
        why.state(),
        summary.toString(),
        why.reason(),
        why.nodes(),
        moves,
        why.recoverySeconds(),
        why.figures(),
        stays);
  }

  /** Appends a remark to the summary, if there is one. */
  static WhyView withRemark(WhyView why, Optional<String> remark) {
    return new WhyView(
        why.id(),
        why.state(),
        why.summary() + remark.map(text -> "; " + text).orElse(""),
        why.reason(),
        why.nodes(),
        why.moves(),
        why.recoverySeconds(),
        why.figures(),
        why.stays());
  }

  /** Replaces each migration with its ledger entry. Keeps the home's record if no entry matches. */
  private static List<MoveView> judged(List<MoveView> moves, List<MoveView> lines) {
    return moves.stream()
        .map(
            move ->
                lines.stream()
                    .filter(line -> line.from().equals(move.from()) && line.to().equals(move.to()))
                    .filter(line -> "moved".equals(line.outcome()))
                    .filter(line -> apart(line, move) <= SAME_MOVE_MILLIS)
                    .min(Comparator.comparingLong(line -> apart(line, move)))
                    .orElse(move))
        .toList();
  }

  private static long apart(MoveView line, MoveView move) {
    return Math.abs(line.at().toEpochMilli() - move.at().toEpochMilli());
  }

  /**
   * Describes a migration, e.g. {@code migrated from alpha to gamma: predicted gain 41 s, paused 18
   * ms}.
   */
  static String sentence(MoveView move) {
    List<String> parts = new ArrayList<>();
    if (move.predictedGainSeconds() != null && move.predictedGainSeconds() > 0) {
      parts.add("predicted gain " + seconds(move.predictedGainSeconds()));
    }
    if (move.realisedGainSeconds() != null) {
      parts.add("actual gain " + seconds(move.realisedGainSeconds()));
    }
    if (move.pauseSeconds() != null) {
      parts.add("paused " + Math.round(move.pauseSeconds() * 1_000) + " ms");
    }
    return "migrated from "
        + move.from()
        + " to "
        + move.to()
        + trigger(move.reason())
        + (parts.isEmpty() ? "" : ": " + String.join(", ", parts));
  }

  /** Renders the reason field of the migration log; load balancing needs no remark. */
  private static String trigger(String reason) {
    return switch (reason) {
      case "balance" -> "";
      case "hand" -> " (manual)";
      case "memory" -> " (low memory)";
      case "files" -> " (to be near its files)";
      case "owner" -> " (preempted)";
      case null -> "";
      default -> " (" + reason + ")";
    };
  }

  private static String seconds(double seconds) {
    return String.format(Locale.ROOT, Math.abs(seconds) < 9.95 ? "%.1f s" : "%.0f s", seconds);
  }

  /**
   * Returns the value of the {@code reason} field. These values predate {@link Cause}, and scripts
   * depend on them.
   */
  private static String releasedWord(Cause cause) {
    return RELEASED_WORDS.getOrDefault(cause, cause.word());
  }

  private static String waits(
      JobView job, PendingReason why, List<Candidate> nodes, Map<String, Double> figures) {
    if (why.cause() == Cause.ARRAY_LIMIT) {
      figures.put("running", (double) why.running());
      figures.put("bound", (double) why.bound());
    }
    if (why.cause() == Cause.QUEUED) {
      figures.put("ahead", (double) why.ahead());
      return job.id()
          + ": "
          + PendingReasons.queued(why.ahead(), Map.of()).text()
          + "; "
          + capacity(why, nodes);
    }
    boolean isHeld = releasedWord(why.cause()).equals(Cause.HELD.word());
    String hint = isHeld ? "; run 'mosq release " + job.id() + "' to release it" : "";
    return job.id() + ": " + why.reason().text() + hint;
  }

  private static String capacity(PendingReason why, List<Candidate> nodes) {
    if (nodes.stream().anyMatch(Candidate::could)) {
      return "a node has free capacity";
    }
    if (nodes.isEmpty() || !nodes.stream().allMatch(Candidate::lasting)) {
      return "no suitable node has free capacity" + kept(nodes);
    }
    Instant retryAt = Instant.ofEpochMilli(why.retryAtMillis()).truncatedTo(SECONDS);
    return "no node can run it" + (why.retryAtMillis() == 0 ? "" : "; next attempt at " + retryAt);
  }

  /** Describes the first node with a reservation, or returns an empty string. */
  private static String kept(List<Candidate> nodes) {
    return nodes.stream()
        .filter(node -> node.keptFor() != null)
        .findFirst()
        .map(node -> "; on " + node.node() + ", " + node.why())
        .orElse("");
  }

  private static String runs(JobView job, Optional<HomeView.Loss> loss) {
    int moves = job.moves() == null ? 0 : job.moves().size();
    String moved =
        moves == 0 ? "" : " after " + moves + (moves == 1 ? " migration" : " migrations");
    // "was cancelled: cancelled" would repeat itself.
    boolean repeats = job.cause() == Cause.CANCELLED && "cancelled".equals(job.state());
    String because =
        job.reason() == null || repeats || isReasonInNote(job) ? "" : ": " + job.reason();
    String then = loss.map(l -> "; " + then(job, l)).orElse("");
    String note = job.note() == null ? "" : "; " + job.note();
    return job.id() + " " + predicate(job) + moved + because + then + note;
  }

  /** A restarted task keeps the reason for its interruption, which its note puts in context. */
  private static boolean isReasonInNote(JobView job) {
    return "running".equals(job.state()) && job.note() != null && job.note().contains(job.reason());
  }

  private static String failedTasks(Map<String, Long> tasksByState) {
    if (tasksByState == null || tasksByState.isEmpty()) {
      return "";
    }
    long failed = tasksByState.getOrDefault("failed", 0L) + tasksByState.getOrDefault("lost", 0L);
    long total = tasksByState.values().stream().mapToLong(Long::longValue).sum();
    return " (" + failed + " of " + total + " tasks failed)";
  }

  /** Describes the state, the host and a failure's exit status: {@code failed on beta with ...}. */
  private static String predicate(JobView job) {
    String where = job.host() == null ? "" : " on " + job.host();
    return switch (job.state()) {
      case "done" -> "succeeded" + where;
      case "failed" -> "failed" + where + status(job.exit()) + failedTasks(job.tasks());
      case "cancelled", "lost" -> "was " + job.state() + where;
      case "waiting" -> "is pending";
      case "moving" -> "is migrating" + (job.host() == null ? "" : " (now" + where + ")");
      case "unknown" -> "is in an unknown state" + where;
      default -> "is " + job.state() + where;
    };
  }

  private static String status(Exit exit) {
    if (exit != null && exit.code() != null) {
      return " with exit code " + exit.code();
    }
    return exit == null || exit.signal() == null ? "" : " with signal " + exit.signal();
  }

  private static String then(JobView job, HomeView.Loss loss) {
    String again = loss.resumes() ? "resumes from its checkpoint" : "restarts";
    String fate = loss.restarts() ? again : "is marked as lost";
    if (loss.atHome()) {
      return String.format(
          "if %1$s fails, the task %2$s when %1$s is back (a task on its home node has no lease)",
          job.home(), fate);
    }
    String condition = "unknown".equals(job.state()) ? "remains unreachable" : "fails";
    return String.format(
        Locale.ROOT, "if its host %s, the task %s within %.0f s", condition, fate, loss.seconds());
  }

  /**
   * Selects the requested node, or all nodes. If they do not fit into one response, keeps those
   * closest to being able to run the task.
   */
  private static List<Candidate> only(Optional<NodeName> named, List<Candidate> nodes) {
    if (named.isPresent()) {
      return nodes.stream().filter(each -> named.get().value().equals(each.node())).toList();
    }
    Comparator<Candidate> nearest = Comparator.comparing(Candidate::lasting);
    return nodes.size() <= NODES_MOST
        ? nodes
        : nodes.stream()
            .sorted(nearest.thenComparing(each -> !each.could()))
            .limit(NODES_MOST)
            .toList();
  }

  /**
   * Explains the queue of one home.
   *
   * @param first the explanation for the first pending task
   * @param figures the queue's statistics
   */
  static WhyView ofHome(WhyView first, Map<String, Double> figures) {
    long waiting = Math.round(figures.get("waiting"));
    String summary =
        (waiting == 1 ? "1 task pending on " : waiting + " tasks pending on ")
            + home(first)
            + ": "
            + first.summary()
            + nearest(first.nodes());
    return new WhyView(
        first.id(),
        first.state(),
        summary,
        first.reason(),
        first.nodes().size() >= NODES_MOST ? List.of() : first.nodes(),
        null,
        null,
        figures,
        null);
  }

  private static String home(WhyView first) {
    return ProcessId.parse(first.id()).home().value();
  }

  /**
   * If no node can run the task now, describes the obstacle on one node, preferring a temporary
   * one.
   */
  private static String nearest(List<Candidate> nodes) {
    if (nodes.stream().anyMatch(node -> node.could() || node.keptFor() != null)) {
      return "";
    }
    return nodes.stream()
        .min(Comparator.comparing(Candidate::lasting))
        .map(node -> " (" + node.node() + ": " + node.why() + ")")
        .orElse("");
  }

  /**
   * Explains the queues of all homes.
   *
   * @param homes the result of {@link #ofHome} for each home with pending tasks, and the homes that
   *     did not respond
   * @param reports the load reports, shown if there is no single job whose candidate nodes could be
   *     listed
   * @param named the only node to show, or empty for all
   */
  static WhyView queue(Page<WhyView> homes, List<LoadReport> reports, Optional<NodeName> named) {
    List<WhyView> queues = homes.items();
    Map<String, Double> figures = new TreeMap<>(Map.of("waiting", 0.0, "startable", 0.0));
    queues.forEach(
        queue -> queue.figures().forEach((name, value) -> figures.merge(name, value, Double::sum)));
    String nothing =
        homes.incomplete().isEmpty()
            ? "no pending tasks"
            : "no pending tasks on the reachable nodes";
    List<Candidate> first = queues.size() == 1 ? queues.getFirst().nodes() : null;
    return new WhyView(
        null,
        null,
        queues.isEmpty()
            ? nothing
            : queues.stream().map(WhyView::summary).collect(Collectors.joining("; ")),
        queues.isEmpty() ? "empty" : "queued",
        only(named, first == null || first.isEmpty() ? slots(reports) : first),
        null,
        null,
        figures,
        null,
        queues.stream()
            .map(each -> new OfHome(home(each), each.id(), each.reason(), each.summary()))
            .toList(),
        homes.incomplete().stream().sorted().toList());
  }

  private static List<Candidate> slots(List<LoadReport> reports) {
    return reports.stream()
        .map(
            r ->
                new Candidate(
                    r.host().node().value(),
                    r.open() && r.running() < r.slots(),
                    r.mode() + ", " + r.running() + " of " + r.slots() + " slots in use",
                    false))
        .toList();
  }
}
