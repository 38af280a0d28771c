package dev.mosey.bench;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Starts thirty local daemons at once, measures how long they take to form one cluster, and checks
 * that the cluster stays intact. Reads their logs, because API requests would add load.
 */
final class ClusterFormationBench implements AutoCloseable {
  private static final int NODES = 30;
  private static final int QUICK_NODES = 4;
  private static final int TIMEOUT_SECONDS = 600;
  private static final int OBSERVATION_SECONDS = 60;

  private final Testbed testbed;
  private final List<String> names = new ArrayList<>();
  private final List<Process> daemons = new CopyOnWriteArrayList<>();

  /** Stops the nodes even if the benchmark is interrupted. */
  private final CleanUp cleanUp;

  private ClusterFormationBench(Path distribution) {
    this.testbed = new Testbed(distribution, List.of(), Testbed.Option.ONE_MACHINE);
    this.cleanUp = new CleanUp(this::killAndDelete);
  }

  static List<BenchResult> run(Path distribution, boolean quick, BenchReport report)
      throws IOException {
    int nodeCount = quick ? QUICK_NODES : NODES;
    try (ClusterFormationBench bench = new ClusterFormationBench(distribution)) {
      long startNanos = System.nanoTime();
      bench.start(nodeCount);
      for (int converged = 0; converged < nodeCount; converged = bench.countConverged()) {
        report.step("nodes that see all others:", converged, nodeCount);
        if (System.nanoTime() - startNanos > TIMEOUT_SECONDS * 1e9) {
          throw new TestbedException(
              "the nodes did not form one cluster within " + TIMEOUT_SECONDS + " s");
        }
        BenchCluster.pause(1_000);
      }
      double seconds = (System.nanoTime() - startNanos) / 1e9;
      for (int second = 1; !quick && second <= OBSERVATION_SECONDS; second++) {
        report.step("watching for removals, second", second, OBSERVATION_SECONDS);
        BenchCluster.pause(1_000);
      }
      long removedCount =
          bench.names.stream()
              .filter(name -> bench.readLog(name).contains("event=removed"))
              .count();
      return List.of(
          new BenchResult(
              "crowd", nodeCount + " daemons form one cluster", seconds, "s", "< 120", 1),
          new BenchResult(
              "crowd", "nodes removed by one minute later", removedCount, "", "< 1", 1));
    }
  }

  private void start(int nodeCount) throws IOException {

    for (int i = 0; i < nodeCount; i++) {
      String name = "n%02d".formatted(i);
      testbed.add(Machine.named(name));
      ProcessBuilder daemon = testbed.shell(name).builder("mosd", "--seed", testbed.address("n00"));
      daemon.command().addAll(testbed.daemonOptions(name));
      daemon.redirectErrorStream(true).redirectOutput(testbed.directory().resolve(name).toFile());
      names.add(name);
      daemons.add(daemon.start());
    }
  }

  /** Counts the daemons whose latest membership log line lists all nodes as reachable members. */
  private int countConverged() {
    if (!daemons.stream().allMatch(Process::isAlive)) {
      throw new TestbedException("a daemon exited");
    }
    String expectedLine = "event=membership members=" + names + " unreachable=[]";
    return (int)
        names.stream()
            .map(this::readLog)
            .filter(log -> log.startsWith(expectedLine, log.lastIndexOf("event=membership")))
            .count();
  }

  private String readLog(String name) {
    try {
      return Files.readString(testbed.directory().resolve(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void killAndDelete() {
    daemons.forEach(Process::destroyForcibly);
    daemons.forEach(daemon -> daemon.onExit().join());
    testbed.close();
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
