package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.parallel.Resources.GLOBAL;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Checks that the benchmarks run. The measured values are meaningless on a test machine and are
 * ignored.
 */
class BenchIT {
  @Test
  @Tag("long")
  @ResourceLock(GLOBAL) // Other tests would slow it beyond its timeouts.
  @Timeout(value = 41, unit = TimeUnit.MINUTES)
  void quickRunMeasuresAndSavesEveryBenchmark() throws IOException {
    try (Installation mosey = new Installation()) {
      Instant startTime = Instant.now();
      Path bench = mosey.root().resolve("deploy/bench");
      CommandResult result = mosey.run(Duration.ofMinutes(40), bench.toString(), "--quick").ok();
      assertThat(result.err().lines())
          .isNotEmpty()
          .allMatch(line -> line.matches("bench: \\w+ \\(\\d+ of 24\\), \\d+ s: .+"));
      Path file = mosey.root().resolve("deploy/target/bench/bench.json");
      JsonNode report = Json.MAPPER.readTree(Files.readAllBytes(file));
      assertThat(Instant.parse(report.path("at").asText())).isAfterOrEqualTo(startTime);
      assertThat(report.path("quick").asBoolean()).isTrue();
      TreeMap<String, TreeSet<String>> targetsByBench = new TreeMap<>();
      for (JsonNode measurement : report.path("figures")) {
        assertThat(measurement.path("value").asDouble()).as("%s", measurement).isNotNegative();
        assertThat(result.out()).contains(measurement.path("name").asText());
        TreeSet<String> targets =
            targetsByBench.computeIfAbsent(
                measurement.path("bench").asText(), name -> new TreeSet<>());
        if (measurement.hasNonNull("aim")) {
          targets.add(measurement.path("aim").asText());
        }
      }
      assertThat(targetsByBench)
          .containsOnlyKeys(
              ("spawn home size backlog crowd idle start typed pipe files throughput moves live"
                   + " recovery mon list history slurm balance system handover spread large python")
                  .split(" "))
          .containsEntry("home", new TreeSet<>(java.util.List.of("< 1", "> 10000")))
          .containsEntry("idle", new TreeSet<>(java.util.List.of("< 1", "< 220", "< 5000")))
          .containsEntry("start", new TreeSet<>(java.util.List.of("< 10")))
          .containsEntry(
              "throughput", new TreeSet<>(java.util.List.of("> 0.25", "> 0.35", "> 0.7")))
          .containsEntry("moves", new TreeSet<>(java.util.List.of("< 20", "< 50", "< 500")));
    }
  }

  @Test
  @Tag("long")
  @ResourceLock(GLOBAL)
  @Timeout(value = 41, unit = TimeUnit.MINUTES)
  void thirtyDaemonsStayTogetherThroughNight() throws IOException {
    try (Installation mosey = new Installation()) {
      mosey
          .run(Duration.ofMinutes(40), mosey.root().resolve("deploy/bench").toString(), "crowd")
          .ok();
      JsonNode report =
          Json.MAPPER.readTree(mosey.root().resolve("deploy/target/bench/bench.json").toFile());
      assertThat(report.path("figures"))
          .filteredOn(
              figure -> figure.path("name").asText().equals("running nodes that were removed"))
          .map(figure -> figure.path("value").asInt())
          .containsExactly(0);
    }
  }

  @Test
  @Tag("long")
  void interruptLeavesNoNodesRunning() throws Exception {
    try (Installation mosey = new Installation()) {
      Path bench = mosey.root().resolve("deploy/bench");
      ProcessBuilder builder =
          new ProcessBuilder(bench.toString(), "idle")
              .redirectOutput(mosey.folder().resolve("out").toFile())
              .redirectError(mosey.folder().resolve("err").toFile());
      // The benchmark keeps its nodes' files in the temporary directory.
      builder.environment().put("TMPDIR", mosey.folder().toString());
      Process process = builder.start();
      ProcessHandle alpha =
          mosey.await("a node", () -> findAlphaDaemon(mosey.folder()), Optional::isPresent).get();
      process.destroy();
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
      // The daemon has already exited, but the machine's init process still has to reap it.
      mosey.await("the daemon to be reaped", alpha::isAlive, alive -> !alive);
      assertThat(findAlphaDaemon(mosey.folder())).isEmpty();
    }
  }

  /** Returns the daemon of the benchmark's first node, or empty if that node is not running. */
  private static Optional<ProcessHandle> findAlphaDaemon(Path tempDirectory) {
    try (DirectoryStream<Path> directories =
        Files.newDirectoryStream(tempDirectory, "mosey-test-*")) {
      for (Path bench : directories) {
        Path runFile = bench.resolve("mosey_key_dir/run/alpha.json");
        if (Files.exists(runFile)) {
          return ProcessHandle.of(Json.MAPPER.readTree(runFile.toFile()).path("pid").asLong());
        }
      }
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void unknownBenchmarkPrintsErrorAndHint() {
    try (Installation mosey = new Installation()) {
      CommandResult result = mosey.run(mosey.root().resolve("deploy/bench").toString(), "movse");
      assertThat(result.status()).isEqualTo(2);
      assertThat(result.err()).contains("no benchmark is named movse").contains("moves");
    }
  }
}
