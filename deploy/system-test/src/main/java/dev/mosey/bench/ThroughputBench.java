package dev.mosey.bench;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Measures arrays of short tasks as users submit them: with {@code mosq}, from a home directory, on
 * three separate machines with the recommended tunes. Every system runs the same command line with
 * one argument, and each sample is followed by one of {@code xargs -P2}, the floor.
 */
@NullMarked
final class ThroughputBench {
  private static final String NAME = "throughput";
  private static final String NO_OP = "/bin/true";
  private static final int TASKS = 5_000;

  private interface Runner {
    void run(int count) throws IOException;
  }

  /**
   * A scheduler to compare with.
   *
   * @param check a shell command that succeeds if it is installed
   * @param divisor reduces the number of tasks for a slow one
   */
  private record PeerKind(String name, String check, int divisor) {}

  private static final List<PeerKind> PEERS =
      List.of(
          new PeerKind("Ray", "python3 -c 'import ray'", 1),
          new PeerKind("Dask", "python3 -c 'import distributed'", 1),
          new PeerKind("pueue", "command -v pueued", 50),
          new PeerKind("Nomad", "command -v nomad", 250));

  private final BenchReport report;
  private final Shell shell;
  private final int taskCount;
  private final int rounds;

  private ThroughputBench(BenchReport report, Shell shell, boolean isQuick) {
    this.report = report;
    this.shell = shell;
    this.taskCount = isQuick ? TASKS / 50 : TASKS;
    this.rounds = isQuick ? 1 : 5;
  }

  static void run(Path distribution, boolean isQuick, BenchReport report)
      throws IOException, InterruptedException {
    try (Testbed testbed =
        new Testbed(distribution, Machine.named(List.of("alpha", "beta", "gamma")))) {
      if (!testbed.hasMachines() || !testbed.machines().hasFuse()) {
        report.add(BenchResult.absent(NAME, "arrays (needs user namespaces and FUSE)"));
        return;
      }
      testbed.useSmallSnapshots();
      testbed.start();
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
      new ThroughputBench(report, testbed.shell("alpha"), isQuick).measureAll();
    }
  }

  private void measureAll() throws IOException, InterruptedException {
    shell.run("sh", "-c", "printf '#!/bin/sh\\n' >~/job && chmod +x ~/job");
    measure("the first array", NO_OP, array(NO_OP), taskCount, 1, "> 0.35");
    array(NO_OP).run(2 * taskCount);
    double rate = measureArray("no-op, warm", NO_OP, "> 0.7");
    measureArray("a line of output", "/bin/echo", "> 0.35");
    measureArray("a script in the home directory", "~/job", "> 0.35");
    measureArray("one result file each", "sh -c 'echo >result.$0.$MOSEY_TASK'", "> 0.25");
    if (Peer.isInstalled("parallel --version")) {
      measure(
          "baseline: GNU parallel",
          NO_OP,
          forEachLine("parallel --plain -j2 " + NO_OP),
          taskCount / 10,
          rounds,
          /* target= */ null);
    } else {
      report.add(BenchResult.absent(NAME, "baseline: GNU parallel (not installed)"));
    }
    for (PeerKind peer : PEERS) {
      measurePeer(peer, rate);
    }
  }

  private void measurePeer(PeerKind kind, double moseyRate)
      throws IOException, InterruptedException {
    String name = "baseline: " + kind.name();
    if (!Peer.isInstalled(kind.check())) {
      report.add(BenchResult.absent(NAME, name + " (not installed)"));
      return;
    }
    int count = Math.max(2, taskCount / kind.divisor());
    try (Peer peer = new Peer(kind.name(), List.of(NO_OP, "1"))) {
      peer.run(count);
      double rate = measure(name, NO_OP, peer::run, count, rounds, /* target= */ null);
      report.add(
          new BenchResult(
              NAME, "no-op, warm / " + kind.name(), moseyRate / rate, "x", "> 1", rounds));
    }
  }

  private double measureArray(String name, String command, String target) throws IOException {
    return measure(name, command, array(command), taskCount, rounds, target);
  }

  private Runner array(String command) {
    return count -> runInNewDirectory("mosq submit --wait -a 1-" + count + " -- " + command + " 1");
  }

  private Runner forEachLine(String command) {
    return count -> runInNewDirectory("seq " + count + " | " + command);
  }

  private void runInNewDirectory(String script) {
    shell.run("sh", "-c", "cd $(mktemp -d -p ~) && " + script);
  }

  /**
   * Reports the median rate and the median of its ratios to {@code xargs}, and returns the rate.
   */
  private double measure(
      String name, String command, Runner runner, int count, int samples, @Nullable String target)
      throws IOException {
    Measurements rates = new Measurements();
    Measurements xargsRates = new Measurements();
    Measurements ratios = new Measurements();
    for (int round = 1; round <= samples; round++) {
      report.step(name + ", round", round, samples);
      double rate = rateOf(runner, count);
      double xargsRate = rateOf(forEachLine("xargs -P2 -n1 " + command), taskCount / 2);
      rates.add(rate);
      xargsRates.add(xargsRate);
      ratios.add(rate / xargsRate);
    }
    report.add(new BenchResult(NAME, name, rates.median(), "/s", samples));
    report.add(new BenchResult(NAME, name + ", its xargs", xargsRates.median(), "/s", samples));
    report.add(new BenchResult(NAME, name + " / xargs", ratios.median(), "x", target, samples));
    return rates.median();
  }

  private static double rateOf(Runner runner, int count) throws IOException {
    long startNanos = System.nanoTime();
    runner.run(count);
    return count * 1e9 / (System.nanoTime() - startNanos);
  }
}
