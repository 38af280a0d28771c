package dev.mosey.tools.follow;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LogsCommandTest extends ToolTestBase {
  private static final String ARRAY =
      "{\"id\":\"alpha.18\",\"state\":\"done\",\"array\":\"1-2\",\"tasks\":{\"done\":2}}";

  @Test
  void followsBothStreamsUntilExit() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.3\"}");
    String prefix = "GET /jobs/alpha.3/output?stream=";
    node.on(prefix + "stdout&offset=0&wait=1", 200, outputHeaders(0, "running"), "one\n");
    node.on(prefix + "stderr&offset=0", 200, outputHeaders(0, "running"), "oops\n");
    node.on(prefix + "stdout&offset=4&wait=1", 200, outputHeaders(4, "done"), "two\n");
    node.on(prefix + "stdout&offset=8&wait=1", 200, outputHeaders(8, "done"), "");
    node.on(prefix + "stderr&offset=5", 200, outputHeaders(5, "done"), "");
    node.on(
        "GET /jobs/alpha.3/wait?timeout=30",
        "{\"id\":\"alpha.3\",\"state\":\"done\",\"exit\":{\"code\":0}}");
    assertThat(cli.run("mosq submit --follow false"))
        .isEqualTo(new CliResult(0, "one\ntwo\n", "mosq: alpha.3\noops\n"));
  }

  @Test
  void followReportsRollbackWithoutLosingOutput() {
    String prefix = "GET /jobs/alpha.3.1/output?stream=stdout&offset=";
    node.on(prefix + "0", 200, outputHeaders(0, "running", 1), "one\ntwo\n");
    node.on(prefix + "8&seen=1", 200, outputHeaders(8, "running", 1), "");
    String stderrPrefix = prefix.replace("stdout", "stderr");
    node.on(stderrPrefix + "0", 200, outputHeaders(0, "running", 1), "");
    node.on(stderrPrefix + "0&seen=1", 200, outputHeaders(0, "done", 1), "");
    node.on(prefix + "8&wait=1&seen=1", 200, outputHeaders(4, "running", 2), "zwei\n");
    node.on(prefix + "9&wait=1&seen=2", 200, outputHeaders(9, "done", 2), "drei\n");
    node.on(prefix + "14&wait=1&seen=2", 200, outputHeaders(14, "done", 2), "");
    String note = "mosq: alpha.3.1 was rolled back: its output repeats from byte 4\n";
    assertThat(cli.run("mosq logs -f alpha.3.1"))
        .isEqualTo(new CliResult(0, "one\ntwo\nzwei\ndrei\n", note));
    node.on(prefix + "8&wait=1&seen=1", 200, outputHeaders(4, "running", 2), "zwei\n");
    for (String query : List.of("8&wait=20&seen=1", "9&wait=20&seen=2", "14&wait=20&seen=2")) {
      long offset = query.startsWith("8") ? 4 : query.startsWith("9") ? 9 : 14;
      String text = offset == 4 ? "zwei\n" : offset == 9 ? "drei\n" : "";
      node.on(
          prefix + query, 200, outputHeaders(offset, offset == 4 ? "running" : "done", 2), text);
    }
    node.on(stderrPrefix + "0&wait=20&seen=1", 200, outputHeaders(0, "done", 1), "");
    assertThat(cli.run("mosq logs -f alpha.3.1 --json").out())
        .as("JSON contains only the final output after the rollback")
        .contains("\"one\\nzwei\\ndrei\\n\"");
  }

  private static Map<String, String> outputHeaders(long offset, String state, int incarnation) {
    Map<String, String> headers = new HashMap<>(outputHeaders(offset, state));
    headers.put("Mosey-Incarnation", Integer.toString(incarnation));
    return headers;
  }

  private static Map<String, String> outputHeaders(long offset, String state) {
    return Map.of(
        "Mosey-Offset", Long.toString(offset), "Mosey-State", state, "Mosey-Truncated", "false");
  }

  /**
   * The job's stdout and stderr stay separate, so a script that reads stdout sees no error output.
   */
  @Test
  void printsBothStreamsOfEachArrayTask() {
    node.on("GET /jobs/alpha.18", ARRAY);
    for (int i = 1; i <= 2; i++) {
      String prefix = "GET /jobs/alpha.18." + i + "/output?stream=";
      node.on(prefix + "stdout&offset=0", 200, outputHeaders(0, "done"), "from " + i + "\n");
      node.on(prefix + "stdout&offset=7", 200, outputHeaders(7, "done"), "");
      node.on(prefix + "stderr&offset=0", 200, outputHeaders(0, "done"), "oops " + i + "\n");
      node.on(prefix + "stderr&offset=7", 200, outputHeaders(7, "done"), "");
    }
    assertThat(cli.run("mosq logs alpha.18"))
        .isEqualTo(new CliResult(0, "from 1\nfrom 2\n", "oops 1\noops 2\n"));
    assertThat(cli.run("mosq logs alpha.18.1 --stderr"))
        .isEqualTo(new CliResult(0, "oops 1\n", ""));
    assertThat(cli.run("mosq logs alpha.18.1 --json").out())
        .isEqualTo(
            "{\"id\":\"alpha.18.1\",\"stream\":\"stdout\",\"text\":\"from 1\\n\","
                + "\"stderr\":\"oops 1\\n\"}\n");
  }

  @Test
  void explainsMissingOutput() {
    for (String stream : List.of("stdout", "stderr")) {
      node.on(
          "GET /jobs/alpha.3.1/output?stream=" + stream + "&offset=0",
          200,
          outputHeaders(0, "-"),
          "");
    }
    String job = "{\"id\":\"alpha.3.1\",\"state\":\"%s\"%s}";
    String notFoundFields = ",\"exit\":{\"code\":127,\"why\":\"sim: not found on any host\"}";
    String attachedFields = ",\"cant_move\":\"attached\",\"started\":\"2026-01-01T00:00:00Z\"";
    node.on("GET /jobs/alpha.3.1", job.formatted("failed", notFoundFields));
    node.on("GET /jobs/alpha.3.1", job.formatted("done", attachedFields));
    node.on("GET /jobs/alpha.3.1", job.formatted("done", ""));
    assertThat(cli.run("mosq logs alpha.3.1"))
        .isEqualTo(
            new CliResult(
                0, "", "mosq: alpha.3.1 failed: exit 127 (sim: not found on any host)\n"));
    assertThat(cli.run("mosq logs alpha.3.1").err()).contains("went to mosrun", "--keep");
    assertThat(cli.run("mosq logs alpha.3.1")).isEqualTo(new CliResult(0, "", ""));
  }

  @Test
  void rejectsOutputTooLargeForJsonWithHint() {
    String largeOutput = "x".repeat(9 << 20);
    node.on(
        "GET /jobs/alpha.18.1/output?stream=stdout&offset=0",
        200,
        outputHeaders(0, "done"),
        largeOutput);
    CliResult result = cli.run("mosq logs alpha.18.1 -o json");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.out()).contains("too large for JSON: more than 8 MiB", "--to DIR");
    assertThat(result.out()).hasSizeLessThan(500);
  }

  @Test
  void tailReadsBackwardsFromEnd() {
    String prefix = "GET /jobs/alpha.18.1/output?stream=stdout&offset=";
    String text = "x".repeat(40_000) + "\none\ntwo\n";
    Map<String, String> sizeHeaders = Map.of("Mosey-Size", Integer.toString(text.length()));
    node.on(prefix + "0&limit=1", 200, sizeHeaders, "x");
    int tailOffset = text.length() - 32 * 1024;
    node.on(prefix + tailOffset + "&limit=32768", 200, sizeHeaders, text.substring(tailOffset));
    node.on(prefix + "0&limit=" + tailOffset, 200, sizeHeaders, text.substring(0, tailOffset));
    String stderrPrefix = prefix.replace("stdout", "stderr");
    node.on(stderrPrefix + "0&limit=1", 200, Map.of("Mosey-Size", "0"), "");
    node.on(stderrPrefix + "0", 200, outputHeaders(0, "done"), "");
    for (int offset : List.of(0, 40_001, 40_005, text.length())) {
      node.on(prefix + offset, 200, outputHeaders(offset, "done"), text.substring(offset));
    }
    assertThat(cli.run("mosq logs alpha.18.1 --tail 1").out()).isEqualTo("two\n");
    assertThat(cli.run("mosq logs alpha.18.1 --tail 2").out()).isEqualTo("one\ntwo\n");
    assertThat(cli.run("mosq logs alpha.18.1 -n 3").out()).isEqualTo(text);
    assertThat(cli.run("mosq logs alpha.18.1 -n 99").out()).isEqualTo(text);
    assertThat(cli.run("mosq logs alpha.18.1 -n 0").out()).isEmpty();
  }

  @Test
  void savesLogsAndResultFilesToDirectory() throws IOException {
    Path plotsDirectory = Files.createDirectories(directory.resolve("left/plots"));
    Files.writeString(plotsDirectory.resolve("a"), "42");
    byte[] image;
    try (InputStream imageStream =
        DirectoryImage.pack(plotsDirectory.getParent(), DirectoryImage.Bounds.ANY)) {
      image = imageStream.readAllBytes();
    }
    node.on(
        "GET /jobs/alpha.18.1",
        "{\"id\":\"alpha.18.1\",\"home\":\"alpha\",\"state\":\"done\","
            + "\"files\":{\"sha256\":\"abc\",\"bytes\":77}}");
    node.streamOn("GET /blobs/abc?home=alpha&bytes=77", image);
    for (String stream : List.of("stdout", "stderr")) {
      String prefix = "GET /jobs/alpha.18.1/output?stream=" + stream + "&offset=";
      node.on(prefix + "0", 200, outputHeaders(0, "done"), stream + "\n");
      node.on(prefix + "7", 200, outputHeaders(7, "done"), "");
    }
    assertThat(cli.run("mosq logs alpha.18.1 --to results")).isEqualTo(new CliResult(0, "", ""));
    assertThat(directory.resolve("results/alpha.18.1.out")).hasContent("stdout");
    assertThat(directory.resolve("results/alpha.18.1.err")).hasContent("stderr");
    assertThat(directory.resolve("results/plots/a")).hasContent("42");
  }

  @Test
  void continuesFromHostToHomeWithoutRepeatingOutput() {
    String prefix = "GET /jobs/alpha.3.1/output?stream=stderr&offset=";
    String away = "{\"code\":\"away\",\"title\":\"node alpha is unreachable\"}";
    node.on(prefix + "0", 503, away);
    node.on(prefix + "0&partial=true", 200, outputHeaders(4, "running", 1), "two\n");
    node.on(prefix + "8&seen=1", 200, outputHeaders(4, "running", 1), "");
    node.on(prefix + "8&wait=20&seen=1", 200, outputHeaders(8, "done", 1), "end\n");
    node.on(prefix + "12&wait=20&seen=1", 200, outputHeaders(12, "done", 1), "");
    CliResult result = cli.run("mosq logs -f --stderr alpha.3.1");
    assertThat(result.out()).isEqualTo("two\nend\n");
    assertThat(result.err()).contains("first 4 bytes").doesNotContain("rolled back");
  }
}
