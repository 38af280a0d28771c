package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Runs cases for options, job steps, filters, signals and output formats on equal clusters of Slurm
 * and Mosey. Slurm supplies the expected output. See {@code slurm-cases.sh}.
 */
final class SlurmConformance {
  private static final List<String> TOPICS = List.of("options", "steps", "listings");
  private static final Pattern CASE = Pattern.compile("(?m)^(case_\\w+)\\(\\)");
  private static final int CORES = 4;
  private static final int CASE_TIMEOUT_MINUTES = 6;

  private final BenchCluster mosey;
  private final SlurmCluster slurm;
  private final Path distribution;

  private SlurmConformance(BenchCluster mosey, SlurmCluster slurm, Path distribution) {
    this.mosey = mosey;
    this.slurm = slurm;
    this.distribution = distribution;
  }

  /**
   * Reports the number of differing cases per topic, and prints the differences. Requires Slurm.
   */
  static void run(Path distribution, BenchReport report) throws IOException, InterruptedException {
    run(distribution, report, 1, TOPICS);
    run(distribution, report, 3, List.of("nodes"));
  }

  private static void run(Path distribution, BenchReport report, int nodes, List<String> topics)
      throws IOException, InterruptedException {
    try (BenchCluster mosey = BenchCluster.withCores(distribution, nodes, CORES)) {
      SlurmCluster slurm =
          SlurmCluster.start(
                  Files.createTempDirectory("mosey-bench-slurm-"), mosey.nodeNames(), CORES)
              .orElseThrow();
      try {
        for (String topic : topics) {
          report.step("comparing " + topic + ", topic", topics.indexOf(topic) + 1, topics.size());
          report.add(new SlurmConformance(mosey, slurm, distribution).compare(topic));
        }
      } finally {
        slurm.close();
      }
    }
  }

  private BenchResult compare(String topic) throws IOException, InterruptedException {
    Path runner = SlurmBench.extract("slurm-cases.sh", mosey);
    Path file = SlurmBench.extract("slurm-" + topic + ".sh", mosey);
    List<String> cases =
        CASE.matcher(Files.readString(file)).results().map(match -> match.group(1)).toList();
    int differingCount = 0;
    for (String name : cases) {
      String[] command = {"bash", runner.toString(), file.toString(), name};
      CaseRun underMosey = start(SlurmBench.moseyCommand(mosey, distribution, command));
      CaseRun underSlurm = start(slurm.clientCommand(command));
      List<String> actual = underMosey.awaitOutput();
      List<String> expected = underSlurm.awaitOutput();
      if (expected.isEmpty() || underSlurm.process().exitValue() != 0) {
        throw new TestbedException(
            name
                + " has no result under Slurm: "
                + expected
                + " "
                + Files.readString(underSlurm.stderr()));
      }
      if (SlurmBench.countDifferences(name, actual, expected) > 0
          || underMosey.process().exitValue() != 0) {
        differingCount++;
        System.err.print(name + ": stderr under Mosey:\n" + Files.readString(underMosey.stderr()));
      }
    }
    return new BenchResult(
        SlurmBench.NAME, topic + ": cases that differ", differingCount, "", "< 1", cases.size());
  }

  private CaseRun start(ProcessBuilder builder) throws IOException {
    Path folder = Files.createTempDirectory(mosey.directory(), "case-");
    Path stdout = folder.resolve("stdout");
    Path stderr = folder.resolve("stderr");
    builder
        .environment()
        .putAll(Map.of("NODE", mosey.nodeNames().getFirst(), "PARTITION", "mosey"));
    builder.directory(Files.createDirectory(folder.resolve("work")).toFile());
    return new CaseRun(
        builder.redirectOutput(stdout.toFile()).redirectError(stderr.toFile()).start(),
        stdout,
        stderr);
  }

  private record CaseRun(Process process, Path stdout, Path stderr) {
    List<String> awaitOutput() throws IOException, InterruptedException {
      if (!process.waitFor(CASE_TIMEOUT_MINUTES, TimeUnit.MINUTES)) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly().waitFor();
      }
      return Files.readAllLines(stdout);
    }
  }
}
