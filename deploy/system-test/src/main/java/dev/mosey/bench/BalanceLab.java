package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Runs CPU-bound commands on separate machines for {@link BalanceBench}. */
final class BalanceLab implements AutoCloseable {
  /**
   * Computes for a CPU time, which unlike a number of iterations does not depend on what the other
   * simulated machines do. The CPU clock starts again after a migration.
   */
  private static final String WORK =
      """
      $left = shift;
      while ($left > 0) {
        for (1 .. 50000) {}
        ($user, $system) = times;
        $left -= $user + $system - $last if $user + $system > $last;
        $last = $user + $system;
      }
      """;

  private static final long TIMEOUT_SECONDS = 600;

  final Testbed testbed;
  final Shell home;
  final List<Machine> machines;

  BalanceLab(Path distribution, List<Machine> machines) {
    this.machines = machines;
    this.testbed = new Testbed(distribution, machines, Testbed.Option.OWN_NETWORKS);
    this.home = testbed.shell("alpha");
  }

  void startFirst() {
    testbed.useSmallSnapshots();
    testbed.startFirst();
    testbed.setRecommendedTunes();
  }

  void start() throws IOException {
    startFirst();
    testbed.startOthers();
    testbed.awaitSnapshots();
  }

  /** Returns the cores' speeds, relative to the fastest. */
  List<Double> coreSpeeds() {
    return machines.stream()
        .flatMap(
            machine -> Collections.nCopies(machine.cores(), machine.speed() / speedMax()).stream())
        .toList();
  }

  private double speedMax() {
    return machines.stream().mapToDouble(Machine::speed).max().orElseThrow();
  }

  /** Returns a shell command that takes the given time on the fastest core. */
  String work(double seconds) {
    return "perl -e '" + WORK + "' " + seconds * speedMax();
  }

  /** Submits the commands in order, and returns the seconds until all have succeeded. */
  double runOnMosey(List<String> commands, String options) {
    String script = "mosq wait $(for c; do mosq submit " + options + " -- sh -c \"$c\"; done)";
    long startNanos = System.nanoTime();
    home.run(
        Stream.concat(Stream.of("sh", "-c", script, "sh"), commands.stream())
            .toArray(String[]::new));
    return secondsSince(startNanos);
  }

  /** Like {@link #runOnMosey}. Each job enters the machine that Slurm has chosen. */
  double runOnSlurm(SlurmCluster slurm, List<String> commands) throws IOException {
    Path finished = Files.createTempFile(testbed.directory(), "finished-", "");
    StringBuilder script = new StringBuilder("#!/bin/sh\ncase $SLURMD_NODENAME in\n");
    for (String name : testbed.names()) {
      script.append(
          "%s) '%s' env MOSEY_ID=slurm sh -c \"$1\";;%n"
              .formatted(name, String.join("' '", testbed.commandPrefix(name))));
    }
    Path file =
        Files.writeString(
            testbed.directory().resolve("job.sh"), script + "esac && echo >>\"$2\"\n");
    long startNanos = System.nanoTime();
    for (String command : commands) {
      slurm.runAndCapture(
          "sbatch", "-o", "/dev/null", file.toString(), command, finished.toString());
    }
    await("Slurm's jobs", () -> finished.toFile().length() == commands.size());
    return secondsSince(startNanos);
  }

  /** Starts programs outside Mosey. The variable only subjects them to the machine's CPU limit. */
  void startOwner(String machine, int processes, double afterSeconds, double forSeconds) {
    String script =
        ("for i in $(seq %d); do (sleep %s; MOSEY_ID=owner timeout %s sh -c 'while :; do :; done')"
                + " >/dev/null 2>&1 & done")
            .formatted(processes, afterSeconds, forSeconds);
    testbed.shell(machine).run("sh", "-c", script);
  }

  /** Returns the number of running tasks on each machine. */
  List<Long> taskCounts() {
    JsonNode tasks = home.runJson("mosps").path("items");
    return testbed.names().stream()
        .map(name ->
            tasks
                .valueStream()
                .filter(task ->
                    task.path("host").asText().equals(name)
                        && task.path("state").asText().equals("running"))
                .count())
        .toList();
  }

  int migrationCount() {
    return home.runJson("mosq", "list", "--all")
        .path("items")
        .valueStream()
        .mapToInt(job -> job.path("moves").size())
        .sum();
  }

  void awaitIdle() {
    await(
        "idle machines",
        () ->
            home.runJson("mosctl", "status")
                .path("items")
                .valueStream()
                .allMatch(node -> node.path("load").asDouble(1) < 0.05));
  }

  void await(String description, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (secondsSince(startNanos) > TIMEOUT_SECONDS) {
        throw new TestbedException("timed out waiting for " + description);
      }
      BenchCluster.pause(250);
    }
  }

  static double secondsSince(long startNanos) {
    return (System.nanoTime() - startNanos) / 1e9;
  }

  @Override
  public void close() {
    testbed.close();
  }
}
