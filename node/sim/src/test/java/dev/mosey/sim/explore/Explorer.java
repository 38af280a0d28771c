package dev.mosey.sim.explore;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * A model checker that visits every reachable state breadth first, so that the first violation has
 * a shortest trace. States are identified by a 64-bit fingerprint. With a million states, the
 * chance of a collision is about 1 in 40 million.
 *
 * <p>A state takes several kilobytes, so the frontier holds only the action that leads to each
 * state. Consecutive states share most of their path, which makes replaying the rest cheap.
 */
public final class Explorer {
  private final Profile profile;
  private final int statesMax;
  private final LongSet visitedFingerprints = new LongSet();
  private int[] parents = new int[1 << 16];
  private short[] actionIndexes = new short[1 << 16];
  private final List<SearchNode> currentPath = new ArrayList<>();
  private int stateCount;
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
   * @param isComplete true if every reachable state was visited
   * @param violation the violated invariant, or null
   * @param trace one line per action leading to the violation
   */
  public record Result(
      int states,
      long transitions,
      int depth,
      int livenessChecks,
      boolean isComplete,
      String violation,
      List<String> trace) {
    /** Returns a summary line, followed by the trace if there was a violation. */
    public String describe(String name) {
      StringBuilder text =
          new StringBuilder()
              .append("explorer %-12s %,9d states".formatted(name, states))
              .append(" %,11d steps, depth %3d".formatted(transitions, depth))
              .append(", %,7d fair schedules".formatted(livenessChecks))
              .append(isComplete ? ", complete" : violation == null ? ", cut off" : "");
      if (violation != null) {
        text.append("\nFAULT: ").append(violation);
        for (int i = 0; i < trace.size(); i++) {
          text.append("\n%4d  %s".formatted(i + 1, trace.get(i)));
        }
      }
      return text.toString();
    }
  }

  private record SearchNode(ExploredState state, int stateIndex, List<Action> actions) {}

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
    int stepCount = 0;
    int maxDepth = 0;
    for (int walk = 0; walk < walks; walk++) {
      Random random = new Random(seed + walk);
      ExploredState state = ExploredState.initial(profile);
      List<Action> path = new ArrayList<>();
      try {
        for (int i = 0; i < steps; i++) {
          List<Action> actions = Actions.of(state);
          if (actions.isEmpty()) {
            break;
          }
          path.add(actions.get(random.nextInt(actions.size())));
          state = path.getLast().apply(state);
          stepCount++;
          Invariants.check(state);
        }
        maxDepth = Math.max(maxDepth, path.size());
        FairSchedule.check(state);
      } catch (InvariantViolation violation) {
        List<String> trace = new ArrayList<>();
        path.forEach(action -> trace.add(action.description().get()));
        String message = violation.getMessage() + " (seed " + (seed + walk) + ")";
        return new Result(
            stepCount, stepCount, path.size(), walk + 1, /* isComplete= */ false, message, trace);
      }
    }
    return new Result(
        stepCount,
        stepCount,
        maxDepth,
        walks,
        /* isComplete= */ false,
        /* violation= */ null,
        /* trace= */ List.of());
  }

  private Result run() {
    ExploredState initialState = ExploredState.initial(profile);
    markVisited(initialState, -1, 0);
    currentPath.add(new SearchNode(initialState, 0, Actions.of(initialState)));
    int levelEnd = stateCount;
    for (int index = 0; index < stateCount; index++) {
      if (index == levelEnd) {
        depth++;
        levelEnd = stateCount;
      }
      SearchNode node = replayTo(index, depth);
      if (profile.livenessInterval > 0 && node.stateIndex % profile.livenessInterval == 0) {
        livenessChecks++;
        try {
          FairSchedule.check(node.state);
        } catch (InvariantViolation violation) {
          return result(/* isComplete= */ false, violation, traceTo(node.stateIndex));
        }
      }
      List<Action> actions = node.actions;
      for (int i = 0; i < actions.size(); i++) {
        transitions++;
        ExploredState successor;
        try {
          successor = actions.get(i).apply(node.state);
          Invariants.check(successor);
        } catch (InvariantViolation violation) {
          List<String> trace = traceTo(node.stateIndex);
          trace.add(actions.get(i).description().get());
          return result(/* isComplete= */ false, violation, trace);
        }
        markVisited(successor, node.stateIndex, i);
      }
      if (stateCount >= statesMax) {
        return result(/* isComplete= */ false, /* violation= */ null, /* trace= */ List.of());
      }
    }
    return result(/* isComplete= */ true, /* violation= */ null, /* trace= */ List.of());
  }

  /** Makes the current path lead to a state at the given depth, and returns that state. */
  private SearchNode replayTo(int stateIndex, int level) {
    if (level >= currentPath.size() || currentPath.get(level).stateIndex != stateIndex) {
      SearchNode parent = replayTo(parents[stateIndex], level - 1);
      ExploredState state = parent.actions.get(actionIndexes[stateIndex]).apply(parent.state);
      currentPath.subList(level, currentPath.size()).clear();
      currentPath.add(new SearchNode(state, stateIndex, Actions.of(state)));
    }
    return currentPath.get(level);
  }

  private Result result(boolean isComplete, InvariantViolation violation, List<String> trace) {
    return new Result(
        stateCount,
        transitions,
        depth,
        livenessChecks,
        isComplete,
        violation == null ? null : violation.getMessage(),
        trace);
  }

  private void markVisited(ExploredState state, int parent, int actionIndex) {
    if (!visitedFingerprints.add(StateFingerprint.of(state))) {
      return;
    }
    if (stateCount == parents.length) {
      parents = Arrays.copyOf(parents, 2 * stateCount);
      actionIndexes = Arrays.copyOf(actionIndexes, 2 * stateCount);
    }
    parents[stateCount] = parent;
    actionIndexes[stateCount] = (short) actionIndex;
    stateCount++;
  }

  /** Reconstructs the trace to a state by replaying its actions from the initial state. */
  private List<String> traceTo(int stateIndex) {
    List<Integer> steps = new ArrayList<>();
    for (int index = stateIndex; index > 0; index = parents[index]) {
      steps.add(0, (int) actionIndexes[index]);
    }
    List<String> trace = new ArrayList<>();
    ExploredState state = ExploredState.initial(profile);
    for (int step : steps) {
      Action action = Actions.of(state).get(step);
      trace.add(action.description().get());
      state = action.apply(state);
    }
    return trace;
  }
}
