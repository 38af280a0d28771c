package dev.mosey.sim.explore;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * A model checker that visits every reachable state breadth first, so that the first violation has
 * a shortest trace. States are identified by a 64-bit fingerprint. With a million states, the
 * chance of a collision is about 1 in 40 million.
 */
public final class Explorer {
  private final Profile profile;
  private final int statesMax;
  private final LongSet seen = new LongSet();
  private int[] parents = new int[1 << 16];
  private short[] ways = new short[1 << 16];
  private int states;
  private long transitions;
  private int depth;
  private int livenessChecks;

  /**
   * The outcome of an exploration.
   *
   * @param states the number of distinct states visited; random walks also count repeated states
   * @param transitions the number of actions applied, including those that led to known states
   * @param depth the length of the longest path
   * @param livenessChecks the number of states from which a fair schedule was run
   * @param complete true if every reachable state was visited
   * @param fault the violated invariant, or null
   * @param trace one line per action leading to the violation
   */
  public record Result(
      int states,
      long transitions,
      int depth,
      int livenessChecks,
      boolean complete,
      String fault,
      List<String> trace) {
    /** Returns a summary line, followed by the trace if there was a violation. */
    public String describe(String name) {
      StringBuilder text =
          new StringBuilder()
              .append("explorer %-12s %,9d states".formatted(name, states))
              .append(" %,11d steps, depth %3d".formatted(transitions, depth))
              .append(", %,7d fair schedules".formatted(livenessChecks))
              .append(complete ? ", complete" : fault == null ? ", cut off" : "");
      if (fault != null) {
        text.append("\nFAULT: ").append(fault);
        for (int i = 0; i < trace.size(); i++) {
          text.append("\n%4d  %s".formatted(i + 1, trace.get(i)));
        }
      }
      return text.toString();
    }
  }

  private record Node(ExploredState world, int number, int depth) {}

  private Explorer(Profile profile, int statesMax) {
    this.profile = profile;
    this.statesMax = statesMax;
  }

  /** Explores all states within the profile's bounds, stopping at the first violation. */
  public static Result explore(Profile profile) {
    return explore(profile, profile.statesMax);
  }

  /** Explores only the {@code statesMax} states nearest to the initial state. */
  public static Result explore(Profile profile, int statesMax) {
    return new Explorer(profile, statesMax).run();
  }

  /**
   * Runs random walks through a state space too large to exhaust. Each walk ends with a liveness
   * check.
   *
   * @param seed determines the walks
   * @param walks the number of walks
   * @param steps the maximum length of a walk
   */
  public static Result walk(Profile profile, long seed, int walks, int steps) {
    int taken = 0;
    int longest = 0;
    for (int walk = 0; walk < walks; walk++) {
      Random random = new Random(seed + walk);
      ExploredState world = ExploredState.begin(profile);
      List<Action> way = new ArrayList<>();
      try {
        for (int i = 0; i < steps; i++) {
          List<Action> actions = Actions.of(world);
          if (actions.isEmpty()) {
            break;
          }
          way.add(actions.get(random.nextInt(actions.size())));
          world = way.getLast().apply(world);
          taken++;
          Invariants.check(world);
        }
        longest = Math.max(longest, way.size());
        FairSchedule.check(world);
      } catch (InvariantViolation fault) {
        List<String> trace = new ArrayList<>();
        way.forEach(action -> trace.add(action.what().get()));
        String what = fault.getMessage() + " (seed " + (seed + walk) + ")";
        return new Result(taken, taken, way.size(), walk + 1, false, what, trace);
      }
    }
    return new Result(taken, taken, longest, walks, false, null, List.of());
  }

  private Result run() {
    ArrayDeque<Node> open = new ArrayDeque<>();
    ExploredState begin = ExploredState.begin(profile);
    remember(begin, -1, 0);
    open.add(new Node(begin, 0, 0));
    while (!open.isEmpty()) {
      Node node = open.poll();
      depth = node.depth;
      if (profile.livenessEvery > 0 && node.number % profile.livenessEvery == 0) {
        livenessChecks++;
        try {
          FairSchedule.check(node.world);
        } catch (InvariantViolation fault) {
          return result(false, fault, way(node.number));
        }
      }
      List<Action> actions = Actions.of(node.world);
      for (int i = 0; i < actions.size(); i++) {
        transitions++;
        ExploredState after;
        try {
          after = actions.get(i).apply(node.world);
          Invariants.check(after);
        } catch (InvariantViolation fault) {
          List<String> trace = way(node.number);
          trace.add(actions.get(i).what().get());
          return result(false, fault, trace);
        }
        if (remember(after, node.number, i)) {
          open.add(new Node(after, states - 1, node.depth + 1));
        }
      }
      if (states >= statesMax) {
        return result(false, null, List.of());
      }
    }
    return result(true, null, List.of());
  }

  private Result result(boolean complete, InvariantViolation fault, List<String> trace) {
    return new Result(
        states,
        transitions,
        depth,
        livenessChecks,
        complete,
        fault == null ? null : fault.getMessage(),
        trace);
  }

  private boolean remember(ExploredState world, int parent, int way) {
    if (!seen.add(StateFingerprint.of(world))) {
      return false;
    }
    if (states == parents.length) {
      parents = Arrays.copyOf(parents, 2 * states);
      ways = Arrays.copyOf(ways, 2 * states);
    }
    parents[states] = parent;
    ways[states] = (short) way;
    states++;
    return true;
  }

  /** Reconstructs the trace to a state by replaying its actions from the initial state. */
  private List<String> way(int number) {
    List<Integer> steps = new ArrayList<>();
    for (int at = number; at > 0; at = parents[at]) {
      steps.add(0, (int) ways[at]);
    }
    List<String> trace = new ArrayList<>();
    ExploredState world = ExploredState.begin(profile);
    for (int step : steps) {
      Action action = Actions.of(world).get(step);
      trace.add(action.what().get());
      world = action.apply(world);
    }
    return trace;
  }
}
