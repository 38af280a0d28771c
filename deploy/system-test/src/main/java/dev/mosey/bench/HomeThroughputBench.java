package dev.mosey.bench;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Measures arrays of short tasks as users submit them: with {@code mosq}, from a home directory, on
 * three separate machines. Each sample is followed by one of {@code xargs -P2}.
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
      Shell shell = testbed.shell("alpha");
      measure("from home: first array", array(shell, "-- true"), 1, "> 0.3");
      measureWarm("from home: warm array", array(shell, "-- true"), "> 0.6");
      measureWarm(
          "from home: --files local",
          array(shell, "--files local --cwd / -- true"),
          /* target= */ null);
      measureWarm(
          "from home: one file each",
          array(shell, "--not alpha -- sh -c 'echo 1 >$MOSEY_TASK'"),
          "> 0.3");
      if (shell.run("features", "alpha", "-o", "json").contains("any program moves here")) {
        measureWarm("from home: --move live", array(shell, "--move live -- true"), "> 0.3");
      } else {
        report.add(BenchResult.absent(NAME, "from home: --move live (needs CRIU)"));
      }
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
      measureWarm("from home: recommended tunes", array(shell, "-- true"), /* target= */ null);
    }
    measurePeer("Ray", "ray");
    measurePeer("Dask", "distributed");
  }

  private Runner array(Shell shell, String arguments) {
    return () ->
        shell.run(
            "sh",
            "-c",
            "cd $(mktemp -d -p ~) && mosq submit --wait -a 1-" + taskCount + " " + arguments);
  }

  private void measurePeer(String name, String module) throws IOException, InterruptedException {
    if (!PythonPeer.isInstalled(module)) {
      report.add(BenchResult.absent(NAME, "baseline: " + name + " (not installed)"));
      return;
    }
    try (PythonPeer peer = new PythonPeer(module)) {
      measureWarm("baseline: " + name, () -> peer.run(taskCount), /* target= */ null);
    }
  }

  private void measureWarm(String name, Runner runner, String target)
      throws IOException, InterruptedException {
    for (int round = 0; !isQuick && round < WARMUP_ROUNDS; round++) {
      runner.run();
    }
    measure(name, runner, isQuick ? 1 : 5, target);
  }

  private void measure(String name, Runner runner, int rounds, String target)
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
            NAME, name + " / xargs", rates.median() / xargsRates.median(), "x", target, rounds));
  }

  private double rateOf(Runner runner) throws IOException, InterruptedException {
    long startNanos = System.nanoTime();
    runner.run();
    return taskCount * 1e9 / (System.nanoTime() - startNanos);
  }
}
