package dev.mosey.bench;

import dev.mosey.machines.CpuLimit;
import dev.mosey.machines.Machine;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Measures how the balancer spreads unmodified commands over separate machines, against no
 * migration, Slurm and the optimum. The only setting is {@code tune --recommended}.
 */
final class BalanceBench {
  private static final List<Machine> EQUAL =
      Stream.of("alpha", "beta", "gamma").map(name -> Machine.named(name).withCpu(1, 0.3)).toList();

  /** An old server, a new desktop and a laptop. */
  private static final List<Machine> UNEQUAL =
      List.of(
          Machine.named("alpha").withCpu(4, 0.1),
          Machine.named("beta").withCpu(2, 0.25),
          Machine.named("gamma").withCpu(1, 0.15));

  /** Seconds on the desktop, in the order of submission. */
  private static final List<Double> MIXED_JOBS =
      List.of(3.0, 60.0, 5.0, 2.0, 50.0, 4.0, 25.0, 3.0, 5.0, 2.0);

  private static final double OWNER_JOB_SECONDS = 50;
  private static final double OWNER_ARRIVES_SECONDS = 10;
  private static final double OWNER_STAYS_SECONDS = 40;
  private static final int OWNER_PROCESSES = 14;

  private final Path distribution;
  private final BenchReport report;
  private final double scale;

  BalanceBench(Path distribution, boolean quick, BenchReport report) {
    this.distribution = distribution;
    this.report = report;
    this.scale = quick ? 0.05 : 1;
  }

  void run() throws IOException {
    if (!CpuLimit.isSupported() || !VirtualNetwork.isSupported()) {
      report.add(BenchResult.absent("balance", "unequal machines need root, cgroups and ip"));
      return;
    }
    measureEqualMachines();
    measureUnequalMachines();
  }

  private void measureEqualMachines() throws IOException {
    report.step("cluster", 1, 2);
    try (BalanceLab lab = new BalanceLab(distribution, EQUAL)) {
      measureClassic(lab);
      measureOverhead(lab, "balanced", Collections.nCopies(3, lab.work(30 * scale)));
      measureOverhead(lab, "parallel", List.of((lab.work(5 * scale) + " & ").repeat(6) + "wait"));
    }
  }

  private void measureClassic(BalanceLab lab) throws IOException {
    lab.startFirst();
    lab.home.run("sh", "-c", "mosrun awk 'BEGIN { while (1); }' >/dev/null 2>&1 & ".repeat(6));
    lab.await("six loops", () -> lab.taskCounts().getFirst() == 6);
    lab.testbed.startOthers();
    long startNanos = System.nanoTime();
    lab.await("2/2/2", () -> lab.taskCounts().equals(List.of(2L, 2L, 2L)));
    add("classic: from the join to 2/2/2", BalanceLab.secondsSince(startNanos), "s", "< 15");
    BenchCluster.pause((long) (30_000 * scale));
    add("classic: migrations beyond the four needed", lab.migrationCount() - 4, "", "< 1");
    lab.home.run("mosq", "cancel", "all", "--yes");
  }

  private void measureOverhead(BalanceLab lab, String name, List<String> commands) {
    int migrationsBefore = lab.migrationCount();
    lab.awaitIdle();
    double live = lab.runOnMosey(commands, "");
    lab.awaitIdle();
    double plain = lab.runOnMosey(commands, "--move never");
    add(name + ": migrations", lab.migrationCount() - migrationsBefore, "", "< 1");
    add(name + ": time, of that with --move never", 100 * live / plain, "%", "< 102");
  }

  private void measureUnequalMachines() throws IOException {
    report.step("cluster", 2, 2);
    try (BalanceLab lab = new BalanceLab(distribution, UNEQUAL)) {
      lab.start();
      compare(
          lab,
          new Scenario(
              "mixed",
              MIXED_JOBS,
              optimum(MIXED_JOBS, lab.coreSpeeds()),
              "< 1.1",
              "< 0.8",
              () -> {}));
      // While the owner works, the two jobs can at best take turns on the next fastest cores.
      double speed =
          (UNEQUAL.getFirst().speed() + UNEQUAL.getLast().speed()) / 2 / UNEQUAL.get(1).speed();
      compare(
          lab,
          new Scenario(
              "owner",
              Collections.nCopies(2, OWNER_JOB_SECONDS),
              OWNER_JOB_SECONDS + OWNER_STAYS_SECONDS * (1 - speed),
              "< 1.15",
              /* slurmAim= */ null,
              () ->
                  lab.startOwner(
                      "beta",
                      OWNER_PROCESSES,
                      OWNER_ARRIVES_SECONDS * scale,
                      OWNER_STAYS_SECONDS * scale)));
    }
  }

  private record Scenario(
      String name,
      List<Double> jobSeconds,
      double optimumSeconds,
      String optimumAim,
      String slurmAim,
      Runnable onStart) {}

  private void compare(BalanceLab lab, Scenario scenario) throws IOException {
    String name = scenario.name() + ": ";
    List<String> commands =
        scenario.jobSeconds().stream().map(seconds -> lab.work(seconds * scale)).toList();
    int migrationsBefore = lab.migrationCount();
    lab.awaitIdle();
    scenario.onStart().run();
    double live = lab.runOnMosey(commands, "");
    addSeconds(name + "Mosey", live);
    addSeconds(name + "optimum", scenario.optimumSeconds() * scale);
    add(
        name + "Mosey / optimum",
        live / scenario.optimumSeconds() / scale,
        "x",
        scenario.optimumAim());
    add(name + "migrations", lab.migrationCount() - migrationsBefore, "", /* aim= */ null);
    lab.awaitIdle();
    scenario.onStart().run();
    addSeconds(name + "--move never", lab.runOnMosey(commands, "--move never"));
    Optional<SlurmCluster> slurm =
        SlurmCluster.start(
            lab.testbed.directory().resolve("slurm-" + scenario.name()), lab.machines);
    if (slurm.isEmpty()) {
      report.add(
          BenchResult.absent("balance", name + "Slurm: " + SlurmCluster.unavailableReason()));
      return;
    }
    try {
      scenario.onStart().run();
      double seconds = lab.runOnSlurm(slurm.get(), commands);
      addSeconds(name + "Slurm", seconds);
      add(name + "Mosey / Slurm", live / seconds, "x", scenario.slurmAim());
    } finally {
      slurm.get().close();
    }
  }

  /**
   * Returns the shortest makespan if durations are known and migration is free: the k longest jobs
   * can use at most the k fastest cores (Gonzalez and Sahni, 1978).
   */
  static double optimum(List<Double> jobSeconds, List<Double> coreSpeeds) {
    Iterator<Double> speeds = coreSpeeds.stream().sorted(Comparator.reverseOrder()).iterator();
    double work = 0;
    double speed = 0;
    double makespan = 0;
    for (double seconds : jobSeconds.stream().sorted(Comparator.reverseOrder()).toList()) {
      work += seconds;
      speed += speeds.hasNext() ? speeds.next() : 0;
      makespan = Math.max(makespan, work / speed);
    }
    return makespan;
  }

  private void addSeconds(String name, double seconds) {
    add(name, seconds, "s", /* aim= */ null);
  }

  private void add(String name, double value, String unit, String aim) {
    report.add(new BenchResult("balance", name, value, unit, aim, 1));
  }
}
