package dev.mosey.sim.explore;

import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A possible transition from an explored state.
 *
 * @param description describes the actor and the action for the trace
 * @param step mutates a copy of the state
 */
record Action(Supplier<String> description, Consumer<ExploredState> step) {
  ExploredState apply(ExploredState state) {
    ExploredState successor = state.copy();
    step.accept(successor);
    successor.dropStaleMessages();
    return successor;
  }
}
