package dev.mosey.program;

import java.util.List;

/**
 * A Java program that can migrate while it runs, written as a function from a state to the next
 * step.
 *
 * <p>Mosey calls {@link #start} once, then calls {@link #step} repeatedly with the state from the
 * previous call until a step returns {@link Step.Done}. Between steps, and only then, Mosey may
 * serialize the state, either to resume the program on another machine or as a checkpoint that
 * limits the work lost in a machine failure. Threads, open files, sockets and the fields of the
 * program object are not preserved.
 *
 * <p><b>State.</b> The state is a record (or another type that Jackson can round-trip) of
 * primitives, strings, arrays, lists, maps and other records. It is encoded as CBOR, which
 * preserves {@code long} and {@code double} values exactly. It must contain everything that
 * determines the rest of the run, such as a file position, a search stack or the state of a random
 * number generator. A migrated run then has the same output and result as any other.
 *
 * <p><b>Steps.</b> A step should take a few milliseconds. It cannot be interrupted, so a migration
 * must wait for it to finish. The overhead is a few dozen nanoseconds per step. A step may reuse
 * the state's arrays and collections and modify them in place, because nothing else accesses the
 * state during a step.
 *
 * <p><b>Side effects.</b> Output ({@link Context#print}) reaches the log exactly once and in order,
 * regardless of migrations. After a machine failure, the program resumes from its last checkpoint,
 * the log is truncated to that point, and later steps are repeated. Other side effects, such as
 * file writes, therefore happen at least once.
 *
 * <p><b>Exit.</b> {@link Step.Done} terminates the program with its status. An exception from a
 * step terminates it with status 1 and a stack trace on standard error.
 *
 * <p>The class must be public and have a public no-argument constructor. The constructor and static
 * initialisers must have no external side effects, because potential migration targets load the
 * class in advance. Name the class when submitting the job: {@code mosq submit --jar sum.jar
 * --class example.Sum -- 1000000}. For example:
 *
 * <pre>{@code
 * public final class Sum implements Program<Sum.State> {
 *   public record State(long next, long last, long sum) {}
 *
 *   @Override
 *   public Class<State> stateType() {
 *     return State.class;
 *   }
 *
 *   @Override
 *   public State start(List<String> arguments, Context context) {
 *     return new State(1, Long.parseLong(arguments.get(0)), 0);
 *   }
 *
 *   @Override
 *   public Step<State> step(State state, Context context) {
 *     long sum = state.sum();
 *     long end = Math.min(state.last(), state.next() + 999_999);
 *     for (long number = state.next(); number <= end; number++) sum += number;
 *     if (end < state.last()) return Step.next(new State(end + 1, state.last(), sum));
 *     context.println("the sum is " + sum);
 *     return Step.done();
 *   }
 * }
 * }</pre>
 *
 * @param <S> the type of the state
 */
public interface Program<S> {
  /** Returns the class as which Jackson deserializes the state; never null. */
  Class<S> stateType();

  /**
   * Creates the initial state. Not called after a migration or a recovery from a checkpoint, which
   * resume with {@link #step}.
   *
   * @param arguments the submitted arguments, with {@code {}} placeholders already replaced; never
   *     null
   * @param context provides output and task information
   * @return the state for the first step; must not be null
   * @throws Exception to exit with status 1 and a stack trace on standard error
   */
  S start(List<String> arguments, Context context) throws Exception;

  /**
   * Performs the next unit of work.
   *
   * @param state the state from {@link #start} or the previous step, which may have run on another
   *     machine
   * @param context provides output and task information
   * @return the next state or the exit status; must not be null
   * @throws Exception to exit with status 1 and a stack trace on standard error
   */
  Step<S> step(S state, Context context) throws Exception;
}
