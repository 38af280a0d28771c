package dev.mosey.node.testcluster;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * The Java version of the counting workload of {@link ExecutionLog}. Prints one number per step.
 */
public final class CountingProgram implements Program<CountingProgram.State> {
  private boolean hasStarted;

  /**
   * The program's arguments and progress.
   *
   * @param diary the directory of the execution log
   * @param to the last number to print
   * @param until a file that must exist before the program exits
   * @param pauseMillis the pause after each number
   * @param count the last number printed
   * @param line the text from which {@link ExecutionLog#storedCheckpoints} reads the count in a
   *     checkpoint
   */
  public record State(
      String diary, int to, String until, long pauseMillis, int count, String line) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    long pauseMillis = (long) (1_000 * Double.parseDouble(arguments.get(2)));
    int limit = Integer.parseInt(arguments.get(1));
    return new State(arguments.get(0), limit, arguments.get(3), pauseMillis, 0, "");
  }

  @Override
  public Step<State> step(State state, Context context) throws Exception {
    if (!hasStarted) {
      hasStarted = true;
      logEvent("started", state, context);
    }
    if (state.count() == state.to() && !Files.exists(Path.of(state.until()))) {
      // sleeps because the program polls for a file, as the script does
      Thread.sleep(state.pauseMillis());
      return Step.next(state);
    }
    if (state.count() == state.to()) {
      logEvent("ended", state, context);
      return Step.done();
    }
    int count = state.count() + 1;
    context.println(String.valueOf(count));
    // sleeps because the program must take time without using CPU
    Thread.sleep(state.pauseMillis());
    String line = count + " " + context.id() + "\n";
    return Step.next(
        new State(state.diary(), state.to(), state.until(), state.pauseMillis(), count, line));
  }

  private static void logEvent(String event, State state, Context context) throws IOException {
    Files.writeString(
        Path.of(state.diary(), context.id()),
        "%s %d %d %s %d %d%n"
            .formatted(
                event,
                context.incarnation(),
                ProcessHandle.current().pid(),
                context.host(),
                System.currentTimeMillis(),
                state.count()),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }
}
