package dev.mosey.node.host;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import dev.mosey.node.testcluster.ClassJar;
import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/** Sample Java programs for tests, and a jar that contains them. */
final class Programs {
  /**
   * The duration of a step. Must be a compile-time constant, because the enclosing class is not in
   * the jar.
   */
  private static final long STEP_NANOS = 1_000_000;

  private Programs() {}

  /** Builds a jar with the sample programs and their state classes. */
  static byte[] jar() {
    return ClassJar.of(
        Walk.class,
        Walk.WalkState.class,
        Fails.class,
        Fails.FailsState.class,
        Stuck.class,
        Stuck.StuckState.class,
        Heavy.class,
        Heavy.HeavyState.class,
        Loud.class,
        Loud.LoudState.class,
        Broken.class,
        Traced.class,
        Traced.TracedState.class,
        NoProgram.class);
  }

  /**
   * Performs a random walk and prints its positions. The first argument is the number of steps. The
   * optional second argument names a file that must exist before the program exits.
   */
  public static final class Walk implements Program<Walk.WalkState> {
    /** The progress of the walk. {@code until} is the file to wait for, or null. */
    public record WalkState(
        long steps, String until, long done, long random, double place, double[] visited) {}

    @Override
    public Class<WalkState> stateType() {
      return WalkState.class;
    }

    @Override
    public WalkState start(List<String> arguments, Context context) {
      context.println("walks " + arguments.get(0));
      String until = arguments.size() > 1 ? arguments.get(1) : null;
      return new WalkState(Long.parseLong(arguments.get(0)), until, 0, 42, 0, new double[16]);
    }

    @Override
    public Step<WalkState> step(WalkState state, Context context) {
      LockSupport.parkNanos(STEP_NANOS);
      boolean last = state.done() + 1 == state.steps();
      if (last && state.until() != null && !Files.exists(Path.of(state.until()))) {
        return Step.next(state);
      }
      long random = state.random();
      double place = state.place();
      random = random * 6364136223846793005L + 1442695040888963407L;
      place += (random >> 11) * 0x1.0p-53;
      state.visited()[(int) (state.done() % 16)] += place;
      long done = state.done() + 1;
      if (done % 20 == 0) {
        context.println(done + " at " + place);
      }
      context.progress(done + " of " + state.steps());
      if (done < state.steps()) {
        return Step.next(
            new WalkState(state.steps(), state.until(), done, random, place, state.visited()));
      }
      double sum = 0;
      for (double each : state.visited()) {
        sum += each;
      }
      context.println("ends at " + place + ", sum " + sum);
      return Step.done(3);
    }
  }

  /** Throws in its third step. */
  public static final class Fails implements Program<Fails.FailsState> {
    /** The number of completed steps. */
    public record FailsState(int steps) {}

    @Override
    public Class<FailsState> stateType() {
      return FailsState.class;
    }

    @Override
    public FailsState start(List<String> arguments, Context context) {
      return new FailsState(0);
    }

    @Override
    public Step<FailsState> step(FailsState state, Context context) {
      if (state.steps() == 2) {
        throw new IllegalStateException("the third step fails");
      }
      return Step.next(new FailsState(state.steps() + 1));
    }
  }

  /** Has a state that cannot be serialized. */
  public static final class Stuck implements Program<Stuck.StuckState> {
    /** Holds a thread, which is not serializable. */
    public record StuckState(Thread thread) {}

    @Override
    public Class<StuckState> stateType() {
      return StuckState.class;
    }

    @Override
    public StuckState start(List<String> arguments, Context context) {
      return new StuckState(Thread.currentThread());
    }

    @Override
    public Step<StuckState> step(StuckState state, Context context) {
      LockSupport.parkNanos(STEP_NANOS);
      return Step.next(state);
    }
  }

  /**
   * Appends to a trace file whenever its state is created or deserialized. Runs until a file with
   * the added suffix ".end" exists.
   */
  public static final class Traced implements Program<Traced.TracedState> {
    /** Holds the path of the trace file, which is null during a trial deserialization. */
    public record TracedState(String file) {
      /** Appends one character to the trace file. */
      public TracedState {
        if (file != null) {
          try {
            Files.writeString(Path.of(file), "x", CREATE, APPEND);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        }
      }
    }

    @Override
    public Class<TracedState> stateType() {
      return TracedState.class;
    }

    @Override
    public TracedState start(List<String> arguments, Context context) {
      return new TracedState(arguments.get(0));
    }

    @Override
    public Step<TracedState> step(TracedState state, Context context) {
      if (!Files.exists(Path.of(state.file() + ".end"))) {
        return Step.next(state);
      }
      context.println("ends");
      return Step.done();
    }
  }

  /** Caches stdout and stderr during class loading, as loggers do. */
  public static final class Loud implements Program<Loud.LoudState> {
    private static final PrintStream OUT = System.out;
    private static final PrintStream ERR = System.err;

    static {
      OUT.println("loaded");
    }

    /** The number of completed steps. */
    public record LoudState(int steps) {}

    @Override
    public Class<LoudState> stateType() {
      return LoudState.class;
    }

    @Override
    public LoudState start(List<String> arguments, Context context) {
      return new LoudState(0);
    }

    @Override
    public Step<LoudState> step(LoudState state, Context context) {
      OUT.println("step " + state.steps());
      ERR.println("said " + state.steps());
      return state.steps() == 1 ? Step.done() : Step.next(new LoudState(1));
    }
  }

  /** Throws in its static initializer. */
  public static final class Broken implements Program<String> {
    private static final String STATE = state();

    private static String state() {
      System.out.println("loading");
      throw new IllegalStateException("is not to be loaded");
    }

    @Override
    public Class<String> stateType() {
      return String.class;
    }

    @Override
    public String start(List<String> arguments, Context context) {
      return STATE;
    }

    @Override
    public Step<String> step(String state, Context context) {
      return Step.done();
    }
  }

  /** Has a state whose size in bytes is given by the first argument. */
  public static final class Heavy implements Program<Heavy.HeavyState> {
    /** The step count and the payload. */
    public record HeavyState(long done, byte[] load) {}

    @Override
    public Class<HeavyState> stateType() {
      return HeavyState.class;
    }

    @Override
    public HeavyState start(List<String> arguments, Context context) {
      return new HeavyState(0, new byte[Integer.parseInt(arguments.get(0))]);
    }

    @Override
    public Step<HeavyState> step(HeavyState state, Context context) {
      LockSupport.parkNanos(STEP_NANOS);
      if (state.load().length > 0) {
        state.load()[(int) (state.done() % state.load().length)]++;
      }
      return Step.next(new HeavyState(state.done() + 1, state.load()));
    }
  }

  /** A class that does not implement {@code Program}. */
  public static final class NoProgram {}
}
