package dev.mosey.bench;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;

/**
 * Holds a payload of a given size and prints the downtime after each migration. Downtime runs from
 * the end of the last step on the source to the start of the first step on the target, so both must
 * share one machine's clock.
 *
 * <p>Arguments: the payload size in bytes, and the number of migrations after which to exit.
 */
public final class DowntimeProgram implements Program<DowntimeProgram.State> {
  private static final long STEP_NANOS = 500_000;

  /**
   * The state that migrates.
   *
   * @param lastNanos the end time of the previous step
   * @param incarnation the attempt that ran the previous step
   * @param left the number of remaining migrations
   * @param load the incompressible payload
   */
  public record State(long lastNanos, int incarnation, int left, byte[] load) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    byte[] payload = new byte[Integer.parseInt(arguments.get(0))];
    new SplittableRandom(1).nextBytes(payload);
    int migrations = Integer.parseInt(arguments.get(1));
    return new State(System.nanoTime(), context.incarnation(), migrations, payload);
  }

  @Override
  public Step<State> step(State state, Context context) {
    long now = System.nanoTime();
    int remainingMigrations = state.left();
    if (context.incarnation() != state.incarnation()) {
      context.println(Long.toString(now - state.lastNanos()));
      if (--remainingMigrations == 0) {
        return Step.done();
      }
    }
    LockSupport.parkNanos(STEP_NANOS);
    return Step.next(
        new State(System.nanoTime(), context.incarnation(), remainingMigrations, state.load()));
  }
}
