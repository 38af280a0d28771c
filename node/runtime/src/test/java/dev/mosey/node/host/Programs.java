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
public final class Programs {
  /**
   * The duration of a step. Must be a compile-time constant, because the enclosing class is not in
   * the jar.
   */
  private static final long STEP_NANOS = 1_000_000;

  private Programs() {}

  /** Builds a jar with the sample programs and their state classes. */
  public static byte[] jar() {
    return ClassJar.of(
        RandomWalk.class,
        RandomWalk.WalkState.class,
        Fails.class,
        Fails.FailsState.class,
        Stuck.class,
        Stuck.StuckState.class,
        LargePayload.class,
        LargePayload.LargePayloadState.class,
        StreamCaching.class,
        StreamCaching.StreamCachingState.class,
        Broken.class,
        Traced.class,
        Traced.TracedState.class,
        NotAProgram.class);
  }

  /**
   * Performs a random walk and prints its positions. The first argument is the number of steps. The
   * optional second argument names a file that must exist before the program exits.
   */
  public static final class RandomWalk implements Program<RandomWalk.WalkState> {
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
      String exitTrigger = arguments.size() > 1 ? arguments.get(1) : null;
      return new WalkState(Long.parseLong(arguments.get(0)), exitTrigger, 0, 42, 0, new double[16]);
    }

    @Override
    public Step<WalkState> step(WalkState state, Context context) {
      LockSupport.parkNanos(STEP_NANOS);
      boolean isLastStep = state.done() + 1 == state.steps();
      if (isLastStep && state.until() != null && !Files.exists(Path.of(state.until()))) {
        return Step.next(state);
      }
      long random = state.random();
      double position = state.place();
      random = random * 6364136223846793005L + 1442695040888963407L;
      position += (random >> 11) * 0x1.0p-53;
      state.visited()[(int) (state.done() % 16)] += position;
      long completedSteps = state.done() + 1;
      if (completedSteps % 20 == 0) {
        context.println(completedSteps + " at " + position);
      }
      context.progress(completedSteps + " of " + state.steps());
      if (completedSteps < state.steps()) {
        return Step.next(
            new WalkState(
                state.steps(), state.until(), completedSteps, random, position, state.visited()));
      }
      double sum = 0;
      for (double value : state.visited()) {
        sum += value;
      }
      context.println("ends at " + position + ", sum " + sum);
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
  public static final class StreamCaching implements Program<StreamCaching.StreamCachingState> {
    private static final PrintStream OUT = System.out;
    private static final PrintStream ERR = System.err;

    static {
      OUT.println("loaded");
    }

    /** The number of completed steps. */
    public record StreamCachingState(int steps) {}

    @Override
    public Class<StreamCachingState> stateType() {
      return StreamCachingState.class;
    }

    @Override
    public StreamCachingState start(List<String> arguments, Context context) {
      return new StreamCachingState(0);
    }

    @Override
    public Step<StreamCachingState> step(StreamCachingState state, Context context) {
      OUT.println("step " + state.steps());
      ERR.println("said " + state.steps());
      return state.steps() == 1 ? Step.done() : Step.next(new StreamCachingState(1));
    }
  }

  /** Throws in its static initializer. */
  public static final class Broken implements Program<String> {
    private static final String STATE = failToInitialize();

    private static String failToInitialize() {
      System.out.println("loading");
      throw new IllegalStateException("injected initialization failure");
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
  public static final class LargePayload implements Program<LargePayload.LargePayloadState> {
    /** The step count and the payload. */
    public record LargePayloadState(long done, byte[] load) {}

    @Override
    public Class<LargePayloadState> stateType() {
      return LargePayloadState.class;
    }

    @Override
    public LargePayloadState start(List<String> arguments, Context context) {
      return new LargePayloadState(0, new byte[Integer.parseInt(arguments.get(0))]);
    }

    @Override
    public Step<LargePayloadState> step(LargePayloadState state, Context context) {
      LockSupport.parkNanos(STEP_NANOS);
      if (state.load().length > 0) {
        state.load()[(int) (state.done() % state.load().length)]++;
      }
      return Step.next(new LargePayloadState(state.done() + 1, state.load()));
    }
  }

  /** A class that does not implement {@code Program}. */
  public static final class NotAProgram {}
}
