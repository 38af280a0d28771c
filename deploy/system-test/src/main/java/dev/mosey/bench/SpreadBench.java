package dev.mosey.bench;

import dev.mosey.machines.CpuLimit;
import dev.mosey.machines.DelayedLink;
import dev.mosey.machines.Machine;
import dev.mosey.machines.TestbedException;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** Compares {@code mosrun --spread} on three equal machines with the same command on one. */
@NullMarked
final class SpreadBench {
  private static final String NAME = "spread";
  private static final double SPEED = 0.4;
  private static final Duration NEAR = Duration.ofNanos(300_000);
  private static final Duration FAR = Duration.ofMillis(3);

  /** MOSEY_ID subjects the command to its machine's quota, which MOSEY_CORES reports. */
  private static final String RUN =
      """
      mkdir -p ~/spread; cd ~/spread
      export MOSEY_ID=bench MOSEY_CORES=1 OMP_NUM_THREADS=1 SIZE=$0
      exec bash -ec 'sleep 0.3; TIMEFORMAT=%R; { time "$@" >out 2>err; } 2>&1; cksum <out' bash "$@"
      """;

  private record Run(double seconds, String output) {}

  private final BalanceLab lab;
  private final boolean isQuick;
  private final BenchReport report;

  private SpreadBench(BalanceLab lab, boolean isQuick, BenchReport report) {
    this.lab = lab;
    this.isQuick = isQuick;
    this.report = report;
  }

  static void run(Path distribution, boolean isQuick, BenchReport report) throws IOException {
    if (!VirtualNetwork.isSupported() || !CpuLimit.isSupported()) {
      report.add(BenchResult.absent(NAME, "needs root, ip and cgroups"));
      return;
    }
    List<Machine> machines =
        Stream.of("alpha", "beta", "gamma")
            .map(name -> Machine.named(name).withCpu(1, SPEED))
            .toList();
    try (BalanceLab lab = new BalanceLab(distribution, machines)) {
      lab.start();
      SpreadBench bench = new SpreadBench(lab, isQuick, report);
      for (SpreadWorkload workload : SpreadWorkload.PARALLEL) {
        if (bench.isInstalled(workload)) {
          bench.measureSpeedUp(workload);
        }
      }
      for (SpreadWorkload workload : SpreadWorkload.UNSUITABLE) {
        if (bench.isInstalled(workload)) {
          bench.measureOverhead(workload);
        }
      }
    }
  }

  private boolean isInstalled(SpreadWorkload workload) {
    if (lab.home
        .run("sh", "-c", "{ " + workload.requirement() + "; } >/dev/null || echo no")
        .isEmpty()) {
      return true;
    }
    report.add(BenchResult.absent(NAME, workload.name() + " is not installed"));
    return false;
  }

  private void measureSpeedUp(SpreadWorkload workload) throws IOException {
    Run local = measure(workload, List.of());
    report.add(new BenchResult(NAME, workload.name() + ", one machine", local.seconds(), "s", 1));
    for (Duration delay : isQuick ? List.of(NEAR) : List.of(NEAR, FAR)) {
      report.add(
          new BenchResult(
              NAME,
              workload.name() + ", speed-up at " + delay.toNanos() / 1e6 + " ms",
              local.seconds() / measureSpread(workload, delay, local),
              "x",
              delay.equals(NEAR) ? "> " + workload.speedUpMin() : null,
              1));
    }
  }

  private void measureOverhead(SpreadWorkload workload) throws IOException {
    Measurements percentages = new Measurements();
    for (int round = 0; round < (isQuick ? 1 : 5); round++) {
      Run local = measure(workload, List.of());
      percentages.add(100 * measureSpread(workload, NEAR, local) / local.seconds());
    }
    report.add(
        new BenchResult(
            NAME,
            workload.name() + ", of the time without --spread",
            percentages.median(),
            "%",
            "< 105",
            percentages.count()));
  }

  private double measureSpread(SpreadWorkload workload, Duration delay, Run local)
      throws IOException {
    try (DelayedLink _ = lab.testbed.network().delay("alpha", delay)) {
      Run spread = measure(workload, List.of("mosrun", "--spread"));
      if (!spread.output().equals(local.output())) {
        throw new TestbedException(workload.name() + " gave another result with --spread");
      }
      return spread.seconds();
    }
  }

  private Run measure(SpreadWorkload workload, List<String> launcher) {
    List<String> lines =
        lab.home
            .run(
                Stream.of(
                        List.of("sh", "-ec", RUN, isQuick ? "1" : "10"),
                        launcher,
                        List.of("sh", "-ec", workload.script()))
                    .flatMap(List::stream)
                    .toArray(String[]::new))
            .lines()
            .toList();
    return new Run(Double.parseDouble(lines.getFirst()), lines.getLast());
  }
}
