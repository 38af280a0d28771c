package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Runs the same commands alternately under Slurm and Mosey: twelve scripts, a make pipeline and a
 * Snakemake pipeline. Compares results, output, states and exit codes line by line. See {@code
 * slurm.sh}.
 */
final class SlurmBench {
  static final String NAME = "slurm";
  private static final String BASELINE = "baseline: Slurm, ";
  private static final int WARMUP_ROUNDS = 17;
  private static final int WARM_ROUNDS = 9;
  private static final int NODES = 3;
  private static final int CORES = Runtime.getRuntime().availableProcessors();

  private static final Map<String, String> SUITE_LABELS =
      Map.of(
          "scripts",
          "twelve scripts",
          "wide",
          "five two-node jobs by srun",
          "wide-batch",
          "from sbatch -N2 until both tasks have run",
          "make",
          "a makefile's 25 programs by srun",
          "snakemake",
          "a Snakefile's 25 jobs");

  private final BenchCluster cluster;
  private final Path distribution;
  private final Path script;
  private final BenchReport report;

  private SlurmBench(BenchCluster cluster, Path distribution, BenchReport report)
      throws IOException {
    this.report = report;
    this.cluster = cluster;
    this.distribution = distribution;
    this.script = extract("slurm.sh", cluster);
  }

  /** Copies a script from the class path to the cluster's directory. */
  static Path extract(String resource, BenchCluster cluster) throws IOException {
    try (InputStream in = SlurmBench.class.getResourceAsStream(resource)) {
      return Files.write(cluster.directory().resolve(resource), in.readAllBytes());
    }
  }

  static void run(BenchCluster cluster, Path distribution, boolean quick, BenchReport report)
      throws IOException, InterruptedException {
    SlurmBench bench = new SlurmBench(cluster, distribution, report);
    // Slurm starts too slowly for a quick run.
    Optional<SlurmCluster> slurm =
        quick
            ? Optional.empty()
            : SlurmCluster.start(Files.createTempDirectory("mosey-bench-slurm-"), NODES, CORES);
    try {
      int rounds = quick ? 1 : 3;
      bench.compare("scripts", "", slurm, rounds);
      bench.compare("make", "", slurm, rounds);
      if (!quick) {
        bench.warmUp("make");
        bench.compare("make", ", warm", slurm, WARM_ROUNDS);
        bench.warmUp("wide");
      }
      bench.compare("wide", "", slurm, quick ? 1 : WARM_ROUNDS);
      bench.compare("wide-batch", "", slurm, quick ? 1 : WARM_ROUNDS);
      bench.compare("snakemake", "", slurm, rounds);
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    if (slurm.isPresent()) {
      SlurmConformance.run(distribution, report);
    } else if (SlurmCluster.unavailableReason() != null) {
      report.add(
          BenchResult.absent(NAME, "baseline: Slurm (" + SlurmCluster.unavailableReason() + ")"));
    }
  }

  /** Repeats a suite until the daemons have compiled the code that runs once per job. */
  private void warmUp(String suite) throws IOException, InterruptedException {
    for (int round = 1; round <= WARMUP_ROUNDS; round++) {
      report.step(suite + ", warm-up round", round, WARMUP_ROUNDS);
      runTimed(
          "",
          new LinkedHashMap<>(),
          moseyCommand(cluster, distribution, "bash", script.toString(), suite));
    }
  }

  private void compare(String suite, String suffix, Optional<SlurmCluster> slurm, int rounds)
      throws IOException, InterruptedException {
    if (suite.equals("snakemake") && !Files.isExecutable(Path.of("/usr/bin/snakemake"))) {
      report.add(BenchResult.absent(NAME, "Snakemake (it is not installed)"));
      return;
    }
    Map<String, Measurements> times = new LinkedHashMap<>();
    int differenceCount = 0;
    for (int round = 0; round < rounds; round++) {
      report.step(suite + ", round", round + 1, rounds);
      List<String> moseyLines =
          runTimed(
              "", times, moseyCommand(cluster, distribution, "bash", script.toString(), suite));
      if (slurm.isPresent()) {
        List<String> slurmLines =
            runTimed(BASELINE, times, slurm.get().clientCommand("bash", script.toString(), suite));
        differenceCount += countDifferences(suite, moseyLines, slurmLines);
      }
    }
    times.forEach((labelPrefix, samples) ->
        report.add(
            new BenchResult(
                NAME,
                labelPrefix + SUITE_LABELS.get(suite) + suffix,
                samples.median(),
                "s",
                rounds)));
    if (slurm.isPresent() && suite.matches("make|wide.*")) {
      double ratio = times.get("").median() / times.get(BASELINE).median();
      report.add(
          new BenchResult(
              NAME, suite + ": time relative to Slurm" + suffix, ratio, "x", "< 1", rounds));
    }
    if (slurm.isPresent()) {
      report.add(
          new BenchResult(
              NAME, suite + ": lines that differ" + suffix, differenceCount, "", "< 1", rounds));
    }
  }

  static ProcessBuilder moseyCommand(BenchCluster cluster, Path distribution, String... command) {
    ProcessBuilder builder = cluster.shell.builder(command);
    String binDirectory = distribution.resolve("share/slurm/bin").toString();
    builder.environment().merge("PATH", binDirectory, (path, prefix) -> prefix + ":" + path);
    return builder.redirectInput(Path.of("/dev/null").toFile());
  }

  /** Runs the script in a new directory, records its duration and returns its output lines. */
  private List<String> runTimed(
      String labelPrefix, Map<String, Measurements> times, ProcessBuilder builder)
      throws IOException, InterruptedException {
    Path folder = Files.createTempDirectory(cluster.directory(), "work-");
    Path stderrFile = folder.resolveSibling(folder.getFileName() + ".err");
    long startNanos = System.nanoTime();
    Process process = builder.directory(folder.toFile()).redirectError(stderrFile.toFile()).start();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    int status = process.waitFor();
    times
        .computeIfAbsent(labelPrefix, _ -> new Measurements())
        .add((System.nanoTime() - startNanos) / 1e9);
    if (status != 0 || out.isEmpty()) {
      throw new TestbedException(
          labelPrefix + "slurm.sh exited with " + status + ": " + Files.readString(stderrFile));
    }
    return out.lines().toList();
  }

  static int countDifferences(String suite, List<String> moseyLines, List<String> slurmLines) {
    int differenceCount = 0;
    for (int line = 0; line < Math.max(moseyLines.size(), slurmLines.size()); line++) {
      String moseyLine = line < moseyLines.size() ? moseyLines.get(line) : "(nothing)";
      String slurmLine = line < slurmLines.size() ? slurmLines.get(line) : "(nothing)";
      if (!moseyLine.equals(slurmLine)) {
        differenceCount++;
        System.err.println(
            suite + ": under Slurm: " + slurmLine + "\n" + suite + ": under Mosey: " + moseyLine);
      }
    }
    return differenceCount;
  }
}
