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
 * Measures the latency of {@code mosq list}, {@code mosq submit} and {@code mosrun true} from
 * process start to exit. The baselines, in interleaved runs, are {@code true}, Slurm's {@code
 * squeue} and {@code srun true}, and task-spooler's {@code tsp -l}. Also measures the submit rate
 * of a shell loop, and the throughput of a remote {@code mosrun cat} against a local pipe.
 */
final class CommandLatencyBench {
  private static final int ROUNDS = 100;
  private static final int QUICK_ROUNDS = 5;
  private static final int WARMUP_ROUNDS = 5;
  private static final long PIPE_BYTES = 1L << 30;
  private static final long QUICK_PIPE_BYTES = 64L << 20;
  private static final int PIPE_ROUNDS = 5;
  private static final int LOOP_ROUNDS = 5;
  private static final double NANOS_PER_MILLI = 1e6;
  private static final String NAME = "typed";

  /** A command and its latency target, which is null for comparison values. */
  private record TimedCommand(ProcessBuilder process, String target) {}

  private CommandLatencyBench() {}

  static void run(BenchCluster cluster, boolean quick, BenchReport report)
      throws IOException, InterruptedException {
    // Slurm starts too slowly for a quick run.
    Optional<SlurmCluster> slurm =
        quick
            ? Optional.empty()
            : SlurmCluster.start(Files.createTempDirectory("mosey-bench-slurm-"), 1, 1);
    try {
      Map<String, TimedCommand> commands = buildCommands(cluster, slurm, report);
      Map<String, Measurements> latencies = new LinkedHashMap<>();
      for (int round = -WARMUP_ROUNDS; round < (quick ? QUICK_ROUNDS : ROUNDS); round++) {
        for (Map.Entry<String, TimedCommand> entry : commands.entrySet()) {
          double millis = timeCommand(entry.getKey(), entry.getValue().process);
          if (round >= 0) {
            latencies.computeIfAbsent(entry.getKey(), _ -> new Measurements()).add(millis);
          }
        }
      }
      latencies.forEach((label, samples) -> {
        String target = commands.get(label).target;
        int count = samples.count();
        report.add(new BenchResult(NAME, label + ", p50", samples.median(), "ms", target, count));
        report.add(new BenchResult(NAME, label + ", p95", samples.quantile(0.95), "ms", count));
      });
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    measureShellLoops(cluster, quick, report);
    measurePipes(cluster, quick, report);
  }

  /** Measures the submit rate of a shell loop while the jobs run, against its plain spawn rate. */
  private static void measureShellLoops(BenchCluster cluster, boolean quick, BenchReport report)
      throws IOException, InterruptedException {
    int count = quick ? QUICK_ROUNDS : ROUNDS * LOOP_ROUNDS;
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int round = 0; round < (quick ? 1 : LOOP_ROUNDS); round++) {
      for (String command : List.of("mosq submit true", "/bin/true")) {
        String script = "i=0; while [ $i -lt " + count + " ]; do " + command + "; i=$((i+1)); done";
        double millis = timeCommand(command, cluster.shell.builder("sh", "-ec", script));
        rates.computeIfAbsent(command, _ -> new Measurements()).add(count * 1e3 / millis);
      }
    }
    rates.forEach((command, samples) -> {
      boolean isMosey = command.startsWith("mosq");
      String label = (isMosey ? "" : "baseline: ") + command + ", in a shell's loop";
      String target = isMosey ? "> 100" : null;
      report.add(new BenchResult(NAME, label, samples.median(), "/s", target, samples.count()));
    });
  }

  private static Map<String, TimedCommand> buildCommands(
      BenchCluster cluster, Optional<SlurmCluster> slurm, BenchReport report) {
    Map<String, TimedCommand> commands = new LinkedHashMap<>();
    commands.put("mosq list", new TimedCommand(cluster.shell.builder("mosq", "list"), "< 50"));
    commands.put(
        "mosq submit true",
        new TimedCommand(cluster.shell.builder("mosq", "submit", "true"), "< 10"));
    commands.put("mosrun true", new TimedCommand(cluster.shell.builder("mosrun", "true"), "< 80"));
    commands.put(
        "mosrun -r beta true",
        new TimedCommand(
            cluster.shell.builder("mosrun", "-r", "beta", "true"), /* target= */ null));
    commands.put(
        "baseline: true", new TimedCommand(new ProcessBuilder("true"), /* target= */ null));
    if (slurm.isPresent()) {
      commands.put(
          "baseline: squeue",
          new TimedCommand(slurm.get().clientCommand("squeue"), /* target= */ null));
      commands.put(
          "baseline: srun true",
          new TimedCommand(slurm.get().clientCommand("srun", "true"), /* target= */ null));
    } else if (SlurmCluster.unavailableReason() != null) {
      report.add(
          BenchResult.absent(NAME, "baseline: Slurm (" + SlurmCluster.unavailableReason() + ")"));
    }
    if (Files.isExecutable(Path.of("/usr/bin/tsp"))) {
      commands.put(
          "baseline: tsp -l",
          new TimedCommand(new ProcessBuilder("/usr/bin/tsp", "-l"), /* target= */ null));
    } else {
      report.add(BenchResult.absent(NAME, "baseline: tsp (it is not installed)"));
    }
    return commands;
  }

  private static double timeCommand(String label, ProcessBuilder builder)
      throws IOException, InterruptedException {
    builder
        .redirectInput(Path.of("/dev/null").toFile())
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.DISCARD);
    long startNanos = System.nanoTime();
    int status = builder.start().waitFor();
    double millis = (System.nanoTime() - startNanos) / NANOS_PER_MILLI;
    if (status != 0) {
      throw new TestbedException(label + " exited with " + status);
    }
    return millis;
  }

  /** Pipes a gigabyte of zeros through a remote program and through a local one. */
  private static void measurePipes(BenchCluster cluster, boolean quick, BenchReport report)
      throws IOException, InterruptedException {
    long bytes = quick ? QUICK_PIPE_BYTES : PIPE_BYTES;
    Map<String, String> variants = new LinkedHashMap<>();
    variants.put("a | mosrun -r beta cat | c", "mosrun -r beta cat");
    // A detachable run does not use the caller's pipes directly, so the data crosses the network.
    variants.put("as between machines: a | mosrun -r beta cat | c", "mosrun --detach -r beta cat");
    variants.put("baseline: a | cat | c", "cat");
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int round = 0; round < (quick ? 1 : PIPE_ROUNDS); round++) {
      for (Map.Entry<String, String> variant : variants.entrySet()) {
        String script = "head -c " + bytes + " /dev/zero | " + variant.getValue() + " | wc -c";
        double rate = measureThroughput(cluster.shell.builder("sh", "-c", script), bytes);
        rates.computeIfAbsent(variant.getKey(), _ -> new Measurements()).add(rate);
      }
    }
    rates.forEach((variant, samples) -> {
      String target = variant.startsWith("baseline") ? null : "> 150";
      report.add(new BenchResult(NAME, variant, samples.median(), "MB/s", target, samples.count()));
    });
  }

  private static double measureThroughput(ProcessBuilder builder, long bytes)
      throws IOException, InterruptedException {
    // A detachable run prints the id for reattaching on standard error.
    Path stderrFile = Files.createTempFile("mosey-bench-", ".err");
    long startNanos = System.nanoTime();
    Process process =
        builder
            .redirectInput(Path.of("/dev/null").toFile())
            .redirectError(stderrFile.toFile())
            .start();
    String byteCount;
    try (InputStream out = process.getInputStream()) {
      byteCount = new String(out.readAllBytes(), StandardCharsets.US_ASCII).strip();
    }
    process.waitFor();
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    String error = Files.readString(stderrFile).strip();
    Files.delete(stderrFile);
    if (!byteCount.equals(Long.toString(bytes))) {
      throw new TestbedException("of " + bytes + " bytes " + byteCount + " came through: " + error);
    }
    return bytes / 1e6 / seconds;
  }
}
