package dev.mosey.examples;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.util.List;

/**
 * Counts the ways to place N non-attacking queens on an N x N board, by branch and bound. The
 * search stack is held in arrays instead of on the Java stack, so the search can pause at any point
 * and resume on another host.
 *
 * <p>Argument: N, 1 to 20. Known counts: 8 has 92, 12 has 14,200, 15 has 2,279,184.
 */
public final class Queens implements Program<Queens.State> {
  private static final int NODES_PER_STEP = 200_000;

  /**
   * The search stack. Each array holds one column bitmask per row.
   *
   * @param size the board size N
   * @param row the next row to fill, or -1 when the search is complete
   * @param untried the columns not tried yet
   * @param columns the columns occupied in earlier rows
   * @param left the squares attacked along down-left diagonals
   * @param right the squares attacked along down-right diagonals
   * @param solutions the number of solutions found so far
   */
  public record State(
      int size, int row, int[] untried, int[] columns, int[] left, int[] right, long solutions) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    int size = Arguments.parseInt(arguments, 0, "N, the size of the board", 1, 20);
    int[] untried = new int[size];
    untried[0] = allColumnsMask(size);
    return new State(size, 0, untried, new int[size], new int[size], new int[size], 0);
  }

  @Override
  public Step<State> step(State state, Context context) {
    int size = state.size();
    int row = state.row();
    long solutions = state.solutions();
    for (int node = 0; node < NODES_PER_STEP && row >= 0; node++) {
      int untried = state.untried()[row];
      if (untried == 0) {
        row--;
        continue;
      }
      int queen = Integer.lowestOneBit(untried);
      state.untried()[row] = untried ^ queen;
      if (row == size - 1) {
        solutions++;
        continue;
      }
      int nextRow = row + 1;
      state.columns()[nextRow] = state.columns()[row] | queen;
      state.left()[nextRow] = (state.left()[row] | queen) << 1;
      state.right()[nextRow] = (state.right()[row] | queen) >>> 1;
      int attacked = state.columns()[nextRow] | state.left()[nextRow] | state.right()[nextRow];
      state.untried()[nextRow] = allColumnsMask(size) & ~attacked;
      row = nextRow;
    }
    if (row < 0) {
      context.println(size + " queens: " + solutions + " ways");
      return Step.done();
    }
    // The branches are similar in size, so the first row's untried columns indicate progress.
    int remainingBranches = Integer.bitCount(state.untried()[0]);
    context.progress((size - remainingBranches - 1) * 100 / size + " %, " + solutions + " ways");
    return Step.next(
        new State(
            size, row, state.untried(), state.columns(), state.left(), state.right(), solutions));
  }

  private static int allColumnsMask(int size) {
    return (1 << size) - 1;
  }
}
