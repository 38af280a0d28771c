package dev.mosey.sim;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("extended")
class MosimTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  private int run(String... arguments) {
    return run(null, arguments);
  }

  private int run(String defaultFormat, String[] arguments) {
    return Mosim.run(
        List.of(arguments),
        defaultFormat,
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8));
  }

  @ParameterizedTest
  @CsvSource({
    "protocol --seeds 1 -o json,",
    "protocol --seeds 1 -ojson, table",
    "protocol --output=json --seeds 1,",
    "--json protocol --seeds 1, wide",
    "protocol --seeds 1, json",
  })
  void printsJsonWhenSelectedByOptionOrDefault(String line, String defaultFormat)
      throws IOException {
    assertThat(run(defaultFormat, line.split(" "))).isZero();
    assertThat(new ObjectMapper().readTree(out.toByteArray()).get("broken").asInt()).isZero();
  }

  @Test
  void outputOptionOverridesDefaultFormat() {
    assertThat(run("json", "protocol --seeds 1 -o table".split(" "))).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).endsWith("no invariant was violated\n");
  }

  @Test
  void printsJsonErrorToStdout() {
    assertThat(run("run", "--json", "--fast")).isEqualTo(2);
    assertThat(out.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            "{\"error\":{\"code\":\"usage\",\"hint\":\"run 'mosim run --help' to list the"
                + " options\",\"message\":\"unknown option --fast\"}}\n");
    assertThat(err.size()).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "fly, unknown subcommand 'fly'",
    "run --fast, unknown option --fast",
    "run --seed, requires a value",
    "run -o, requires a value",
    "run -o xml, invalid value 'xml'",
    "run --seed x, expected an integer",
    "run --nodes 1, expected an integer from 2",
    "run nothing, invalid value 'nothing'",
    "run poisson bursty, unexpected argument 'bursty'",
    "run --policy best, invalid value 'best'",
    "run --tunes differential, expected NAME=VALUE",
    "run --tunes differential=-1, expected a number",
    "run --trace /nonexistent/trace, /nonexistent/trace",
    "run --policy easy, requires a job log",
    "run --load 2, requires a job log",
    "paper rock, invalid value 'rock'",
    "compare --check fast, invalid value 'fast'",
    "compare bag --check threshold --seeds 1, at least two seeds",
    "'compare bag --check static --policies static,random', requires all baseline policies",
    "curve --tune speed, speed: ",
    "curve --values 0;x, expected a number",
    "curve scale, invalid value 'scale'",
    "protocol fast, unexpected argument 'fast'",
    "protocol --nodes 1, expected an integer from 2",
  })
  void usageErrorPrintsMessageAndHint(String line, String message) {
    assertThat(run(line.split(" "))).isEqualTo(2);
    assertThat(out.size()).isZero();
    assertThat(err.toString(StandardCharsets.UTF_8).lines())
        .hasSize(2)
        .satisfies(lines -> {
          assertThat(lines.getFirst()).startsWith("mosim: ").contains(message);
          assertThat(lines.getLast()).startsWith("hint: ");
        });
  }

  @Test
  void helpNamesAllWorkloadsAndPolicies() {
    assertThat(run("--help")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .contains("opportunity-cost", "round-robin", "heavy-memory", "paper gossip")
        .contains("Examples:\n  mosim run unequal");
  }

  @Test
  void protocolSimulationReportsCounts() throws IOException {
    assertThat(run("protocol", "--nodes", "6", "--seeds", "20", "-o", "json")).isZero();
    JsonNode json = new ObjectMapper().readTree(out.toByteArray());
    assertThat(json.get("broken").asInt()).isZero();
    assertThat(json.get("ended").asInt()).isGreaterThan(20);
    assertThat(json.get("restarts").asInt()).isPositive();
  }

  @Test
  void printsStatisticsAndSeedAsJson() throws IOException {
    assertThat(run("run", "bursty", "--tasks", "60", "--seed", "5", "-o", "json")).isZero();
    JsonNode json = new ObjectMapper().readTree(out.toByteArray());
    assertThat(json.get("items")).hasSize(6);
    assertThat(json.at("/items/0/seed").asLong()).isEqualTo(5);
    assertThat(json.at("/items/0/mean_slowdown").asDouble()).isGreaterThanOrEqualTo(1);
  }

  @Test
  void failsWhenPolicyIsWorseThanBestBaseline() {
    String commandLine =
        "compare heavy-memory --nodes 8 --tasks 60 --seeds 10 --check opportunity-cost"
            + " --policies opportunity-cost,static,random,round-robin";
    assertThat(run(commandLine.split(" "))).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).doesNotContain("%!").contains("%*");
    assertThat(err.size()).isZero();
    String harmfulTunes = " --tunes memory-low=80,memory-high=95,cost.setup=100,residency=0";
    assertThat(run((commandLine + harmfulTunes).split(" "))).isEqualTo(1);
    assertThat(out.toString(StandardCharsets.UTF_8)).contains("%!");
    assertThat(err.toString(StandardCharsets.UTF_8))
        .startsWith("mosim: opportunity-cost is significantly worse than static on heavy-memory");
  }

  @Test
  void singleSeedIsNeverSignificant() {
    assertThat(run("compare unequal --tasks 60 --seeds 1".split(" "))).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8).lines().skip(2))
        .noneMatch(line -> line.contains("%*") || line.contains("%!"));
  }

  @Test
  void plotsTuneAgainstMakespanAndMigrations(@TempDir Path directory) throws IOException {
    Path svg = directory.resolve("curve.svg");
    String line = "curve tides bursty --values 0,8 --tasks 200 --seeds 3 -o json --svg " + svg;
    assertThat(run(line.split(" "))).isZero();
    JsonNode points = new ObjectMapper().readTree(out.toByteArray()).get("items");
    assertThat(points).hasSize(4);
    for (int pointIndex = 0; pointIndex < 4; pointIndex += 2) {
      assertThat(points.get(pointIndex).get("moves_per_task").get("mean").asDouble())
          .as("a larger differential causes fewer migrations")
          .isGreaterThan(points.get(pointIndex + 1).get("moves_per_task").get("mean").asDouble());
    }
    assertThat(Files.readString(svg))
        .startsWith("<svg")
        .endsWith("</svg>\n")
        .contains("tides", "makespan", "migrations per task");
  }

  @Test
  void replaysTraceAndReportsInvalidLine(@TempDir Path directory) throws IOException {
    Path trace = directory.resolve("day.jsonl");
    Files.writeString(
        trace,
        """
        {"machine": "alpha", "cores": 2}
        {"machine": "beta", "cores": 2, "speed": 2}
        {"arrival": 100, "cpu": 10, "memory": 100, "home": "alpha"}
        {"arrival": 101.5, "cpu": 20, "home": "beta"}
        """);
    assertThat(run("run", "--trace", trace.toString(), "--policy", "static")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).contains("2 nodes, 2 tasks").contains("11.50");
    Files.writeString(trace, "{\"arrival\": 1, \"cpu\": 1}\n{\"arrival\": 1}\n");
    assertThat(run("run", "--trace", trace.toString())).isEqualTo(2);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("line 2: cpu is missing");
  }

  @Test
  void warnsAboutIgnoredInputAndKeepsP95AboveMedian(@TempDir Path directory) throws IOException {
    Path trace =
        Files.writeString(
            directory.resolve("day.jsonl"),
            """
            {"machine": "alpha", "slots": 1}
            {"arrival": 0, "cpu": 10, "memroy": 1}
            {"arrival": 0, "cpu": 10, "home": "zz"}
            """);
    assertThat(run(("run --json --nodes 5 --tasks 1 --trace " + trace).split(" "))).isZero();
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("memroy", "zz", "--nodes", "--tasks");
    assertThat(
            new ObjectMapper().readTree(out.toByteArray()).at("/items/0/p95_slowdown").asDouble())
        .isGreaterThanOrEqualTo(2);
  }

  @Test
  void refusesToOverwriteTraceWithChart(@TempDir Path directory) throws IOException {
    assertThat(replayJobLog(directory, "--skip-bad-lines --plot " + directory + "/./sacct.txt"))
        .isEqualTo(2);
    assertThat(Files.readString(directory.resolve("sacct.txt"))).startsWith("JobID");
  }

  private int replayJobLog(Path directory, String options) throws IOException {
    Path log =
        Files.writeString(
            directory.resolve("sacct.txt"),
            """
            JobID|Submit|Elapsed|NCPUS
            1|2026-01-01T00:00:00|01:40|8
            2|2026-01-01T00:01:40|00:10|1
            truncated
            """);
    return run(("run --trace " + log + " " + options).split(" "));
  }

  @ParameterizedTest
  @CsvSource({
    "--machines 2x4, 1, 0, 0",
    "--machines 2x4 --load 2, 1, 0, 25",
    "--machines 2x4 --load 2 --wide skip, 0, 1, 0",
    "--machines 1x8@0.5, 0, 0, 50"
  })
  void replaysJobLog(String options, int split, int oversized, double wait, @TempDir Path directory)
      throws IOException {
    Path plot = directory.resolve("plot.svg");
    assertThat(replayJobLog(directory, options + " --json --skip-bad-lines --plot " + plot))
        .isZero();
    assertThat(new ObjectMapper().readTree(out.toByteArray()).get("items"))
        .hasSize(4)
        .allSatisfy(result -> {
          assertThat(result.get("split_jobs").asInt()).isEqualTo(split);
          assertThat(result.get("oversized_jobs").asInt()).isEqualTo(oversized);
          assertThat(result.get("mean_wait_seconds").asDouble()).isEqualTo(wait);
        });
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("line 4");
    assertThat(Files.readString(plot)).contains(">easy<", "p95 wait");
  }

  @ParameterizedTest
  @CsvSource({
    "--load 1, line 4",
    "--skip-bad-lines --load 0, for --load",
    "--skip-bad-lines --machines 2x4@0, for --machines",
    "--skip-bad-lines --machines 9999x4, more than 2048",
    "--skip-bad-lines --policy oracle, the oracle cannot"
  })
  void rejectsInvalidReplay(String options, String message, @TempDir Path directory)
      throws IOException {
    assertThat(replayJobLog(directory, options)).isEqualTo(2);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains(message);
  }

  @ParameterizedTest
  @CsvSource({
    "--policy easy --homes 1, ignoring --homes",
    "--policy fcfs --tunes differential=1, ignoring --tunes",
    "--machines 2x4 --homes 3, reducing --homes to 2"
  })
  void warnsAboutIgnoredReplayOptions(String options, String warning, @TempDir Path directory)
      throws IOException {
    assertThat(replayJobLog(directory, "--skip-bad-lines " + options)).isZero();
    assertThat(err.toString(StandardCharsets.UTF_8)).contains(warning);
  }

  @Test
  void reportsSkippedRecordsByReasonInJson(@TempDir Path directory) throws IOException {
    assertThat(replayJobLog(directory, "--skip-bad-lines --policy easy --json")).isZero();
    JsonNode json = new ObjectMapper().readTree(out.toByteArray());
    assertThat(json.at("/items/0/skipped_by_reason/bad_line").asInt()).isEqualTo(1);
  }

  /** The history comes from a real two-node cluster: an array, a failed job and a cancelled job. */
  @Test
  void replaysHistoryOfRealCluster(@TempDir Path directory) throws IOException {
    Path historyFile = directory.resolve("history.csv");
    try (InputStream in = MosimTest.class.getResourceAsStream("history.csv")) {
      Files.copy(Objects.requireNonNull(in), historyFile);
    }
    assertThat(run("run", "--trace", historyFile.toString(), "--policy", "oracle")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .contains("2 nodes, 7 tasks")
        .as("the last long task was submitted 2.517 s after the first and used 1.741 " + "s")
        .contains("4.26")
        .contains("no CPU time was recorded: 1\n");
    out.reset();
    String machines = "{\"machine\": \"gamma\", \"speed\": 2}\n";
    Files.writeString(historyFile, machines + Files.readString(historyFile));
    assertThat(run("run", "--trace", historyFile.toString(), "--policy", "oracle")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).contains("3 nodes, 7 tasks");
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      value = {
        "a.1,alpha,yesterday,1|submitted 'yesterday' is not an ISO 8601 timestamp",
        "a.1,alpha,2026-11-23T03:40:51Z,much|cpu_seconds 'much' is not a number",
        "a.1,alpha,2026-11-23T03:40:51Z|3 fields, but the header has 4",
        "\"a.1,alpha|unterminated quoted field",
      })
  void reportsInvalidHistoryLine(String line, String message, @TempDir Path directory)
      throws IOException {
    Path historyFile = directory.resolve("history.csv");
    String validLine = "a.0,alpha,2026-11-23T03:40:50Z,1.5";
    Files.writeString(
        historyFile, "id,home,submitted,cpu_seconds\n" + validLine + "\n" + line + "\n");
    assertThat(run("run", "--trace", historyFile.toString())).isEqualTo(2);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("line 3: " + message);
  }
}
