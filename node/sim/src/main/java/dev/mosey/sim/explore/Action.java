package dev.mosey.sim.explore;

import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A possible transition from an explored state.
 *
 * @param what describes the actor and the action for the trace
 * @param step mutates a copy of the state
 */
record Action(Supplier<String> what, Consumer<ExploredState> step) {
  ExploredState apply(ExploredState before) {
    ExploredState after = before.copy();
    step.accept(after);
    after.dropDead();
    return after;
  }
}
