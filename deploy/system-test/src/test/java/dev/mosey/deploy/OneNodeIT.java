package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests a single node through the command-line tools: the durable queue, workloads, their output
 * and exit status.
 */
@Tag("core")
class OneNodeIT {
  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.run("mosixd", "start").ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  @Test
  void loadsNativeLibrariesDirectlyFromDistribution() throws IOException {
    String node = mosey.json("mosctl", "status").path("items").path(0).path("name").asText();
    Path maps = Path.of("/proc", Long.toString(mosey.daemon(node).pid()), "maps");
    List<String> libraries =
        Files.readAllLines(maps).stream()
            .map(line -> line.substring(line.lastIndexOf(' ') + 1))
            .filter(file -> file.matches(".*/lib(rocksdbjni|amazonCorretto).*"))
            .distinct()
            .toList();
    assertThat(libraries)
        .hasSize(2)
        .allMatch(file -> Path.of(file).getParent().endsWith("lib/node/native"));
  }

  @Test
  void returnsCommandOutputAndExitCode() {
    CommandResult result =
        mosey.run("mosq", "submit", "--", "sh", "-c", "echo out; echo err >&2; exit 3").ok();
    String id = result.line();
    assertThat(id).matches("[a-z0-9_-]+\\.\\d+");
    assertThat(mosey.run("mosq", "wait", id).status()).isEqualTo(3);
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("out\n");
    assertThat(mosey.run("mosq", "logs", "--stderr", id).ok().out()).isEqualTo("err\n");
    JsonNode job = mosey.json("mosq", "show", id);
    assertThat(job.path("state").asText()).isEqualTo("failed");
    assertThat(job.path("exit").path("code").asInt()).isEqualTo(3);
    assertThat(job.path("incarnation").asInt()).isEqualTo(1);
  }

  @Test
  void submitWaitReturnsExitCodeOr128PlusSignal() {
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "true").status()).isZero();
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "sh", "-c", "kill -TERM $$").status())
        .isEqualTo(143);
  }

  @Test
  void missingCommandExits127AndNonExecutableExits126() throws IOException {
    Path plainFile = Files.writeString(mosey.folder().resolve("plain.txt"), "no program");
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "no-such-program-anywhere").status())
        .isEqualTo(127);
    assertThat(mosey.run("mosq", "submit", "--wait", "--", plainFile.toString()).status())
        .isEqualTo(126);
  }

  @Test
  void passesEnvironmentDirectoryAndStdin() throws IOException {
    Path in = Files.writeString(mosey.folder().resolve("in"), "first\nsecond\n");
    Path dir = Files.createDirectories(mosey.folder().resolve("a dir"));
    String id =
        mosey
            .run(
                "mosq",
                "submit",
                "--env",
                "GREETING=hello world",
                "--cwd",
                dir.toString(),
                "--stdin",
                in.toString(),
                "--",
                "sh",
                "-c",
                "echo \"$GREETING\"; pwd; cat; echo $MOSEY_ID $MOSEY_INCARNATION")
            .ok()
            .line();
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id).ok().out())
        .isEqualTo("hello world\n" + dir + "\nfirst\nsecond\n" + id + " 1\n");
  }

  @Test
  void arrayIsOneJobWithSeparateOutputPerTask() {
    String id =
        mosey
            .run("mosq", "submit", "--array", "1-5", "--", "sh", "-c", "echo $MOSEY_TASK")
            .ok()
            .line();
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.json("mosq", "show", id).path("tasks").path("done").asInt()).isEqualTo(5);
    assertThat(mosey.run("mosq", "logs", id + ".4").ok().out()).isEqualTo("4\n");
  }

  @Test
  void apiResponsesMatchOpenApiSchema() {
    String id = mosey.run("mosq", "submit", "-a", "1-3", "--", "false").ok().line();
    mosey.run("mosq", "wait", id);
    String node = mosey.json("mosctl", "status").at("/items/0/name").asText();
    JsonNode openApi = getJson(node, "/mosey/v1/openapi.json");
    Schemas schemas = new Schemas(mosey.binDirectory().resolveSibling("share/schema"));
    int routeCount = 0;
    for (Map.Entry<String, JsonNode> path : openApi.get("paths").properties()) {
      JsonNode responseSchema =
          path.getValue().at("/get/responses/200/content/application~1json/schema");
      // A transfer needs a second node; TransfersTest covers its route.
      if (responseSchema.isObject() && !path.getKey().contains("{transfer}")) {
        ObjectNode schema = responseSchema.deepCopy();
        schema.set("components", openApi.get("components"));
        String requestPath = path.getKey().replace("{id}", id).replace("{name}", node);
        assertThat(schemas.validate(schema, getJson(node, requestPath))).as(requestPath).isEmpty();
        routeCount++;
      }
    }
    assertThat(routeCount).isGreaterThan(15);
  }

  private static JsonNode getJson(String node, String path) {
    String token = mosey.run("moskey", "show", "--token").ok().line();
    try {
      URLConnection connection = URI.create(mosey.url(node) + path).toURL().openConnection();
      connection.setRequestProperty("Authorization", "Bearer " + token);
      connection.setRequestProperty("Accept", "*/*");
      return Json.MAPPER.readTree(connection.getInputStream());
    } catch (IOException e) {
      throw new AssertionError(path + " did not return JSON", e);
    }
  }

  @Test
  void timeLimitKillsProgramThatIgnoresSigterm() {
    String script = "trap '' TERM; echo deaf; while :; do sleep 1; done";
    String[] submit = {"mosq", "submit", "-t", "1s", "--grace", "1s", "--", "sh", "-c", script};
    String id;
    int status;
    int tries = 0;
    // Retry if the time limit expired before the trap was installed, because such a run proves
    // nothing.
    do {
      id = mosey.run(submit).ok().line();
      status = mosey.run("mosq", "wait", id).status();
    } while (mosey.run("mosq", "logs", id).ok().out().isEmpty() && ++tries < 3);
    assertThat(status).isEqualTo(137);
    assertThat(mosey.json("mosq", "show", id).path("state").asText()).isEqualTo("failed");
  }

  @Test
  void cancelsRunningAndHeldJobs() {
    String runningId = mosey.run("mosq", "submit", "--", "sleep", "600").ok().line();
    mosey.await("the job to run", () -> mosey.state(runningId), "running"::equals);
    String heldId = mosey.run("mosq", "submit", "--hold", "--", "true").ok().line();
    mosey.run("mosq", "cancel", runningId, heldId).ok();
    mosey.await("the job to be cancelled", () -> mosey.state(runningId), "cancelled"::equals);
    assertThat(mosey.state(heldId)).isEqualTo("cancelled");
  }

  @Test
  void holdReleaseAndDependenciesControlStartOrder() {
    String first = mosey.run("mosq", "submit", "--hold", "--", "true").ok().line();
    String second = mosey.run("mosq", "submit", "--after", first, "--", "true").ok().line();
    assertThat(mosey.state(first)).isEqualTo("held");
    assertThat(mosey.state(second)).isEqualTo("waiting");
    assertThat(mosey.run("mosq", "why", second).ok().out()).contains(first);
    mosey.run("mosq", "release", first).ok();
    mosey.run("mosq", "wait", first, second).ok();
    String failingId = mosey.run("mosq", "submit", "--", "false").ok().line();
    String dependentId =
        mosey.run("mosq", "submit", "--after", failingId, "--", "true").ok().line();
    mosey.await(
        "the dependent to be cancelled", () -> mosey.state(dependentId), "cancelled"::equals);
  }

  @Test
  void repeatedSubmitWithSameKeyReturnsSameJob() {
    String first = mosey.run("mosq", "submit", "--key", "only-once", "--", "true").ok().line();
    assertThat(mosey.run("mosq", "submit", "--key", "only-once", "--", "true").ok().line())
        .isEqualTo(first);
  }

  @Test
  void invalidInputPrintsErrorAndChangesNothing() {
    long historySize = mosey.json("mosq", "history").path("items").size();
    record InvalidCall(int status, String expectedText, String... command) {}
    for (InvalidCall call :
        new InvalidCall[] {
          new InvalidCall(
              2, "--no-such-option", "mosq", "submit", "--no-such-option", "--", "true"),
          new InvalidCall(2, "submti", "mosq", "submti"),
          new InvalidCall(1, "no such node: nowhere", "mosq", "show", "nowhere.17"),
          new InvalidCall(
              1,
              "999999",
              "mosq",
              "show",
              mosey.json("mosctl", "status").path("items").path(0).path("name").asText()
                  + ".999999"),
          new InvalidCall(
              1, "no such file: 'file'", "mosq", "submit", "--in", "file", "--", "true"),
          new InvalidCall(3, "127.0.0.1:1", "mosq", "--node", "http://127.0.0.1:1", "list"),
        }) {
      CommandResult result = mosey.run(call.command());
      assertThat(result.status())
          .as("%s: %s", String.join(" ", call.command()), result.err())
          .isEqualTo(call.status());
      assertThat(result.err())
          .startsWith("mosq: ")
          .contains(call.expectedText())
          .doesNotContain("Exception")
          .doesNotContain("\tat ");
      assertThat(result.out()).isEmpty();
    }
    assertThat(mosey.json("mosq", "history").path("items").size()).isEqualTo(historySize);
  }

  @Test
  void queueSurvivesSigkillAndRestart() {
    String heldId =
        mosey
            .run("mosq", "submit", "--hold", "--name", "patient", "--", "echo", "still here")
            .ok()
            .line();
    String node = heldId.substring(0, heldId.indexOf('.'));
    mosey.kill9(node);
    mosey.run("mosixd", "start").ok();
    assertThat(mosey.state(heldId)).isEqualTo("held");
    mosey.run("mosq", "release", heldId).ok();
    mosey.run("mosq", "wait", heldId).ok();
    assertThat(mosey.run("mosq", "logs", heldId).ok().out()).isEqualTo("still here\n");
  }

  @Test
  void scriptIsCopiedAtSubmitAndKilledAtIdleLimit() throws IOException {
    Path script = mosey.folder().resolve("job.sh");
    Files.writeString(
        script, "#!/bin/sh\n#MOSEY --idle-limit 2s --hold\necho $1 ${0##*/}; sleep 600\n");
    String id = mosey.run("mosq", "submit", "--script", script.toString(), "--", "one").ok().line();
    Files.writeString(script, "echo another");
    mosey.run("mosq", "release", id).ok();
    assertThat(mosey.run("mosq", "wait", id).status()).isEqualTo(128 + 15);
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("one job.sh\n");
    assertThat(mosey.json("mosq", "show", id).at("/exit/why").asText()).isEqualTo("idle limit");
  }
}
