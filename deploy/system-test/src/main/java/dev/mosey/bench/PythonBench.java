package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/** Compares {@code mosey.Executor} with {@code ProcessPoolExecutor}; see {@code executors.py}. */
@NullMarked
final class PythonBench {
  private static final String NAME = "python";
  private static final Path PYTHON = Path.of("/usr/bin/python3");

  private PythonBench() {}

  static void run(BenchCluster cluster, Path distribution, boolean isQuick, BenchReport report)
      throws IOException {
    if (!Files.exists(PYTHON)) {
      report.add(BenchResult.absent(NAME, "needs python3"));
      return;
    }
    String output =
        cluster.shell.run(
            "env",
            "PYTHONPATH=" + distribution.resolve("share/python"),
            PYTHON.toString(),
            "-B",
            SlurmBench.extract("executors.py", cluster).toString(),
            isQuick ? "1" : "5");
    Map<String, Measurements> seconds = new LinkedHashMap<>();
    for (String line : output.lines().toList()) {
      JsonNode sample = Json.MAPPER.readTree(line);
      seconds
          .computeIfAbsent(sample.path("name").asText(), _ -> new Measurements())
          .add(sample.path("seconds").asDouble());
    }
    seconds.forEach((name, samples) ->
        report.add(new BenchResult(NAME, name, samples.median(), "s", samples.count())));
  }
}
