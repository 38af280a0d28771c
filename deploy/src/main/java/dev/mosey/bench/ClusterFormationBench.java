package dev.mosey.bench;

import dev.mosey.demo.CleanUp;
import dev.mosey.demo.DemoFailure;
import dev.mosey.demo.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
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
  private static final int PATIENCE_SECONDS = 600;
  private static final int WATCHED_SECONDS = 60;

  private final Path directory = Files.createTempDirectory("mosey-bench-");
  private final List<String> names = new ArrayList<>();
  private final List<Process> daemons = new CopyOnWriteArrayList<>();

  /** Stops the nodes even if the benchmark is interrupted. */
  private final CleanUp cleanUp;

  private ClusterFormationBench() throws IOException {
    this.cleanUp = new CleanUp(this::end);
  }

  static List<BenchResult> run(Path distribution, boolean quick) throws IOException {
    int nodes = quick ? QUICK_NODES : NODES;
    try (ClusterFormationBench crowd = new ClusterFormationBench()) {
      long begun = System.nanoTime();
      crowd.start(distribution, nodes);
      while (!crowd.isOneCluster()) {
        if (System.nanoTime() - begun > PATIENCE_SECONDS * 1e9) {
          throw new DemoFailure(
              "the nodes did not form one cluster within " + PATIENCE_SECONDS + " s");
        }
        BenchCluster.pause(1_000);
      }
      double seconds = (System.nanoTime() - begun) / 1e9;
      BenchCluster.pause(quick ? 0 : WATCHED_SECONDS * 1_000);
      long removed =
          crowd.names.stream().filter(name -> crowd.log(name).contains("event=removed")).count();
      return List.of(
          new BenchResult("crowd", nodes + " daemons form one cluster", seconds, "s", "< 120", 1),
          new BenchResult("crowd", "nodes removed by one minute later", removed, "", "< 1", 1));
    }
  }

  private void start(Path distribution, int nodes) throws IOException {
    Shell shell = new Shell(distribution.resolve("bin"), directory, Shell.placesIn(directory));
    String first;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      first = Integer.toString(free.getLocalPort());
    }
    for (int i = 0; i < nodes; i++) {
      String name = "n%02d".formatted(i);
      ProcessBuilder daemon =
          shell.builder("mosd", "--name", name, "--http-port", "0", "--port", i == 0 ? first : "0");
      daemon.command().addAll(List.of("--seed", "127.0.0.1:" + first));
      daemon.redirectErrorStream(true).redirectOutput(directory.resolve(name).toFile());
      names.add(name);
      daemons.add(daemon.start());
    }
  }

  /** True if each daemon's latest membership log line lists all nodes as reachable members. */
  private boolean isOneCluster() {
    if (!daemons.stream().allMatch(Process::isAlive)) {
      throw new DemoFailure("a daemon exited");
    }
    String all = "event=membership members=" + names + " unreachable=[]";
    return names.stream()
        .map(this::log)
        .allMatch(log -> log.startsWith(all, log.lastIndexOf("event=membership")));
  }

  private String log(String name) {
    try {
      return Files.readString(directory.resolve(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void end() {
    daemons.forEach(Process::destroyForcibly);
    daemons.forEach(daemon -> daemon.onExit().join());
    try {
      HomeBench.delete(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
