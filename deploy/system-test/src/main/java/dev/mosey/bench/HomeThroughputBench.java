package dev.mosey.bench;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Measures arrays of short tasks as users submit them: with {@code mosq}, from a home directory, on
 * three separate machines with the recommended tunes. Each sample is followed by one of {@code
 * xargs -P2}.
 */
final class HomeThroughputBench {
  private static final String NAME = "throughput";
  private static final int WARMUP_ROUNDS = 4;

  private interface Runner {
    void run() throws IOException, InterruptedException;
  }

  private final BenchReport report;
  private final boolean isQuick;
  private final int taskCount;

  HomeThroughputBench(BenchReport report, boolean isQuick) {
    this.report = report;
    this.isQuick = isQuick;
    this.taskCount = isQuick ? 50 : 1000;
  }

  void run(Path distribution) throws IOException, InterruptedException {
    try (Testbed testbed =
        new Testbed(distribution, Machine.named(List.of("alpha", "beta", "gamma")))) {
      if (!testbed.hasMachines() || !testbed.machines().hasFuse()) {
        report.add(BenchResult.absent(NAME, "from home (needs user namespaces and FUSE)"));
        return;
      }
      testbed.useSmallSnapshots();
      testbed.start();
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
      Shell shell = testbed.shell("alpha");
      measure("recommended: first array", array(shell, "-- true"), 1);
      if (shell.run("features", "alpha", "-o", "json").contains("any program moves here")) {
        measureCostOfLive(shell);
      } else {
        report.add(BenchResult.absent(NAME, "recommended: live tasks (needs CRIU)"));
      }
      measureWarm(
          "recommended: one file each", array(shell, "--not alpha -- sh -c 'echo 1 >$MOSEY_TASK'"));
      measureWarm(
          "default tunes", array(shell, "--move never --system host --stable none -- true"));
    }
    measurePeer("Ray", "ray");
    measurePeer("Dask", "distributed");
  }

  private void measureCostOfLive(Shell shell) throws IOException, InterruptedException {
    measureWarm("recommended: warm array", array(shell, "-- true"));
    compareWithNever("no-op tasks", shell, taskCount, "-- true", "> 80");
    compareWithNever("one-second tasks", shell, isQuick ? 2 : 20, "--on beta -- sleep 1", "> 98");
  }

  private void compareWithNever(
      String name, Shell shell, int count, String arguments, String target)
      throws IOException, InterruptedException {
    Measurements ratios = new Measurements();
    int rounds = isQuick ? 1 : 5;
    for (int round = 1; round <= rounds; round++) {
      report.step(name + ", round", round, rounds);
      ratios.add(
          rateOf(array(shell, count, arguments))
              / rateOf(array(shell, count, "--move never " + arguments)));
    }
    report.add(
        new BenchResult(
            NAME,
            "recommended: " + name + " / --move never",
            100 * ratios.median(),
            "%",
            target,
            rounds));
  }

  private Runner array(Shell shell, String arguments) {
    return array(shell, taskCount, arguments);
  }

  private static Runner array(Shell shell, int count, String arguments) {
    return () ->
        shell.run(
            "sh",
            "-c",
            "cd $(mktemp -d -p ~) && mosq submit --wait -a 1-" + count + " " + arguments);
  }

  private void measurePeer(String name, String module) throws IOException, InterruptedException {
    if (!PythonPeer.isInstalled(module)) {
      report.add(BenchResult.absent(NAME, "baseline: " + name + " (not installed)"));
      return;
    }
    try (PythonPeer peer = new PythonPeer(module)) {
      measureWarm("baseline: " + name, () -> peer.run(taskCount));
    }
  }

  private void measureWarm(String name, Runner runner) throws IOException, InterruptedException {
    for (int round = 0; !isQuick && round < WARMUP_ROUNDS; round++) {
      runner.run();
    }
    measure(name, runner, isQuick ? 1 : 5);
  }

  private void measure(String name, Runner runner, int rounds)
      throws IOException, InterruptedException {
    Measurements rates = new Measurements();
    Measurements xargsRates = new Measurements();
    for (int round = 1; round <= rounds; round++) {
      report.step(name + ", round", round, rounds);
      rates.add(rateOf(runner));
      xargsRates.add(
          rateOf(
              () -> ThroughputBench.runForEachLine(taskCount, "xargs", "-P2", "-n1", "/bin/true")));
    }
    report.add(new BenchResult(NAME, name, rates.median(), "/s", rounds));
    report.add(
        new BenchResult(
            NAME, name + " / xargs", rates.median() / xargsRates.median(), "x", rounds));
  }

  private double rateOf(Runner runner) throws IOException, InterruptedException {
    long startNanos = System.nanoTime();
    runner.run();
    return taskCount * 1e9 / (System.nanoTime() - startNanos);
  }
}
