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
 * Reads the history of a run and names each promise that it breaks. A function of what was
 * acknowledged, what the cluster says, and what the jobs wrote down themselves.
 */
final class HistoryChecker {
  private final List<Broken> broken = new ArrayList<>();
  private final Facts facts;
  private final List<Recovery> recoveries = new ArrayList<>();
  private int moved;

  /** A promise. */
  enum Promise {
    /** What was acknowledged comes to its end. */
    LOST,
    /** At most one incarnation of a process runs. */
    DOUBLED,
    /** A later incarnation has a higher number. */
    WENT_BACK,
    /** What has saved itself to leave, and stays after all, goes on from there. */
    FELL_BACK,
    /** What is said to be done was done, to its last step. */
    NOT_DONE,
    /**
     * What ended without fault of its own is said to be done; what fails by itself has failed only
     * once it was tried as often as was asked for; what waits for one that has not ended well is
     * cancelled.
     */
    WRONG_END,
    /** What waits for another does not begin before all of that has ended well. */
    TOO_EARLY,
    /** The kept output is that of the last attempt: complete, once, in order. */
    OUTPUT,
    /** A cancelled job is not done, does not run on, and is not begun again. */
    CANCEL,
    /** What is to run once at most was not begun again. */
    BEGUN_AGAIN,
    /** The same request twice is one job. */
    TWICE_SUBMITTED,
    /** A daemon does not start from what is damaged. */
    DAMAGE_UNSEEN
  }

  /**
   * One breach.
   *
   * @param id of the process or job
   * @param what one line
   */
  record Broken(Promise promise, String id, String what) {}

  /**
   * A process that was acknowledged.
   *
   * @param kind of work
   * @param steps that it takes
   * @param cancelledAt the machine's clock when its cancelling was acknowledged; NaN = never
   * @param tries at its cancelling, acknowledged or not
   * @param after the job for which it waits, or null
   */
  record Wanted(String id, Kind kind, int steps, double cancelledAt, int tries, String after) {
    /** The same after so many tries to cancel it. */
    Wanted cancelled(double at, int times) {
      return new Wanted(id, kind, steps, at, times, after);
    }
  }

  /**
   * What the cluster says of it in the end.
   *
   * @param state word of the interface
   * @param exit code, or null
   * @param output lines that were kept, or are in the file that was brought back
   */
  record Said(String state, Integer exit, List<String> output) {
    /** Whether nothing more comes of it. */
    boolean isEnd() {
      return JobView.State.valueOf(state.toUpperCase(Locale.ROOT)).isEnd();
    }
  }

  /**
   * What is judged.
   *
   * @param wanted what was acknowledged
   * @param said by id; who is missing there, nobody knows
   * @param lines of all jobs, in order
   * @param killed ids whose bodies somebody has killed, which is an end like any other
   * @param away when which node was not there
   * @param noticedWithin seconds after which nothing runs any more that its home wants ended
   */
  record Facts(
      List<Wanted> wanted,
      Map<String, Said> said,
      List<Line> lines,
      Set<String> killed,
      List<ReadinessMonitor.Gap> away,
      double noticedWithin) {}

  /**
   * An attempt that was begun again.
   *
   * @param from the last sign of the one before, by the machine's clock in seconds
   * @param to when it began
   * @param homeThere whether its home was there all that time
   */
  record Recovery(String id, double from, double to, boolean homeThere) {
    double seconds() {
      return to - from;
    }
  }

  /**
   * What was found.
   *
   * @param broken breaches
   * @param recoveries all of them
   * @param moved how often one went on elsewhere from what it had saved when it was asked to leave
   */
  record Verdict(List<Broken> broken, List<Recovery> recoveries, int moved) {}

  private HistoryChecker(Facts facts) {
    this.facts = facts;
  }

  /** Judges. */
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
   * One that has saved itself to leave, and stays since its move was given up; a program says
   * nothing when it is saved.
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
   * A host may hear of the cancelling late, but not after its lease. What was given to it before
   * may even begin until then; but a home that gives out another attempt, after a sign of the one
   * before, does so though it knows better. A home's own node may have no lease: there a guest runs
   * on while the daemon stands still.
   */
  private void afterCancel(Wanted wanted, List<Line> lines) {
    // Of one that was never acknowledged nothing is later: the moment is no number.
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
        // There may be more: one whose host was lost before it had told of it is no failure.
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
   * When all of this job had ended well, by the machine's clock in seconds; infinity if it has not,
   * and before all times if there is none.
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

  /** Each step once, in order, by the incarnation that was the last to do it. */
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
