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
 * Measures the latency of {@code mosq list}, {@code mosq submit} and {@code mosrun true} from
 * process start to exit. The baselines, in interleaved runs, are {@code true}, Slurm's {@code
 * squeue} and {@code srun true}, and task-spooler's {@code tsp -l}. Also measures the submit rate
 * of a shell loop, and the throughput of a remote {@code mosrun cat} against a local pipe.
 */
final class CommandLatencyBench {
  private static final int TURNS = 100;
  private static final int QUICK_TURNS = 5;
  private static final int WARMING = 5;
  private static final long PIPE_BYTES = 1L << 30;
  private static final long QUICK_PIPE_BYTES = 64L << 20;
  private static final int PIPES = 5;
  private static final int LOOPS = 5;
  private static final double MILLIS = 1e6;
  private static final String NAME = "typed";

  /** A command and its latency target, which is null for comparison values. */
  private record Typed(ProcessBuilder process, String aim) {}

  private CommandLatencyBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick)
      throws IOException, InterruptedException {
    List<BenchResult> figures = new ArrayList<>();
    // Slurm starts too slowly for a quick run.
    Optional<SlurmCluster> slurm =
        quick
            ? Optional.empty()
            : SlurmCluster.start(Files.createTempDirectory("mosey-bench-slurm-"), 1, 1);
    try {
      Map<String, Typed> all = all(cluster, slurm, figures);
      Map<String, Measurements> taken = new LinkedHashMap<>();
      for (int turn = -WARMING; turn < (quick ? QUICK_TURNS : TURNS); turn++) {
        for (Map.Entry<String, Typed> each : all.entrySet()) {
          double millis = once(each.getKey(), each.getValue().process);
          if (turn >= 0) {
            taken.computeIfAbsent(each.getKey(), _ -> new Measurements()).add(millis);
          }
        }
      }
      taken.forEach(
          (what, samples) -> {
            String aim = all.get(what).aim;
            int count = samples.count();
            figures.add(new BenchResult(NAME, what + ", p50", samples.median(), "ms", aim, count));
            figures.add(
                new BenchResult(NAME, what + ", p95", samples.quantile(0.95), "ms", null, count));
          });
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    figures.addAll(loops(cluster, quick));
    figures.addAll(pipes(cluster, quick));
    return figures;
  }

  /** Measures the submit rate of a shell loop while the jobs run, against its plain spawn rate. */
  private static List<BenchResult> loops(BenchCluster cluster, boolean quick)
      throws IOException, InterruptedException {
    int count = quick ? QUICK_TURNS : TURNS * LOOPS;
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int turn = 0; turn < (quick ? 1 : LOOPS); turn++) {
      for (String command : List.of("mosq submit true", "/bin/true")) {
        String line = "i=0; while [ $i -lt " + count + " ]; do " + command + "; i=$((i+1)); done";
        double millis = once(command, cluster.shell.builder("sh", "-ec", line));
        rates.computeIfAbsent(command, _ -> new Measurements()).add(count * 1e3 / millis);
      }
    }
    List<BenchResult> figures = new ArrayList<>();
    rates.forEach(
        (command, samples) -> {
          boolean ours = command.startsWith("mosq");
          String what = (ours ? "" : "baseline: ") + command + ", in a shell's loop";
          String aim = ours ? "> 100" : null;
          figures.add(new BenchResult(NAME, what, samples.median(), "/s", aim, samples.count()));
        });
    return figures;
  }

  private static Map<String, Typed> all(
      BenchCluster cluster, Optional<SlurmCluster> slurm, List<BenchResult> figures) {
    Map<String, Typed> all = new LinkedHashMap<>();
    all.put("mosq list", new Typed(cluster.shell.builder("mosq", "list"), "< 50"));
    all.put("mosq submit true", new Typed(cluster.shell.builder("mosq", "submit", "true"), "< 10"));
    all.put("mosrun true", new Typed(cluster.shell.builder("mosrun", "true"), "< 80"));
    all.put(
        "mosrun -r beta true",
        new Typed(cluster.shell.builder("mosrun", "-r", "beta", "true"), null));
    all.put("baseline: true", new Typed(new ProcessBuilder("true"), null));
    if (slurm.isPresent()) {
      all.put("baseline: squeue", new Typed(slurm.get().typed("squeue"), null));
      all.put("baseline: srun true", new Typed(slurm.get().typed("srun", "true"), null));
    } else if (SlurmCluster.missing() != null) {
      figures.add(BenchResult.absent(NAME, "baseline: Slurm (" + SlurmCluster.missing() + ")"));
    }
    if (Files.isExecutable(Path.of("/usr/bin/tsp"))) {
      all.put("baseline: tsp -l", new Typed(new ProcessBuilder("/usr/bin/tsp", "-l"), null));
    } else {
      figures.add(BenchResult.absent(NAME, "baseline: tsp (it is not installed)"));
    }
    return all;
  }

  private static double once(String what, ProcessBuilder builder)
      throws IOException, InterruptedException {
    builder
        .redirectInput(Path.of("/dev/null").toFile())
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.DISCARD);
    long begun = System.nanoTime();
    int status = builder.start().waitFor();
    double millis = (System.nanoTime() - begun) / MILLIS;
    if (status != 0) {
      throw new DemoFailure(what + " exited with " + status);
    }
    return millis;
  }

  /** Pipes a gigabyte of zeros through a remote program and through a local one. */
  private static List<BenchResult> pipes(BenchCluster cluster, boolean quick)
      throws IOException, InterruptedException {
    long bytes = quick ? QUICK_PIPE_BYTES : PIPE_BYTES;
    Map<String, String> ways = new LinkedHashMap<>();
    ways.put("a | mosrun -r beta cat | c", "mosrun -r beta cat");
    // A detachable run does not use the caller's pipes directly, so the data crosses the network.
    ways.put("as between machines: a | mosrun -r beta cat | c", "mosrun --detach -r beta cat");
    ways.put("baseline: a | cat | c", "cat");
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int turn = 0; turn < (quick ? 1 : PIPES); turn++) {
      for (Map.Entry<String, String> way : ways.entrySet()) {
        String line = "head -c " + bytes + " /dev/zero | " + way.getValue() + " | wc -c";
        double rate = rate(cluster.shell.builder("sh", "-c", line), bytes);
        rates.computeIfAbsent(way.getKey(), _ -> new Measurements()).add(rate);
      }
    }
    List<BenchResult> figures = new ArrayList<>();
    rates.forEach(
        (way, samples) -> {
          String aim = way.startsWith("baseline") ? null : "> 150";
          figures.add(new BenchResult(NAME, way, samples.median(), "MB/s", aim, samples.count()));
        });
    return figures;
  }

  private static double rate(ProcessBuilder builder, long bytes)
      throws IOException, InterruptedException {
    // A detachable run prints the id for reattaching on standard error.
    Path said = Files.createTempFile("mosey-bench-", ".err");
    long begun = System.nanoTime();
    Process process =
        builder.redirectInput(Path.of("/dev/null").toFile()).redirectError(said.toFile()).start();
    String counted;
    try (InputStream out = process.getInputStream()) {
      counted = new String(out.readAllBytes(), StandardCharsets.US_ASCII).strip();
    }
    process.waitFor();
    double seconds = (System.nanoTime() - begun) / 1e9;
    String error = Files.readString(said).strip();
    Files.delete(said);
    if (!counted.equals(Long.toString(bytes))) {
      throw new DemoFailure("of " + bytes + " bytes " + counted + " came through: " + error);
    }
    return bytes / 1e6 / seconds;
  }
}
