package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.TestbedException;
import dev.mosey.node.user.ClassLocation;
import java.util.List;

/** Measures the migration downtime of a Java program for several image sizes. */
final class MigrationBench {
  private record Size(
      String name, int bytes, int targetMillis, int migrations, int quickMigrations) {}

  private static final List<Size> SIZES =
      List.of(
          new Size("1 KiB", 1 << 10, 20, 100, 3),
          new Size("1 MiB", 1 << 20, 50, 100, 2),
          new Size("64 MiB", 64 << 20, 500, 30, 1));

  /** Unmeasured initial migrations, after which both nodes have loaded the program. */
  private static final int WARMUP_MIGRATIONS = 4;

  private static final int QUICK_WARMUP_MIGRATIONS = 1;

  private MigrationBench() {}

  /**
   * Measures the downtime for each image size.
   *
   * @param migrationsMax the maximum number of migrations per size
   */
  static void run(BenchCluster cluster, boolean quick, int migrationsMax, BenchReport report) {

    for (Size size : SIZES) {
      report.addAll(measureDowntime(cluster, size, quick, migrationsMax, report));
    }
  }

  private static List<BenchResult> measureDowntime(
      BenchCluster cluster, Size size, boolean quick, int migrationsMax, BenchReport report) {

    int sampleCount = Math.min(migrationsMax, quick ? size.quickMigrations : size.migrations);
    int warmupCount = quick ? QUICK_WARMUP_MIGRATIONS : WARMUP_MIGRATIONS;
    int totalCount = sampleCount + warmupCount;
    String id =
        cluster
            .shell
            .run(
                "mosq",
                "submit",
                "--memory",
                "1G",
                "--on",
                "alpha,beta",
                "--jar",
                ClassLocation.of(DowntimeProgram.class).toString(),
                "--class",
                DowntimeProgram.class.getName(),
                "--",
                Integer.toString(size.bytes),
                // One extra, so that the program does not exit during the last migrate command.
                Integer.toString(totalCount + 1))
            .strip();
    cluster.await(
        size.name + " to run",
        () -> fetchJob(cluster, id).path("state").asText().equals("running"));
    for (int i = 0; i < totalCount; i++) {
      int expectedCount = i + 1;
      report.step(size.name + ", migration", expectedCount, totalCount);
      String targetNode =
          fetchJob(cluster, id).path("host").asText().equals("alpha") ? "beta" : "alpha";
      cluster.shell.run("migrate", id, targetNode);
      cluster.await(
          "move " + expectedCount, () -> outputLines(cluster, id).size() >= expectedCount);
    }
    Measurements samples = new Measurements();
    for (String nanos : outputLines(cluster, id).subList(warmupCount, totalCount)) {
      samples.add(Long.parseLong(nanos) / 1e6);
    }
    cluster.shell.run("mosq", "cancel", id);
    if (samples.count() != sampleCount) {
      throw new TestbedException(id + " reported " + samples.count() + " moves of " + sampleCount);
    }
    String target = "< " + size.targetMillis;
    String name = "pause, image of " + size.name;
    return List.of(
        new BenchResult("moves", name + ", p50", samples.median(), "ms", target, sampleCount),
        new BenchResult("moves", name + ", p95", samples.quantile(0.95), "ms", sampleCount));
  }

  private static JsonNode fetchJob(BenchCluster cluster, String id) {
    return cluster.get("alpha", "jobs/" + id);
  }

  private static List<String> outputLines(BenchCluster cluster, String id) {
    return cluster.shell.run("mosq", "logs", id).lines().toList();
  }
}
