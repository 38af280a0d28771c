package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.demo.DemoFailure;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Measures the migration downtime of a Java program for several image sizes. */
final class MigrationBench {
  private record Size(String name, int bytes, int aimMillis, int moves, int quickMoves) {}

  private static final List<Size> SIZES =
      List.of(
          new Size("1 KiB", 1 << 10, 20, 300, 3),
          new Size("1 MiB", 1 << 20, 50, 300, 2),
          new Size("64 MiB", 64 << 20, 500, 300, 1));

  /** Unmeasured initial migrations, after which both nodes have loaded the program. */
  private static final int WARMING = 4;

  private static final int QUICK_WARMING = 1;

  private MigrationBench() {}

  /**
   * Measures the downtime for each image size.
   *
   * @param most the maximum number of migrations per size; the targets assume 300
   */
  static List<BenchResult> run(BenchCluster cluster, Path distribution, boolean quick, int most) {
    List<BenchResult> figures = new ArrayList<>();
    for (Size size : SIZES) {
      figures.addAll(pauses(cluster, distribution, size, quick, most));
    }
    return figures;
  }

  private static List<BenchResult> pauses(
      BenchCluster cluster, Path distribution, Size size, boolean quick, int most) {
    int counted = Math.min(most, quick ? size.quickMoves : size.moves);
    int warming = quick ? QUICK_WARMING : WARMING;
    int all = counted + warming;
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
                distribution.resolve("lib/demo/mosey-demo.jar").toString(),
                "--class",
                DowntimeProgram.class.getName(),
                "--",
                Integer.toString(size.bytes),
                // One extra, so that the program does not exit during the last migrate command.
                Integer.toString(all + 1))
            .strip();
    cluster.await(
        size.name + " to run", () -> show(cluster, id).path("state").asText().equals("running"));
    for (int move = 0; move < all; move++) {
      int wanted = move + 1;
      String to = show(cluster, id).path("host").asText().equals("alpha") ? "beta" : "alpha";
      cluster.shell.run("migrate", id, to);
      cluster.await("move " + wanted, () -> lines(cluster, id).size() >= wanted);
    }
    Measurements samples = new Measurements();
    for (String nanos : lines(cluster, id).subList(warming, all)) {
      samples.add(Long.parseLong(nanos) / 1e6);
    }
    cluster.shell.run("mosq", "cancel", id);
    if (samples.count() != counted) {
      throw new DemoFailure(id + " reported " + samples.count() + " moves of " + counted);
    }
    String aim = "< " + size.aimMillis;
    String name = "pause, image of " + size.name;
    return List.of(
        new BenchResult("moves", name + ", p50", samples.median(), "ms", aim, counted),
        new BenchResult("moves", name + ", p95", samples.quantile(0.95), "ms", null, counted));
  }

  private static JsonNode show(BenchCluster cluster, String id) {
    return cluster.get("alpha", "jobs/" + id);
  }

  private static List<String> lines(BenchCluster cluster, String id) {
    return cluster.shell.run("mosq", "logs", id).lines().toList();
  }
}
