package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.Said;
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

/**
 * Checks that the benchmarks run. The measured values are meaningless on a test machine and are
 * ignored.
 */
class BenchIT {
  @Test
  @Tag("long")
  @Timeout(value = 6, unit = TimeUnit.MINUTES)
  void theQuickRunMeasuresEverythingAndKeepsIt() throws IOException {
    try (Installation mosey = new Installation()) {
      Instant begun = Instant.now();
      Path bench = mosey.root().resolve("deploy/bench");
      Said said = mosey.run(Duration.ofMinutes(5), bench.toString(), "--quick").ok();
      assertThat(said.err()).isEmpty();
      Path file = mosey.root().resolve("deploy/target/bench/bench.json");
      JsonNode result = Json.MAPPER.readTree(Files.readAllBytes(file));
      assertThat(Instant.parse(result.path("at").asText())).isAfterOrEqualTo(begun);
      assertThat(result.path("quick").asBoolean()).isTrue();
      TreeMap<String, TreeSet<String>> aims = new TreeMap<>();
      for (JsonNode figure : result.path("figures")) {
        assertThat(figure.path("value").asDouble()).as("%s", figure).isNotNegative();
        assertThat(said.out()).contains(figure.path("name").asText());
        TreeSet<String> ofBench =
            aims.computeIfAbsent(figure.path("bench").asText(), name -> new TreeSet<>());
        if (figure.hasNonNull("aim")) {
          ofBench.add(figure.path("aim").asText());
        }
      }
      assertThat(aims)
          .containsOnlyKeys(
              ("spawn home size backlog crowd idle start typed pipe files throughput moves live"
                      + " list slurm balance")
                  .split(" "))
          .containsEntry("home", new TreeSet<>(java.util.List.of("< 1", "> 10000")))
          .containsEntry("idle", new TreeSet<>(java.util.List.of("< 1", "< 150", "< 5000")))
          .containsEntry("start", new TreeSet<>(java.util.List.of("< 10")))
          .containsEntry("throughput", new TreeSet<>(java.util.List.of("< 4", "> 500")))
          .containsEntry("moves", new TreeSet<>(java.util.List.of("< 20", "< 50", "< 500")));
    }
  }

  @Test
  @Tag("long")
  void whoInterruptsItLeavesNoNodesBehind() throws Exception {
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
          mosey.await("a node", () -> alphaBelow(mosey.folder()), Optional::isPresent).get();
      process.destroy();
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
      // The daemon has already exited, but the machine's init process still has to reap it.
      mosey.await("the daemon to be reaped", alpha::isAlive, alive -> !alive);
      assertThat(alphaBelow(mosey.folder())).isEmpty();
    }
  }

  /** Returns the daemon of the benchmark's first node, or empty if that node is not running. */
  private static Optional<ProcessHandle> alphaBelow(Path temporary) {
    try (DirectoryStream<Path> all = Files.newDirectoryStream(temporary, "mosey-bench-*")) {
      for (Path bench : all) {
        Path note = bench.resolve("mosey_key_dir/run/alpha.json");
        if (Files.exists(note)) {
          return ProcessHandle.of(Json.MAPPER.readTree(note.toFile()).path("pid").asLong());
        }
      }
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aNameThatIsNoneGetsOneLineAndAHint() {
    try (Installation mosey = new Installation()) {
      Said said = mosey.run(mosey.root().resolve("deploy/bench").toString(), "movse");
      assertThat(said.status()).isEqualTo(2);
      assertThat(said.err()).contains("no benchmark is named movse").contains("moves");
    }
  }
}
