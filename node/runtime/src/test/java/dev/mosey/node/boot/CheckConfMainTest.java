package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CheckConfMainTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @TempDir Path directory;

  private int check(Map<String, String> environment, String... arguments) {
    return CheckConfMain.run(
        arguments,
        environment,
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8));
  }

  private Path writeConfig(String text) throws IOException {
    return Files.writeString(directory.resolve("mosd.conf"), text);
  }

  private List<String> stderrLines() {
    return err.toString(StandardCharsets.UTF_8)
        .lines()
        .map(line -> line.replace(directory + "/", ""))
        .toList();
  }

  @Test
  void reportsAllErrorsWithLineNumbers() throws IOException {
    Path file =
        writeConfig(
            """
            mosd {
              slots = many
              processes.nice = 55
              processes.report-pause = 9s
              books.poison-after = -3
              lod.sample-interval = 1s
              schedule.enquiries = 9999
              stream.stall = 0s
              store.books.open-files-max = 3
            }
            """);
    assertThat(check(Map.of("MOSD_SPEED", "quick"), file.toString())).isEqualTo(1);
    assertThat(out.size()).isZero();
    assertThat(stderrLines())
        .contains(
            "mos_checkconf: mosd.conf:6: no such setting: mosd.lod",
            "mos_checkconf: mosd.conf:2: invalid value 'many' for mosd.slots: expected a whole"
                + " number",
            "mos_checkconf: mosd.conf:3: invalid value '55' for mosd.processes.nice: must be"
                + " between 0 and 19",
            "mos_checkconf: mosd.conf:4: report-pause is longer than report-every",
            "mos_checkconf: mosd.conf:5: invalid value '-3' for mosd.books.poison-after: must be"
                + " between 0 and 100",
            "mos_checkconf: mosd.conf:7: invalid value '9999' for mosd.schedule.enquiries: must be"
                + " between 0 and 256")
        .anyMatch(line ->
            line.startsWith("mos_checkconf: mosd.conf:8: invalid value '0s' for mosd.stream.stall"))
        .anyMatch(line ->
            line.startsWith(
                "mos_checkconf: mosd.conf:9: invalid value '3' for mosd.store.books.open"))
        .anyMatch(line ->
            line.startsWith("mos_checkconf: MOSD_SPEED: invalid value 'quick' for mosd.speed"));
    assertThat(stderrLines()).filteredOn(line -> line.startsWith("mos_checkconf: ")).hasSize(9);
  }

  @Test
  void acceptsValidFile() throws IOException {
    Path file = writeConfig("mosd { slots = 3, processes.nice = 7 }\n");
    assertThat(check(Map.of(), file.toString())).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .isEqualTo("mos_checkconf: " + file + " is valid\n");
    assertThat(check(Map.of("MOSD_CONFIG", file.toString()))).isZero();
    assertThat(err.size()).isZero();
  }

  @Test
  void listsErrorsAsJson() throws IOException {
    String file = writeConfig("mosd { slotz = 3, speed = quick }\n").toString();
    assertThat(check(Map.of(), "--json", file)).isEqualTo(1);
    JsonNode errors = Json.MAPPER.readTree(out.toByteArray()).path("items");
    assertThat(errors.findValuesAsText("code")).containsExactly("refused", "refused");
    assertThat(errors.findValuesAsText("message"))
        .first()
        .isEqualTo(file + ":1: no such setting: mosd.slotz");
    assertThat(errors.at("/0/hint").asText()).isEqualTo("did you mean mosd.slots?");
    out.reset();
    assertThat(check(Map.of("MOSEY_FORMAT", "json"), writeConfig("mosd.slots = 3\n").toString()))
        .isZero();
    assertThat(Json.MAPPER.readTree(out.toByteArray()).path("items")).isEmpty();
    out.reset();
    assertThat(check(Map.of(), "-o", "json", "--fast")).isEqualTo(2);
    assertThat(Json.MAPPER.readTree(out.toByteArray()).at("/error/code").asText())
        .isEqualTo("usage");
    assertThat(err.size()).isZero();
  }

  @Test
  void reportsLocationOfSyntaxError() throws IOException {
    assertThat(check(Map.of(), writeConfig("mosd {\n  slots = 3\n").toString())).isEqualTo(1);
    assertThat(stderrLines()).hasSize(2).first().asString().startsWith("mos_checkconf: mosd.conf:");
    assertThat(stderrLines().getLast())
        .startsWith("hint: fix this error and try again; the rest of the file");
  }

  @Test
  void rejectsMissingFileAndInvalidOptions() {
    assertThat(check(Map.of(), directory.resolve("none").toString())).isEqualTo(1);
    assertThat(stderrLines()).first().asString().contains("cannot read configuration file 'none'");
    assertThat(check(Map.of(), "--fast")).isEqualTo(2);
    assertThat(check(Map.of(), "-o", "xml")).isEqualTo(2);
    assertThat(stderrLines())
        .contains(
            "mos_checkconf: invalid value 'xml' for --output: expected one of table, wide, json,"
                + " quiet");
  }
}
