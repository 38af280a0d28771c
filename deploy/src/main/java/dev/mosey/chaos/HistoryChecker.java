package dev.mosey.chaos;

import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import dev.mosey.chaos.WitnessLog.Word;
import dev.mosey.protocol.api.JobView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Checks the history of a chaos run for violated guarantees. The result depends only on the
 * acknowledged submissions, the outcomes that the cluster reports, and the tasks' own log.
 */
final class HistoryChecker {
  private final List<Broken> broken = new ArrayList<>();
  private final Facts facts;
  private final List<Recovery> recoveries = new ArrayList<>();
  private int moved;

  /** A guarantee, named after its violation. */
  enum Promise {
    /** Every acknowledged task reaches a final state. */
    LOST,
    /** At most one attempt of a task runs at a time. */
    DOUBLED,
    /** Attempt numbers increase. */
    WENT_BACK,
    /** After an aborted migration, a task resumes from the checkpoint that it has just written. */
    FELL_BACK,
    /** A task reported as done has executed its last step. */
    NOT_DONE,
    /**
     * The final state is justified: a successful task is done, a failing task fails only after all
     * its retries, and a task is cancelled only on request or because its dependency did not
     * succeed.
     */
    WRONG_END,
    /** A task starts only after all tasks of its dependency have succeeded. */
    TOO_EARLY,
    /**
     * The stored output has each step exactly once and in order, from the last attempt that ran it.
     */
    OUTPUT,
    /** A cancelled job does not complete, keep running or restart. */
    CANCEL,
    /** An at-most-once task is never restarted. */
    BEGUN_AGAIN,
    /** Repeating a request creates only one job. */
    TWICE_SUBMITTED,
    /** A daemon refuses to start from corrupt data. */
    DAMAGE_UNSEEN
  }

  /**
   * One violation of a guarantee.
   *
   * @param id the task or job id
   * @param what a one-line description
   */
  record Broken(Promise promise, String id, String what) {}

  /**
   * A task whose submission was acknowledged.
   *
   * @param steps the number of steps that the task executes
   * @param cancelledAt the uptime at which its cancellation was acknowledged, or NaN
   * @param tries the number of cancel requests sent, acknowledged or not
   * @param after the job that the task depends on, or null
   */
  record Wanted(String id, Kind kind, int steps, double cancelledAt, int tries, String after) {
    /** Returns a copy with the given cancellation time and request count. */
    Wanted cancelled(double at, int times) {
      return new Wanted(id, kind, steps, at, times, after);
    }
  }

  /**
   * The outcome of a task as reported by the cluster.
   *
   * @param state the state name in the HTTP API
   * @param exit the exit code, or null
   * @param output the lines of the stored output or of the returned result file
   */
  record Said(String state, Integer exit, List<String> output) {
    boolean isEnd() {
      return JobView.State.valueOf(state.toUpperCase(Locale.ROOT)).isEnd();
    }
  }

  /**
   * The input to the checker.
   *
   * @param wanted the acknowledged tasks
   * @param said the reported outcomes by task id; a missing task is unknown to the cluster
   * @param lines the witness log of all tasks, in order
   * @param killed the ids of tasks whose workloads were killed, and which may therefore fail
   * @param away the periods in which nodes were not ready
   * @param noticedWithin the seconds within which a cancelled task must stop running
   */
  record Facts(
      List<Wanted> wanted,
      Map<String, Said> said,
      List<Line> lines,
      Set<String> killed,
      List<ReadinessMonitor.Gap> away,
      double noticedWithin) {}

  /**
   * A restart after a lost attempt.
   *
   * @param from the uptime of the lost attempt's last log line, in seconds
   * @param to the uptime at which the new attempt started
   * @param homeThere true if the task's home was up for the whole interval
   */
  record Recovery(String id, double from, double to, boolean homeThere) {
    double seconds() {
      return to - from;
    }
  }

  /**
   * The findings of the checker.
   *
   * @param moved the number of times that a task checkpointed on request and resumed on another
   *     host
   */
  record Verdict(List<Broken> broken, List<Recovery> recoveries, int moved) {}

  private HistoryChecker(Facts facts) {
    this.facts = facts;
  }

  static Verdict of(Facts facts) {
    HistoryChecker judge = new HistoryChecker(facts);
    Map<String, List<Line>> byId = new HashMap<>();
    facts
        .lines()
        .forEach(line -> byId.computeIfAbsent(line.id(), id -> new ArrayList<>()).add(line));
    Map<String, Wanted> unique = new LinkedHashMap<>();
    facts.wanted().forEach(each -> unique.put(each.id(), each));
    byId.forEach(
        (id, lines) ->
            judge.incarnations(id, unique.containsKey(id) ? unique.get(id).kind() : null, lines));
    for (Wanted each : unique.values()) {
      List<Line> lines = byId.getOrDefault(each.id(), List.of());
      judge.end(each, facts.said().get(each.id()), lines);
      judge.afterCancel(each, lines);
    }
    return new Verdict(List.copyOf(judge.broken), List.copyOf(judge.recoveries), judge.moved);
  }

  private void found(Promise promise, String id, String what) {
    broken.add(new Broken(promise, id, what));
  }

  private void incarnations(String id, Kind kind, List<Line> lines) {
    Line last = null;
    TreeMap<Integer, Double> begun = new TreeMap<>();
    for (Line line : lines) {
      if (line.word() == Word.TWICE) {
        found(
            Promise.DOUBLED,
            id,
            "another attempt held the task's lock when attempt " + line.incarnation() + " started");
      } else if (line.word() == Word.START) {
        if (!begun.isEmpty()
            && begun.lastKey() >= line.incarnation()
            && !goesOn(kind, last, line)) {
          found(Promise.WENT_BACK, id, line.incarnation() + " started after " + begun.lastKey());
        }
        if (last != null
            && last.word() == Word.LEFT
            && last.incarnation() == line.incarnation()
            && last.step() > line.step()) {
          String what = line.incarnation() + " saved " + last.step() + " and started at ";
          found(Promise.FELL_BACK, id, what + line.step());
        }
        if (!begun.isEmpty() && kind == Kind.ONCE) {
          found(Promise.BEGUN_AGAIN, id, line.incarnation() + " started after " + begun.lastKey());
        }
        if (last != null && !last.word().isLast() && kind != Kind.JAVA) {
          recovered(id, last.seconds(), line.seconds());
        }
        if (last != null && last.word() == Word.LEFT && !last.host().equals(line.host())) {
          moved++;
        }
        begun.put(line.incarnation(), line.seconds());
      } else if (!begun.isEmpty() && line.incarnation() < begun.lastKey()) {
        found(
            Promise.DOUBLED,
            id,
            line.incarnation()
                + " on "
                + line.host()
                + " was still running after "
                + begun.lastKey()
                + " started");
      }
      last = line;
    }
  }

  /**
   * True if the same attempt resumes on the same host after an aborted migration. Java programs do
   * not log their checkpoints.
   */
  private static boolean goesOn(Kind kind, Line last, Line start) {
    return (last.word() == Word.LEFT || kind == Kind.JAVA)
        && last.incarnation() == start.incarnation()
        && last.host().equals(start.host());
  }

  private void recovered(String id, double last, double next) {
    String home = home(id);
    boolean there = facts.away().stream().noneMatch(gap -> gap.meets(home, last, next));
    recoveries.add(new Recovery(id, last, next, there));
  }

  private static String home(String id) {
    return id.substring(0, id.indexOf('.'));
  }

  /**
   * Checks that a cancelled task stops. A host may learn of the cancellation late, and may even
   * start an attempt that was already assigned, but only until the lease expires. The home must not
   * start a further attempt. A task on its home node may have no lease, so it can keep running
   * while the daemon is suspended.
   */
  private void afterCancel(Wanted wanted, List<Line> lines) {
    // Without an acknowledged cancellation the time is NaN, so no line matches.
    List<Line> later =
        lines.stream().filter(line -> line.seconds() > wanted.cancelledAt()).toList();
    double most = wanted.cancelledAt() + facts.noticedWithin();
    for (Line line : later) {
      boolean another =
          line.word() == Word.START && line.incarnation() > later.getFirst().incarnation();
      boolean leased = !line.host().equals(home(wanted.id()));
      if (another || leased && line.seconds() > most) {
        String what = line.incarnation() + (another ? " started on " : " was running on ");
        String when = "was cancelled at " + wanted.cancelledAt() + ", and ";
        found(Promise.CANCEL, wanted.id(), when + what + line.host() + " at " + line.seconds());
        return;
      }
    }
  }

  private void end(Wanted wanted, Said said, List<Line> lines) {
    String id = wanted.id();
    if (said == null) {
      found(Promise.LOST, id, "no node knows this job");
      return;
    }
    double allowed = endedWell(wanted.after());
    if (!lines.isEmpty() && lines.getFirst().seconds() < allowed) {
      String what = "started at " + lines.getFirst().seconds() + ", but " + wanted.after();
      found(Promise.TOO_EARLY, id, what + " succeeded at " + allowed);
    }
    boolean ended = lines.stream().anyMatch(line -> line.word() == Word.END);
    switch (said.state()) {
      case "done" -> {
        if (!ended || said.exit() == null || said.exit() != 0) {
          found(
              Promise.NOT_DONE,
              id,
              "is done with exit " + said.exit() + "; the job logged its completion: " + ended);
        }
        output(wanted, said, lines);
        if (!Double.isNaN(wanted.cancelledAt())) {
          found(Promise.CANCEL, id, "was cancelled at " + wanted.cancelledAt() + " and is done");
        }
      }
      case "cancelled" -> {
        if (wanted.tries() == 0 && allowed < Double.POSITIVE_INFINITY) {
          found(Promise.WRONG_END, id, "is cancelled, but no client cancelled it");
        }
      }
      case "failed" -> {
        // The log may show extra failures that a lost host never reported.
        long failures = lines.stream().filter(line -> line.word() == Word.FAILED).count();
        boolean right =
            wanted.kind() == Kind.FAILING
                && failures > WitnessLog.RETRIES
                && Objects.equals(said.exit(), WitnessLog.FAILURE);
        if (!right && !facts.killed().contains(id)) {
          String what = "failed, exit " + said.exit() + ", after " + failures;
          found(Promise.WRONG_END, id, what + " failures of its own");
        }
      }
      case "lost" -> {
        if (wanted.kind() != Kind.ONCE) {
          found(Promise.WRONG_END, id, "lost, exit " + said.exit());
        }
      }
      default -> found(Promise.LOST, id, "is still " + said.state());
    }
  }

  /**
   * Returns the uptime in seconds at which the job's last task succeeded. Returns positive infinity
   * if the job did not succeed, and negative infinity if the job is null.
   */
  private double endedWell(String job) {
    if (job == null) {
      return Double.NEGATIVE_INFINITY;
    }
    Predicate<String> ofIt = id -> id.equals(job) || id.startsWith(job + ".");
    boolean well =
        facts.said().entrySet().stream()
            .filter(each -> ofIt.test(each.getKey()))
            .allMatch(each -> each.getValue().state().equals("done"));
    return facts.lines().stream()
        .filter(line -> well && line.word() == Word.END && ofIt.test(line.id()))
        .mapToDouble(Line::seconds)
        .max()
        .orElse(Double.POSITIVE_INFINITY);
  }

  /** Checks that each step appears once and in order, written by the last attempt that ran it. */
  private void output(Wanted wanted, Said said, List<Line> lines) {
    Map<Integer, Integer> by = new HashMap<>();
    for (Line line : lines) {
      if (line.word() == Word.STEP) {
        by.put(line.step(), line.incarnation());
      }
    }
    List<String> expected = new ArrayList<>();
    for (int step = 1; step <= wanted.steps(); step++) {
      expected.add(step + " of " + wanted.steps() + " by " + by.get(step));
    }
    if (!said.output().equals(expected)) {
      found(
          Promise.OUTPUT,
          wanted.id(),
          "the stored output is " + said.output() + ", not " + expected);
    }
  }
}
