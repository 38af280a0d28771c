package dev.mosey.sim.cluster;

import dev.mosey.protocol.option.Failure;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Reads recorded workloads in either of two formats.
 *
 * <p>The first is the output of {@code mosq history --export}. Each job arrives at its submit time
 * and needs its measured CPU time on a machine of speed 1. Jobs without recorded CPU time (arrays,
 * and jobs cancelled while pending) are skipped and counted. Memory usage is not recorded and is
 * taken as zero. Each home and host gets a default machine, unless an earlier machine line defines
 * it.
 *
 * <p>The second is JSON lines. A task is {@code {"arrival": seconds, "cpu": seconds, "memory": MiB,
 * "home": "name"}}, where the last two fields are optional. A machine, listed before the first
 * task, is {@code {"machine": "name", "cores": 4, "speed": 1.0, "memory": MiB, "slots": 4}}.
 * Without machine lines, the command line sets the number of default machines.
 */
public final class Traces {
  private Traces() {}

  /**
   * A parsed trace.
   *
   * @param skippedJobs the number of history jobs skipped because they had no CPU time
   */
  public record Trace(Scenario scenario, int skippedJobs) {}

  /**
   * Reads a trace.
   *
   * @param nodes the number of machines if the trace names none
   * @throws Failure if the trace is unreadable or invalid; the message includes the line number
   */
  public static Trace read(Path file, int nodes) {
    TraceBuilder builder = new TraceBuilder();
    try (BufferedReader reader = Files.newBufferedReader(file)) {
      builder.read(reader);
    } catch (IOException | IllegalArgumentException e) {
      String reason =
          e instanceof NoSuchFileException
              ? "no such file"
              : String.valueOf(e.getMessage()).lines().findFirst().orElse("");
      int line = builder.lineNumber();
      throw Failure.usage(
          file + (line == 0 ? "" : ", line " + line) + ": " + reason,
          "use the output of 'mosq history --export', or JSON lines like {\"arrival\": 0.5,"
              + " \"cpu\": 12, \"memory\": 100, \"home\": \"alpha\"}");
    }
    if (builder.taskCount() == 0) {
      throw Failure.usage(
          file + ": no tasks with recorded CPU time",
          "run 'mosq history --export' after some jobs have finished");
    }
    Scenario scenario = builder.build(String.valueOf(file.getFileName()), nodes);
    return new Trace(scenario, builder.skippedJobs());
  }
}
