package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.tools.service.LocalNodeSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/**
 * Runs invalid command lines against a live node. Each must print a one-line error, with a hint
 * where useful, exit with the right status, and leave the cluster and the tools' files unchanged.
 */
class WrongInputIT {
  private static Installation mosey;
  private static List<String> initialState;

  /** Sets up three jobs: alpha.1 is held, alpha.2 has succeeded, and alpha.3 is running. */
  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    mosey.run("mosixd", "start", "--local", "1").ok();
    Path folder = mosey.folder();
    Files.writeString(folder.resolve("plain"), "hello\n");
    Files.writeString(folder.resolve("wrong.conf"), "mosd.slotz = 3\n");
    Files.createDirectory(folder.resolve("folder"));
    Files.createDirectory(folder.resolve("empty"));
    Files.createDirectories(folder.resolve("odd/token"));
    Files.writeString(
        Files.createDirectory(folder.resolve("damaged")).resolve("token"), "not a token\n");
    mosey.environment().put("NODE", mosey.json("mosixd", "status").at("/items/0/url").asText());
    mosey.run("mosq", "submit", "--hold", "--", "true").ok();
    mosey.run("mosq", "submit", "--wait", "--", "true").ok();
    mosey.run("mosq", "submit", "--", "sleep", "600").ok();
    mosey.await("alpha.3 to run", () -> mosey.state("alpha.3"), "running"::equals);
    initialState = snapshotState();
  }

  /** Checked only once, because a snapshot takes four times as long as a test case. */
  @AfterAll
  static void assertStateUnchanged() {
    try (Installation installation = mosey) {
      assertThat(snapshotState())
          .as("the final state of %s", installation.folder())
          .isEqualTo(initialState);
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "wrong-input.txt",
      delimiter = '|',
      quoteCharacter = '`',
      nullValues = "none")
  void printsOneLineErrorWithExpectedStatus(String line, int status, String message, String hint) {
    CommandResult result = mosey.run("bash", "-c", line);
    String expected = message + "\n" + (hint == null ? "" : "hint: " + hint + "\n");
    assertThat(result.err().replace(mosey.folder().toString(), "FOLDER")).isEqualTo(expected);
    assertThat(result.status()).isEqualTo(status);
    assertThat(result.out()).isEmpty();
  }

  /** Returns a snapshot of all state that a command could have changed. */
  private static List<String> snapshotState() {
    List<String> snapshot = new ArrayList<>();
    for (JsonNode job : mosey.json("mosq", "listall", "-a").path("items")) {
      snapshot.add(joinFields(job, "id", "state", "priority", "incarnation"));
    }
    for (JsonNode node : mosey.json("mosctl", "status").path("items")) {
      snapshot.add(joinFields(node, "name", "state", "mode", "stay"));
    }
    for (JsonNode tune : mosey.json("tune").path("items")) {
      snapshot.add(joinFields(tune, "name", "value"));
    }
    try {
      Path keys = Path.of(mosey.environment().get("MOSEY_KEY_DIR"));
      snapshot.add(Files.readString(keys.resolve("token")));
      snapshot.add(Files.readString(keys.resolve("cluster.pem")));
      Path state = Path.of(mosey.environment().get("XDG_STATE_HOME"));
      snapshot.add(Files.readString(LocalNodeSettings.file(state.resolve("mosey"))));
      snapshot.add("mosd.conf " + Files.exists(keys.resolve("mosd.conf")));
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
    return snapshot;
  }

  private static String joinFields(JsonNode value, String... fields) {
    StringBuilder text = new StringBuilder();
    for (String field : fields) {
      text.append(value.path(field).asText()).append(' ');
    }
    return text.toString();
  }
}
