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
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Takes thirty local daemons through a day: they start one after another and run an array, all but
 * three lose power, and those return. Reads their logs, because API requests would add load.
 */
final class ClusterFormationBench implements AutoCloseable {
  private static final int NODES = 30;
  private static final int QUICK_NODES = 4;
  private static final int SERVERS = 3;
  private static final int TIMEOUT_SECONDS = 600;
  private static final int OBSERVATION_SECONDS = 60;

  private final Testbed testbed;
  private final List<String> names = new ArrayList<>();
  private final Map<String, Process> daemons = new ConcurrentHashMap<>();

  /** Stops the nodes even if the benchmark is interrupted. */
  private final CleanUp cleanUp;

  private ClusterFormationBench(Path distribution) {
    this.testbed = new Testbed(distribution, List.of(), Testbed.Option.ONE_MACHINE);
    testbed.useSmallSnapshots();
    this.cleanUp = new CleanUp(this::killAndDelete);
  }

  static List<BenchResult> run(Path distribution, boolean quick, BenchReport report)
      throws IOException {
    int nodeCount = quick ? QUICK_NODES : NODES;
    try (ClusterFormationBench bench = new ClusterFormationBench(distribution)) {
      return bench.measure(nodeCount, quick, report);
    }
  }

  private List<BenchResult> measure(int nodeCount, boolean quick, BenchReport report)
      throws IOException {
    for (int i = 0; i < nodeCount; i++) {
      names.add("n%02d".formatted(i));
      testbed.add(Machine.named(names.getLast()));
    }
    List<String> servers = names.subList(0, Math.min(SERVERS, nodeCount / 2));
    List<String> desktops = names.subList(servers.size(), nodeCount);
    List<BenchResult> results = new ArrayList<>();

    long startNanos = System.nanoTime();
    start(names, report);
    results.add(since(startNanos, nodeCount + " daemons start and join"));
    testbed.shell("n00").run("tune", "--node", testbed.url("n00"), "--recommended");
    runArrayOn(names);

    desktops.forEach(name -> daemons.remove(name).destroyForcibly().onExit().join());
    startNanos = System.nanoTime();
    awaitCluster(servers, report);
    results.add(since(startNanos, desktops.size() + " killed nodes are removed"));
    runArrayOn(servers);

    startNanos = System.nanoTime();
    start(desktops, report);
    results.add(since(startNanos, "they start and join again"));
    runArrayOn(names);
    for (int second = 1; !quick && second <= OBSERVATION_SECONDS; second++) {
      report.step("watching for removals, second", second, OBSERVATION_SECONDS);
      BenchCluster.pause(1_000);
    }
    long removedCount =
        names.stream().filter(name -> readLog(name).contains("event=removed")).count();
    results.add(
        new BenchResult("crowd", "running nodes that were removed", removedCount, "", "< 1", 1));
    return results;
  }

  private static BenchResult since(long startNanos, String title) {
    return new BenchResult("crowd", title, (System.nanoTime() - startNanos) / 1e9, "s", "< 120", 1);
  }

  /** Starts each daemon once the previous one has joined, which adapts to the CPUs. */
  private void start(List<String> nodes, BenchReport report) throws IOException {
    for (String name : nodes) {
      ProcessBuilder daemon =
          testbed.shell(name).builder("mosd", "--slots", "1", "--seed", testbed.address("n00"));
      daemon.command().addAll(testbed.daemonOptions(name));
      daemon
          .redirectErrorStream(true)
          .redirectOutput(
              ProcessBuilder.Redirect.appendTo(testbed.directory().resolve(name).toFile()));
      daemons.put(name, daemon.start());
      awaitCluster(daemons.keySet().stream().sorted().toList(), report);
    }
  }

  private void awaitCluster(List<String> nodes, BenchReport report) {
    long startNanos = System.nanoTime();
    for (int converged = 0; converged < nodes.size(); converged = countConverged(nodes)) {
      report.step("nodes that see all others:", converged, nodes.size());
      if (System.nanoTime() - startNanos > TIMEOUT_SECONDS * 1e9) {
        throw new TestbedException(
            "the nodes did not form one cluster within " + TIMEOUT_SECONDS + " s");
      }
      BenchCluster.pause(500);
    }
  }

  /** Runs an array whose tasks finish only once every node has one. */
  private void runArrayOn(List<String> nodes) throws IOException {
    Path hosts = Files.createTempDirectory(testbed.directory(), "hosts");
    String barrier =
        "touch $MOSEY_HOST; until set -- *; [ $# = %d ]; do sleep 2; done".formatted(nodes.size());
    testbed
        .shell("n00")
        .run(
            "timeout",
            Integer.toString(TIMEOUT_SECONDS),
            "mosq",
            "--node",
            testbed.url("n00"),
            "submit",
            "--wait",
            "--cwd",
            hosts.toString(),
            "-a",
            "1-" + nodes.size(),
            "--",
            "sh",
            "-c",
            barrier);
  }

  /** Counts the nodes whose latest membership log line lists just these, as reachable members. */
  private int countConverged(List<String> nodes) {
    if (!daemons.values().stream().allMatch(Process::isAlive)) {
      throw new TestbedException("a daemon exited");
    }
    String expectedLine = "event=membership members=" + nodes + " unreachable=[]";
    return (int)
        nodes.stream()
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
    daemons.values().forEach(Process::destroyForcibly);
    daemons.values().forEach(daemon -> daemon.onExit().join());
    testbed.close();
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
