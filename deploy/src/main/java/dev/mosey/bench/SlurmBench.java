package dev.mosey.bench;

import dev.mosey.demo.DemoFailure;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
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
  private static final String NAME = "slurm";
  private static final int NODES = 3;
  private static final int CORES = Runtime.getRuntime().availableProcessors();

  private static final Map<String, String> WORKS =
      Map.of(
          "scripts", "twelve scripts",
          "make", "a makefile's 25 programs by srun",
          "snakemake", "a Snakefile's 25 jobs");

  private final BenchCluster cluster;
  private final Path distribution;
  private final Path script;
  private final List<BenchResult> figures = new ArrayList<>();

  private SlurmBench(BenchCluster cluster, Path distribution) throws IOException {
    this.cluster = cluster;
    this.distribution = distribution;
    this.script = Files.createTempFile(cluster.directory(), "slurm-", ".sh");
    try (InputStream in = SlurmBench.class.getResourceAsStream("slurm.sh")) {
      Files.write(script, in.readAllBytes());
    }
  }

  static List<BenchResult> run(BenchCluster cluster, Path distribution, boolean quick)
      throws IOException, InterruptedException {
    SlurmBench bench = new SlurmBench(cluster, distribution);
    // Slurm starts too slowly for a quick run.
    Optional<SlurmCluster> slurm =
        quick
            ? Optional.empty()
            : SlurmCluster.start(Files.createTempDirectory("mosey-bench-slurm-"), NODES, CORES);
    try {
      for (String work : List.of("scripts", "make", "snakemake")) {
        bench.compare(work, slurm, quick ? 1 : 3);
      }
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    if (slurm.isEmpty() && SlurmCluster.missing() != null) {
      bench.figures.add(
          BenchResult.absent(NAME, "baseline: Slurm (" + SlurmCluster.missing() + ")"));
    }
    return bench.figures;
  }

  private void compare(String work, Optional<SlurmCluster> slurm, int rounds)
      throws IOException, InterruptedException {
    if (work.equals("snakemake") && !Files.isExecutable(Path.of("/usr/bin/snakemake"))) {
      figures.add(BenchResult.absent(NAME, "Snakemake (it is not installed)"));
      return;
    }
    Map<String, Measurements> times = new LinkedHashMap<>();
    int different = 0;
    for (int round = 0; round < rounds; round++) {
      List<String> ours = timed("", times, ours(work));
      if (slurm.isPresent()) {
        List<String> theirs =
            timed("baseline: Slurm, ", times, slurm.get().typed("bash", script.toString(), work));
        different += differences(work, ours, theirs);
      }
    }
    times.forEach(
        (who, taken) ->
            figures.add(
                new BenchResult(NAME, who + WORKS.get(work), taken.median(), "s", null, rounds)));
    if (slurm.isPresent()) {
      figures.add(
          new BenchResult(NAME, work + ": lines that differ", different, "", "< 1", rounds));
    }
  }

  private ProcessBuilder ours(String work) {
    ProcessBuilder builder = cluster.shell.builder("bash", script.toString(), work);
    String commands = distribution.resolve("share/slurm/bin").toString();
    builder.environment().merge("PATH", commands, (path, first) -> first + ":" + path);
    return builder.redirectInput(Path.of("/dev/null").toFile());
  }

  /** Runs the script in a new directory, records its duration and returns its output lines. */
  private List<String> timed(String who, Map<String, Measurements> times, ProcessBuilder builder)
      throws IOException, InterruptedException {
    Path folder = Files.createTempDirectory(cluster.directory(), "work-");
    Path said = folder.resolveSibling(folder.getFileName() + ".err");
    long begun = System.nanoTime();
    Process process = builder.directory(folder.toFile()).redirectError(said.toFile()).start();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    int status = process.waitFor();
    times.computeIfAbsent(who, _ -> new Measurements()).add((System.nanoTime() - begun) / 1e9);
    if (status != 0 || out.isEmpty()) {
      throw new DemoFailure(who + "slurm.sh exited with " + status + ": " + Files.readString(said));
    }
    return out.lines().toList();
  }

  private static int differences(String work, List<String> ours, List<String> theirs) {
    int different = 0;
    for (int line = 0; line < Math.max(ours.size(), theirs.size()); line++) {
      String our = line < ours.size() ? ours.get(line) : "(nothing)";
      String their = line < theirs.size() ? theirs.get(line) : "(nothing)";
      if (!our.equals(their)) {
        different++;
        System.err.println(
            work + ": under Slurm: " + their + "\n" + work + ": under Mosey: " + our);
      }
    }
    return different;
  }
}
