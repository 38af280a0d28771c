package dev.mosey.tools.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how {@code mosrun} options map to the submit request. */
class RunRequestTest extends ToolTestBase {
  private static final String NODES =
      "{\"items\":[{\"name\":\"alpha\",\"state\":\"up\"},{\"name\":\"beta\",\"state\":\"up\"},"
          + "{\"name\":\"gamma\",\"state\":\"away\"}]}";

  @BeforeEach
  void stubResponses() {
    node.on("GET /health", "{\"node\":\"alpha\"}").on("GET /nodes", NODES);
    // Rejecting the submit records the request without running anything.
    node.on("POST /jobs", 422, "{\"title\":\"not today\"}");
  }

  private JsonValue requestFor(String options) {
    int previousCount = node.requests().size();
    CliResult result = cli.run(("mosrun " + options).strip() + " ./sim name");
    assertThat(result).isEqualTo(new CliResult(125, "", "mosrun: not today\n"));
    assertThat(node.requests().size()).isGreaterThan(previousCount);
    return JsonText.parse(node.requests().getLast().body());
  }

  /** Returns the fields that differ from the request of {@code mosrun} without options. */
  private String difference(JsonValue defaultRequest, String options) {
    JsonValue.Members difference = new JsonValue.Members();
    JsonValue request = requestFor(options);
    defaultRequest.members().keySet().stream()
        .filter(name -> !name.equals("cwd_id"))
        .forEach(name -> assertThat(request.has(name)).as("%s of %s", name, request).isTrue());
    // The cwd_id field identifies the submitter's directory and is omitted for a path on the node.
    assertThat(request.has("cwd_id"))
        .isEqualTo(request.get("cwd").equals(defaultRequest.get("cwd")));
    request
        .members()
        .forEach((name, value) -> {
          if (!name.equals("env") && !value.equals(defaultRequest.get(name))) {
            difference.put(name, value);
          }
        });
    return difference.toString();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          -h                    | {"on":["alpha"]}
          -b                    | {}
          -r beta               | {"on":["beta"]}
          -rbeta                | {"on":["beta"]}
          -j alpha,beta         | {"on":["alpha","beta"]}
          -F                    | {}
          -F -r gamma           | {}
          -F -j beta,gamma      | {"on":["beta","gamma"]}
          -L                    | {"move":"never","lock":true}
          -l                    | {}
          -q                    | {"attached":{"now":false}}
          -q7                   | {"priority":7,"attached":{"now":false}}
          -Q                    | {"attached":{"now":false}}
          -Q7                   | {"priority":7,"attached":{"now":false}}
          -P 4                  | {"resources":{"cores":4}}
          -m 500                | {"resources":{"memory_mb":500}}
          -P4 -m2G              | {"resources":{"cores":4,"memory_mb":2048}}
          -J nightly            | {"name":"nightly"}
          -E                    | {}
          -E/data               | {"cwd":"/data"}
          -M                    | {}
          -M/data               | {"cwd":"/data"}
          -z                    | {"command":["./sim"]}
          """)
  void mapsOptionsToRequestFields(String options, String difference) {
    assertThat(difference(requestFor(""), options)).isEqualTo(difference);
  }

  @Test
  void defaultsToImmediateStartWithoutRestart() {
    JsonValue defaultRequest = requestFor("");
    assertThat(((JsonValue.Members) defaultRequest).put("env", "-"))
        .hasToString(
            "{\"command\":[\"./sim\",\"name\"],\"kind\":\"command\",\"env\":\"-\",\"cwd\":\""
                + directory
                + "\",\"cwd_id\":\""
                + DirectoryId.of(directory)
                + "\",\"move\":\"auto\",\"node_loss\":\"fail\",\"attached\":{\"now\":true}}");
  }

  @Test
  void rejectsRequestedNodeThatIsDown() {
    assertThat(cli.run("mosrun -r gamma ./sim"))
        .isEqualTo(
            new CliResult(
                125,
                "",
                """
                mosrun: no requested node is up: gamma
                hint: run 'mosctl status' to list nodes, or add -F to run on any node
                """));
    assertThat(node.requestLines()).doesNotContain("POST /jobs");
  }

  @Test
  void nestedMosrunInheritsNameLockAndMemory() {
    JsonValue defaultRequest = requestFor("");
    String inheritedOptions =
        requestFor("-L -m 500 -J nightly -q7 -h")
            .get("env")
            .text(RunRequest.INHERITED_OPTIONS_VARIABLE);
    cli.withEnv(RunRequest.INHERITED_OPTIONS_VARIABLE, inheritedOptions);
    assertThat(difference(defaultRequest, ""))
        .isEqualTo(
            "{\"name\":\"nightly\",\"resources\":{\"memory_mb\":500},"
                + "\"move\":\"never\",\"lock\":true}");
    assertThat(difference(defaultRequest, "-l -m 1G -J own"))
        .isEqualTo("{\"name\":\"own\",\"resources\":{\"memory_mb\":1024}}");
    // The inherited options are also passed to the next nested mosrun.
    assertThat(requestFor("").get("env").text(RunRequest.INHERITED_OPTIONS_VARIABLE))
        .isEqualTo(inheritedOptions);
    assertThat(requestFor("-l").get("env").text(RunRequest.INHERITED_OPTIONS_VARIABLE))
        .isEqualTo(inheritedOptions.replace("\n--lock", ""));
  }

  @ParameterizedTest
  @CsvSource({"-3", "-10.0.0.5"})
  void rejectsMosixNodeNumberOrAddressWithHint(String nodeOption) {
    assertThat(cli.run("mosrun " + nodeOption + " ./sim"))
        .isEqualTo(
            new CliResult(
                125,
                "",
                "mosrun: cannot select a node by number or address: '"
                    + nodeOption
                    + "'\nhint: use 'mosrun -r NAME'; run 'mosctl whois' to list node names\n"));
    assertThat(node.requests()).isEmpty();
  }

  @Test
  void warnsWhenNoNodeSupportsCheckpoints() {
    assertThat(cli.run("mosrun -A 10 -C file ./sim").err())
        .isEqualTo(
            """
            mosrun: -A and -C have no effect: no eligible node can checkpoint programs;\
             run 'features NODE' to see why
            mosrun: not today
            """);
  }

  @Test
  void disablesCheckpointsWhenRequestedNodeLacksSupport() {
    node.on("GET /nodes", NODES.replace("\"alpha\",", "\"alpha\",\"labels\":[\"live\"],"));
    requestFor("-r beta"); // Consumes the stubbed response without labels.
    assertThat(cli.run("mosrun -A 10 -r beta ./sim").err()).contains("-A has no effect");
    assertThat(JsonText.parse(node.requests().getLast().body()).text("move")).isEqualTo("auto");
  }

  @ParameterizedTest
  @CsvSource({"10, 600", "0.5, 30", "90s, 90"})
  void checkpointedRunUsesLiveMigrationAndSurvivesHostLoss(String interval, int seconds) {
    node.on("GET /nodes", NODES.replace("\"up\"", "\"up\",\"labels\":[\"live\"]"));
    requestFor("-r beta"); // Consumes the stubbed response without labels.
    JsonValue request = requestFor("-A " + interval + " -C state");
    assertThat(request.text("move")).isEqualTo("live");
    assertThat(request.number("checkpoint_seconds")).isEqualTo(seconds);
    assertThat(request.members()).doesNotContainKeys("attached", "node_loss");
    assertThat(directory.resolve("state.1"))
        .as("checkpoint file of the rejected job")
        .doesNotExist();
  }
}
