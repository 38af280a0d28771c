package dev.mosey.bench;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * A CPU-bound task on an emulated slow machine, whose tasks split a fixed fraction of a real core.
 * Each task counts the marker files in its machine's directory and burns its share of CPU time
 * every 100 ms. Only CPU time actually used counts as progress. Four such machines and their
 * daemons fit on two cores, and three tasks on one machine each run at a third of the speed.
 *
 * <p>Arguments: the shared directory, the task name, and the duration in seconds. Work starts when
 * the file {@code go} appears in the directory.
 */
public final class CpuShareProgram implements Program<CpuShareProgram.State> {
  /** The fraction of a real core that each emulated machine gets. */
  static final double CORE_SHARE = 0.15;

  private static final long PERIOD_NANOS = 100_000_000;
  private static final long START_POLL_NANOS = 20_000_000;

  /**
   * The progress of a task.
   *
   * @param folder the directory shared by all tasks
   * @param name the task name
   * @param host the host of the previous step; initially empty
   * @param leftNanos the remaining CPU time
   */
  public record State(String folder, String name, String host, long leftNanos) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    return initialState(arguments);
  }

  private static State initialState(List<String> arguments) {
    double seconds = Double.parseDouble(arguments.get(2));
    return new State(arguments.get(0), arguments.get(1), "", (long) (seconds * 1e9 * CORE_SHARE));
  }

  @Override
  public Step<State> step(State state, Context context) {
    try {
      State next = runPeriod(state, context.host());
      return next.leftNanos() > 0 ? Step.next(next) : Step.done();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Runs the same work as a plain process, for Slurm. The last argument names the machine. */
  public static void main(String[] arguments) throws IOException {
    State state = initialState(List.of(arguments));
    while (state.leftNanos() > 0) {
      state = runPeriod(state, arguments[3]);
    }
  }

  private static State runPeriod(State state, String host) throws IOException {
    Path folder = Path.of(state.folder());
    if (!Files.exists(folder.resolve("go"))) {
      LockSupport.parkNanos(START_POLL_NANOS);
      return state;
    }
    long startNanos = System.nanoTime();
    Path machineDirectory = folder.resolve("on").resolve(host);
    Path markerFile = machineDirectory.resolve(state.name());
    if (!host.equals(state.host())) {
      if (!state.host().isEmpty()) {
        Files.deleteIfExists(folder.resolve("on").resolve(state.host()).resolve(state.name()));
      }
      Files.createDirectories(machineDirectory);
      Files.writeString(markerFile, "");
    }
    String[] markers = machineDirectory.toFile().list();
    int taskCount = Math.max(1, markers == null ? 1 : markers.length);
    long sliceNanos = Math.min(state.leftNanos(), (long) (PERIOD_NANOS * CORE_SHARE / taskCount));
    long remainingNanos = state.leftNanos() - burnCpu(sliceNanos);
    if (remainingNanos <= 0) {
      Files.deleteIfExists(markerFile);
      Files.createDirectories(folder.resolve("done"));
      Files.writeString(folder.resolve("done").resolve(state.name()), "");
    } else {
      LockSupport.parkNanos(PERIOD_NANOS - (System.nanoTime() - startNanos));
    }
    return new State(state.folder(), state.name(), host, remainingNanos);
  }

  /** Spins for the given thread CPU time and returns the CPU time actually used. */
  private static long burnCpu(long nanos) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long startNanos = threads.getCurrentThreadCpuTime();
    long usedNanos = 0;
    long mix = startNanos;
    while (usedNanos < nanos) {
      for (int i = 0; i < 2_000; i++) {
        mix = mix * 6364136223846793005L + 1442695040888963407L;
      }
      usedNanos = threads.getCurrentThreadCpuTime() - startNanos;
    }
    return mix == 0 ? usedNanos + 1 : usedNanos;
  }
}
