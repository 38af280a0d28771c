package dev.mosey.chaos;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * The Java equivalent of {@link WitnessLog#SCRIPT}, with the same arguments. Logs a start event in
 * the first step of each attempt.
 */
public final class WitnessProgram implements Program<WitnessProgram.State> {
  private int loggedIncarnation;

  /**
   * The progress of the program.
   *
   * @param log the path of the witness log
   * @param step the next step, starting at 1
   * @param steps the total number of steps
   * @param pauseMillis the duration of one step
   */
  public record State(String log, int step, int steps, long pauseMillis) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    long millis = (long) (1_000 * Double.parseDouble(arguments.get(2)));
    return new State(arguments.get(0), 1, Integer.parseInt(arguments.get(1)), millis);
  }

  @Override
  public Step<State> step(State state, Context context) throws Exception {
    if (loggedIncarnation != context.incarnation()) {
      loggedIncarnation = context.incarnation();
      logEvent("start", state, context);
    }
    // sleeps because a step should take time without using the CPU
    Thread.sleep(state.pauseMillis());
    logEvent("step", state, context);
    context.println(state.step() + " of " + state.steps() + " by " + context.incarnation());
    if (state.step() < state.steps()) {
      return Step.next(
          new State(state.log(), state.step() + 1, state.steps(), state.pauseMillis()));
    }
    logEvent("end", state, context);
    return Step.done();
  }

  private static void logEvent(String event, State state, Context context) throws IOException {
    String uptime = Files.readString(Path.of("/proc/uptime")).split(" ")[0];
    String line =
        "%s %s %s %d %s %d%n"
            .formatted(
                uptime, event, context.id(), context.incarnation(), context.host(), state.step());
    Files.write(
        Path.of(state.log()),
        line.getBytes(StandardCharsets.UTF_8),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }
}
