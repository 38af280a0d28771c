package dev.mosey.node.query;

import static java.time.temporal.ChronoUnit.SECONDS;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.api.WhyView.OfHome;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.load.LoadReport;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullUnmarked;

/**
 * Builds the explanations for {@code mosq why}: why a task is pending, is not migrating or has
 * migrated, with the values behind the decision. Has no side effects.
 */
@NullUnmarked
public final class TaskExplainer {
  /**
   * The tolerance for matching a migration to its ledger entry. It covers clock skew between home
   * and host, and journal latency.
   */
  private static final long MATCH_TOLERANCE_MILLIS = 10_000;

  /** The number of per-node results that fit into one response between nodes. */
  private static final int NODES_MAX = 200;

  private static final int SIGILL_STATUS = 128 + 4;

  private static final int FAILED_RANGES_MAX = 10;

  /** Puts temporary obstacles first, and the nodes that the job itself excludes last. */
  private static final Comparator<Candidate> MOST_RELEVANT_FIRST =
      Comparator.comparing(Candidate::lasting)
          .thenComparing(node -> node.cause() == Cause.NODE_EXCLUDED);

  private static final Map<Cause, String> LEGACY_REASON_CODES =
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
   * @param nodeFilter the only node to show, or empty for all
   */
  static WhyView explain(
      JobView job,
      Optional<PendingReason> pendingReason,
      Optional<HomeView.HostLossImpact> loss,
      List<Candidate> nodes,
      Optional<NodeName> nodeFilter) {
    Map<String, Double> statistics = new TreeMap<>();
    String summary =
        pendingReason
            .map(reason -> describePending(job, reason, nodes, statistics))
            .orElseGet(() -> describeTask(job, loss));
    String input = job.options().get(OptionKey.INPUT).orElse(null);
    summary += input == null ? "" : "; input: " + input;
    return new WhyView(
        job.id(),
        job.state(),
        summary,
        pendingReason.map(reason -> reasonCode(reason.cause())).orElse(job.state()),
        selectNodes(nodeFilter, nodes),
        job.moves(),
        loss.filter(
                hostLoss -> !hostLoss.atHome() && hostLoss.restarts() && !hostLoss.waitsForHost())
            .map(HomeView.HostLossImpact::recoverySeconds)
            .orElse(null),
        statistics,
        /* stays= */ null);
  }

  /**
   * Adds the ledger details of past migrations and the balancer's latest decision.
   *
   * @param ledgerEntries the ledger entries from the task's previous hosts
   * @param stayReason why the task is not migrating, or null if that is unknown or does not apply
   */
  public static WhyView withMigrationDetails(
      WhyView explanation, List<MoveView> ledgerEntries, WhyView.Stays stayReason) {
    List<MoveView> moves =
        explanation.moves() == null ? List.of() : matchToLedger(explanation.moves(), ledgerEntries);
    StringBuilder summary = new StringBuilder(explanation.summary());
    if (!moves.isEmpty()) {
      summary.append("; ").append(describeMove(moves.getLast()));
    }
    ledgerEntries.stream()
        .max(Comparator.comparing(MoveView::at))
        .filter(entry -> !"moved".equals(entry.outcome()))
        .filter(entry -> stayReason == null || !stayReason.sentence().contains(entry.outcome()))
        .ifPresent(
            entry -> summary.append("; the last migration failed: ").append(entry.outcome()));
    if (stayReason != null) {
      summary.append("; not migrating: ").append(stayReason.sentence());
    }
    return new WhyView(
        explanation.id(),
        explanation.state(),
        summary.toString(),
        explanation.reason(),
        explanation.nodes(),
        moves,
        explanation.recoverySeconds(),
        explanation.figures(),
        stayReason);
  }

  /**
   * Rules out the nodes for which the task's host has a reason. A manual migration can override
   * {@code --on}, so its reason does not hide that one.
   */
  public static WhyView withIncompatibleNodes(WhyView explanation, Map<String, String> reasons) {
    if (reasons.isEmpty() || explanation.nodes() == null) {
      return explanation;
    }
    List<Candidate> nodes = new ArrayList<>(explanation.nodes());
    nodes.replaceAll(node ->
        !reasons.containsKey(node.node()) || (node.lasting() && node.cause() != Cause.NODE_EXCLUDED)
            ? node
            : new Candidate(
                node.node(),
                /* could= */ false,
                (node.lasting() ? node.why() + "; " : "") + reasons.get(node.node()),
                /* lasting= */ true,
                /* keptFor= */ null,
                node.lasting() ? node.cause() : Cause.NODE_UNSUITABLE));
    return new WhyView(
        explanation.id(),
        explanation.state(),
        explanation.summary(),
        explanation.reason(),
        nodes,
        explanation.moves(),
        explanation.recoverySeconds(),
        explanation.figures(),
        explanation.stays());
  }

  /** Adds a row for each unreachable node, of which the scheduler knows nothing. */
  static List<Candidate> withUnreachable(
      List<Candidate> candidates,
      JobSpec spec,
      Collection<MembershipView.Node> members,
      Function<MembershipView.Node, Reason> absence) {
    Map<String, Candidate> rows = new LinkedHashMap<>();
    candidates.forEach(row -> rows.put(row.node(), row));
    Eligibility eligibility = Eligibility.of(spec);
    for (MembershipView.Node node : members) {
      if (!node.reachable()) {
        Reason reason =
            eligibility
                .findObstacle(NodeProfile.named(node.name()))
                .map(Eligibility.Obstacle::reason)
                .orElseGet(() -> absence.apply(node));
        rows.putIfAbsent(
            node.name().value(),
            new Candidate(
                node.name().value(),
                /* could= */ false,
                reason.text(),
                /* lasting= */ true,
                /* keptFor= */ null,
                reason.cause()));
      }
    }
    return List.copyOf(rows.values());
  }

  /** Appends a remark to the summary, if there is one. */
  public static WhyView withRemark(WhyView explanation, Optional<String> remark) {
    return new WhyView(
        explanation.id(),
        explanation.state(),
        explanation.summary() + remark.map(text -> "; " + text).orElse(""),
        explanation.reason(),
        explanation.nodes(),
        explanation.moves(),
        explanation.recoverySeconds(),
        explanation.figures(),
        explanation.stays());
  }

  /** Replaces each migration with its ledger entry. Keeps the home's record if no entry matches. */
  public static List<MoveView> matchToLedger(List<MoveView> moves, List<MoveView> ledgerEntries) {
    return moves.stream()
        .map(move ->
            ledgerEntries.stream()
                .filter(entry -> entry.from().equals(move.from()) && entry.to().equals(move.to()))
                .filter(entry -> "moved".equals(entry.outcome()))
                .filter(entry -> millisBetween(entry, move) <= MATCH_TOLERANCE_MILLIS)
                .min(Comparator.comparingLong(entry -> millisBetween(entry, move)))
                .orElse(move))
        .toList();
  }

  private static long millisBetween(MoveView entry, MoveView move) {
    return Math.abs(entry.at().toEpochMilli() - move.at().toEpochMilli());
  }

  /**
   * Describes a migration, e.g. {@code migrated from alpha to gamma: predicted gain 41 s, paused 18
   * ms}.
   */
  static String describeMove(MoveView move) {
    List<String> parts = new ArrayList<>();
    if (move.predictedGainSeconds() != null && move.predictedGainSeconds() > 0) {
      parts.add("predicted gain " + formatSeconds(move.predictedGainSeconds()));
    }
    if (move.realisedGainSeconds() != null) {
      parts.add("actual gain " + formatSeconds(move.realisedGainSeconds()));
    }
    if (move.pauseSeconds() != null) {
      parts.add("paused " + Math.round(move.pauseSeconds() * 1_000) + " ms");
    }
    return "migrated from "
        + move.from()
        + " to "
        + move.to()
        + describeTrigger(move.reason())
        + (parts.isEmpty() ? "" : ": " + String.join(", ", parts));
  }

  /** Renders the reason field of a ledger entry; load balancing needs no remark. */
  private static String describeTrigger(String reason) {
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

  private static String formatSeconds(double seconds) {
    return String.format(Locale.ROOT, Math.abs(seconds) < 9.95 ? "%.1f s" : "%.0f s", seconds);
  }

  /**
   * Returns the value of the {@code reason} field. These values predate {@link Cause}, and scripts
   * depend on them.
   */
  private static String reasonCode(Cause cause) {
    return LEGACY_REASON_CODES.getOrDefault(cause, cause.word());
  }

  private static String describePending(
      JobView job, PendingReason reason, List<Candidate> nodes, Map<String, Double> statistics) {
    if (reason.cause() == Cause.ARRAY_LIMIT) {
      statistics.put("running", (double) reason.running());
      statistics.put("bound", (double) reason.arrayLimit());
    }
    if (reason.cause() == Cause.QUEUED) {
      statistics.put("ahead", (double) reason.jobsAhead());
      return job.id()
          + ": "
          + PendingReasons.queued(reason.jobsAhead(), Map.of()).text()
          + "; "
          + describeCapacity(job, reason, nodes);
    }
    boolean isHeld = reasonCode(reason.cause()).equals(Cause.HELD.word());
    String hint = isHeld ? "; run 'mosq release " + job.id() + "' to release it" : "";
    if (reason.cause() == Cause.FROZEN) {
      hint = "; run 'migrate " + job.id() + " continue' to resume it";
    }
    return job.id() + ": " + reason.reason().text() + hint;
  }

  private static String describeCapacity(JobView job, PendingReason reason, List<Candidate> nodes) {
    if (nodes.stream().anyMatch(Candidate::could)) {
      return "a node has free capacity";
    }
    if (PlacementObstacles.areAllCopying(nodes)) {
      return "no suitable node has copied the job's software yet";
    }
    if (PlacementObstacles.areAllClosed(nodes)) {
      return "no suitable node is accepting tasks";
    }
    if (nodes.isEmpty() || !nodes.stream().allMatch(Candidate::lasting)) {
      int count = job.options().nodeCount();
      return (count > 1
              ? "needs free capacity on " + count + " nodes at once"
              : "no suitable node has free capacity")
          + describeReservation(nodes);
    }
    Instant retryAt = Instant.ofEpochMilli(reason.retryAtMillis()).truncatedTo(SECONDS);
    return "no node can run it"
        + (reason.retryAtMillis() == 0 ? "" : "; next attempt at " + retryAt);
  }

  /** Describes the first node with a reservation, or returns an empty string. */
  private static String describeReservation(List<Candidate> nodes) {
    return nodes.stream()
        .filter(node -> node.keptFor() != null)
        .findFirst()
        .map(node -> "; on " + node.node() + ", " + node.why())
        .orElse("");
  }

  private static String describeTask(JobView job, Optional<HomeView.HostLossImpact> loss) {
    int moveCount = job.moves() == null ? 0 : job.moves().size();
    String migrationText =
        moveCount == 0
            ? ""
            : " after " + moveCount + (moveCount == 1 ? " migration" : " migrations");
    // "was cancelled: cancelled" would repeat itself.
    boolean isRedundant = job.cause() == Cause.CANCELLED && "cancelled".equals(job.state());
    String reasonText =
        job.reason() == null || isRedundant || isReasonInNote(job) ? "" : ": " + job.reason();
    String recoveryText = loss.map(hostLoss -> "; " + describeRecovery(job, hostLoss)).orElse("");
    String note = job.note() == null ? "" : "; " + job.note();
    return job.id() + " " + describeState(job) + migrationText + reasonText + recoveryText + note;
  }

  /** A restarted task keeps the reason for its interruption, which its note puts in context. */
  private static boolean isReasonInNote(JobView job) {
    return "running".equals(job.state()) && job.note() != null && job.note().contains(job.reason());
  }

  /**
   * Lists the first indices of an array's failed and lost tasks, e.g. {@code failed tasks: 3,7-9}.
   */
  public static Optional<String> nameFailedTasks(
      ArraySpec array, Map<JobView.State, TaskRangeSet> tasks) {
    TaskRangeSet failed = new TaskRangeSet();
    for (JobView.State state : List.of(JobView.State.FAILED, JobView.State.LOST)) {
      tasks.getOrDefault(state, new TaskRangeSet()).ranges().forEach(failed::add);
    }
    if (failed.isEmpty()) {
      return Optional.empty();
    }
    List<String> ranges =
        failed.ranges().stream()
            .flatMap(range -> array.indices(range.from(), range.to()).stream())
            .limit(FAILED_RANGES_MAX + 1)
            .toList();
    return Optional.of(
        (failed.size() == 1 ? "failed task: " : "failed tasks: ")
            + ranges.stream().limit(FAILED_RANGES_MAX).collect(Collectors.joining(","))
            + (ranges.size() > FAILED_RANGES_MAX ? ",... (" + failed.size() + " in all)" : ""));
  }

  private static String describeFailedTasks(Map<String, Long> tasksByState) {
    if (tasksByState == null || tasksByState.isEmpty()) {
      return "";
    }
    long failed = tasksByState.getOrDefault("failed", 0L) + tasksByState.getOrDefault("lost", 0L);
    long total = tasksByState.values().stream().mapToLong(Long::longValue).sum();
    return " (" + failed + " of " + total + " tasks failed)";
  }

  /** Describes the state, the host and a failure's exit status: {@code failed on beta with ...}. */
  private static String describeState(JobView job) {
    String location = job.host() == null ? "" : " on " + String.join(",", job.allHosts());
    return switch (job.state()) {
      case "done" -> "succeeded" + location;
      case "failed" ->
          "failed" + location + describeExit(job.exit()) + describeFailedTasks(job.tasks());
      case "cancelled", "lost" -> "was " + job.state() + location;
      case "waiting" -> "is pending";
      case "moving" -> "is migrating" + (job.host() == null ? "" : " (now" + location + ")");
      case "unknown" -> "is in an unknown state" + location;
      default -> "is " + job.state() + location;
    };
  }

  private static String describeExit(Exit exit) {
    if (exit == null || (exit.code() == null && exit.signal() == null)) {
      return "";
    }
    return (exit.code() != null
            ? " with exit code " + exit.code()
            : " with signal " + exit.signal())
        + (exit.shellStatus() == SIGILL_STATUS
            ? " (illegal instruction: if the program was built for another CPU, choose its nodes"
                + " with --on; if it fails only after migrating, set MOSEY_STRICT_CPU=1)"
            : "");
  }

  private static String describeRecovery(JobView job, HomeView.HostLossImpact loss) {
    // A task on its home resumes on the same machine.
    if (loss.resumes() && loss.restarts() && !loss.atHome() && loss.restoreFailure() != null) {
      return describeRecovery(job, loss, "is requeued")
          + ", and may restart from the beginning because "
          + loss.restoreFailure();
    }
    String recovery =
        describeRecovery(job, loss, loss.resumes() ? "resumes from its checkpoint" : "restarts");
    boolean isUnprotected = !loss.resumes() && loss.restarts() && "live".equals(job.move());
    return isUnprotected ? "it has no usable checkpoint; " + recovery : recovery;
  }

  private static String describeRecovery(
      JobView job, HomeView.HostLossImpact loss, String restartText) {
    String outcome = loss.restarts() ? restartText : "is marked as lost";
    if (loss.atHome()) {
      return String.format(
          "if %1$s fails, the task %2$s when %1$s is back (a task on its home node has no lease)",
          job.home(), outcome);
    }
    if (loss.waitsForHost()) {
      String format =
          "unknown".equals(job.state())
              ? "no other machine confirms that %1$s is down, so the task may still be there; if"
                  + " %1$s is down, run 'mosctl forget %1$s', and the task %2$s"
              : "if %1$s fails, the task %2$s when %1$s is back or after 'mosctl forget %1$s' (no"
                  + " other machine can confirm the failure)";
      return String.format(format, loss.host(), outcome);
    }
    String condition = "unknown".equals(job.state()) ? "remains unreachable" : "fails";
    return String.format(
        Locale.ROOT,
        "if %s %s, the task %s within %.0f s",
        job.options().isMultiNode() ? loss.host() : "its host",
        condition,
        outcome,
        loss.recoverySeconds());
  }

  /**
   * Selects the requested node, or all nodes. If they do not fit into one response, keeps those
   * closest to being able to run the task.
   */
  private static List<Candidate> selectNodes(Optional<NodeName> nodeFilter, List<Candidate> nodes) {
    if (nodeFilter.isPresent()) {
      return nodes.stream().filter(node -> nodeFilter.get().value().equals(node.node())).toList();
    }
    return nodes.size() <= NODES_MAX
        ? nodes
        : nodes.stream()
            .sorted(MOST_RELEVANT_FIRST.thenComparing(node -> !node.could()))
            .limit(NODES_MAX)
            .toList();
  }

  /**
   * Explains the queue of one home.
   *
   * @param head the explanation for the first pending task
   * @param statistics the queue's statistics
   */
  static WhyView explainHomeQueue(WhyView head, Map<String, Double> statistics) {
    long pendingCount = Math.round(statistics.get("waiting"));
    String summary =
        (pendingCount == 1 ? "1 task pending on " : pendingCount + " tasks pending on ")
            + homeOf(head)
            + describeCauses(statistics)
            + head.summary()
            + describeObstacle(head.nodes());
    return new WhyView(
        head.id(),
        head.state(),
        summary,
        head.reason(),
        head.nodes().size() >= NODES_MAX ? List.of() : head.nodes(),
        /* moves= */ null,
        /* recoverySeconds= */ null,
        statistics,
        /* stays= */ null);
  }

  /** Breaks the pending tasks down, so that the first job is not blamed for all of them. */
  private static String describeCauses(Map<String, Double> statistics) {
    List<String> parts = new ArrayList<>();
    for (Cause cause : Cause.values()) {
      Double count = statistics.get("waiting_" + cause.word());
      if (count != null) {
        parts.add(Math.round(count) + " " + pendingLabel(cause));
      }
    }
    return parts.size() < 2 ? ": " : " (" + String.join(", ", parts) + "); ";
  }

  private static String pendingLabel(Cause cause) {
    return switch (cause) {
      case QUEUED -> "waiting for a node";
      case ARRAY_LIMIT -> "at their array's limit";
      case USER_LIMIT -> "at their user's limit";
      case DEPENDENCY -> "waiting for other jobs";
      case BEGIN_TIME -> "scheduled for later";
      case RETRY_DELAY -> "waiting for a retry";
      case FROZEN -> "frozen";
      case HOSTS_DIED -> "held after node failures";
      case FROM_BACKUP -> "held after a restore";
      default -> "held";
    };
  }

  private static String homeOf(WhyView head) {
    return ProcessId.parse(head.id()).home().value();
  }

  /** If no node can run the task now, describes the most relevant obstacle. */
  private static String describeObstacle(List<Candidate> nodes) {
    if (nodes.stream().anyMatch(node -> node.could() || node.keptFor() != null)) {
      return "";
    }
    return nodes.stream()
        .min(MOST_RELEVANT_FIRST)
        .map(node -> " (" + node.node() + ": " + node.why() + ")")
        .orElse("");
  }

  /**
   * Explains the queues of all homes.
   *
   * @param homes the result of {@link #explainHomeQueue} for each home with pending tasks, and the
   *     homes that did not respond
   * @param reports the load reports, shown if there is no single job whose candidate nodes could be
   *     listed
   * @param nodeFilter the only node to show, or empty for all
   */
  public static WhyView explainQueues(
      Page<WhyView> homes, List<LoadReport> reports, Optional<NodeName> nodeFilter) {
    List<WhyView> queues = homes.items();
    Map<String, Double> statistics = new TreeMap<>(Map.of("waiting", 0.0, "startable", 0.0));
    queues.forEach(queue ->
        queue.figures().forEach((name, value) -> statistics.merge(name, value, Double::sum)));
    String emptySummary =
        homes.incomplete().isEmpty()
            ? "no pending tasks"
            : "no pending tasks on the reachable nodes";
    List<Candidate> headCandidates = queues.size() == 1 ? queues.getFirst().nodes() : null;
    return new WhyView(
        /* id= */ null,
        /* state= */ null,
        queues.isEmpty()
            ? emptySummary
            : queues.stream().map(WhyView::summary).collect(Collectors.joining("; ")),
        queues.isEmpty() ? "empty" : "queued",
        selectNodes(
            nodeFilter,
            headCandidates == null || headCandidates.isEmpty()
                ? slotUsage(reports)
                : headCandidates),
        /* moves= */ null,
        /* recoverySeconds= */ null,
        statistics,
        /* stays= */ null,
        queues.stream()
            .map(queue -> new OfHome(homeOf(queue), queue.id(), queue.reason(), queue.summary()))
            .toList(),
        homes.incomplete().stream().sorted().toList());
  }

  private static List<Candidate> slotUsage(List<LoadReport> reports) {
    return reports.stream()
        .map(report ->
            new Candidate(
                report.host().node().value(),
                report.open() && report.running() < report.slots(),
                report.mode() + ", " + report.running() + " of " + report.slots() + " slots in use",
                false))
        .toList();
  }
}
