package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigureMainTest {
  @TempDir Path directory;
  private final Map<String, String> environment = new TreeMap<>();
  private Path file;

  @BeforeEach
  void setUp() {
    environment.put("MOSEY_KEY_DIR", directory.resolve("keys").toString());
    file = directory.resolve("keys/mosd.conf");
  }

  private JsonNode configure(String request) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ConfigureMain.run(
        environment,
        new ByteArrayInputStream(request.replace('\'', '"').getBytes(StandardCharsets.UTF_8)),
        new PrintStream(out, true, StandardCharsets.UTF_8));
    return Json.MAPPER.readTree(out.toByteArray());
  }

  private void writeConfig(String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private List<String> files() throws IOException {
    try (Stream<Path> paths = Files.list(file.getParent())) {
      return paths.map(path -> path.getFileName().toString()).sorted().toList();
    }
  }

  @Test
  void createsCommentedFileThatMosdReads() throws IOException {
    JsonNode result = configure("{'set': {'mosd.seed': ['10.0.0.5:17355', 'other:1']}}");
    assertThat(result.path("faults")).isEmpty();
    assertThat(result.path("changed").asBoolean()).isTrue();
    assertThat(result.path("file").asText()).isEqualTo(file.toString());
    assertThat(Files.readString(file))
        .startsWith("# Settings for this user's Mosey nodes")
        .contains("# Nodes to contact in order to join a cluster, as HOST:PORT.")
        .contains("# Default: []\nmosd.seed = [\"10.0.0.5:17355\", \"other:1\"]\n");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(SettingsLoader.fileToRead(null, null, environment)).isEqualTo(file);
    assertThat(files()).containsExactly("mosd.conf");
  }

  @Test
  void reportsValuesOfSettingsThatTheUserNames() throws IOException {
    JsonNode values =
        configure(
                "{'set': {'mosd.resource.licence': '2',"
                    + " 'mosd.resource.fpga.devices': ['/dev/fpga0']}}")
            .path("values");

    assertThat(values.path("mosd.resource.licence").path("value").asText()).isEqualTo("2");
    JsonNode devices = values.path("mosd.resource.fpga.devices");
    assertThat(devices.path("value")).map(JsonNode::asText).containsExactly("/dev/fpga0");
    assertThat(devices.path("set").asBoolean()).isTrue();
  }

  @Test
  void preservesOtherContentAndPermissions() throws IOException {
    writeConfig(
        """
        // mine
        mosd {
          slots = 3   # few
          seeds : [ "old:1" ]
          seed : [ "a:1",
             # two
             "b:2" ]
          shutdown { drain = 90s }
        }
        mosd.label = [fast] // last
        """);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    assertThat(configure("{'set': {'mosd.seed': ['c:3'], 'mosd.slots': '4'}}").path("faults"))
        .isEmpty();
    // Removing the old setting name leaves a blank line.
    assertThat(Files.readString(file).replaceAll("\n +\n", "\n"))
        .isEqualTo(
            """
            // mine
            mosd {
              slots = 4   # few
              seed : ["c:3"]
              shutdown { drain = 90s }
            }
            mosd.label = [fast] // last
            """);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-r-----");
  }

  @Test
  void reportsAllInvalidValuesAndLeavesFileUnchanged() throws IOException {
    String before = "mosd.slots = 3\n";
    writeConfig(before);
    JsonNode result =
        configure("{'set': {'mosd.slots': 'many', 'mosd.seed': ['nowhere'], 'mosd.port': '1'}}");
    assertThat(result.path("changed").asBoolean()).isFalse();
    assertThat(result.path("faults")).hasSize(2);
    assertThat(result.path("faults").findValuesAsText("what"))
        .anyMatch(message -> message.startsWith(file + ":1: invalid value 'many' for mosd.slots"))
        .anyMatch(message -> message.contains("invalid seed 'nowhere'"));
    assertThat(Files.readString(file)).isEqualTo(before);
    assertThat(files()).containsExactly("mosd.conf");
  }

  @Test
  void rejectsUnknownSettingAndSectionName() throws IOException {
    JsonNode result =
        configure("{'set': {'mosd.slotz': '4', 'mosd.cluster': '4', 'mosd.port': 'x'}}");
    assertThat(result.path("faults").findValuesAsText("what"))
        .allMatch(message -> message.startsWith(file + ":"))
        .anyMatch(message -> message.endsWith("no such setting: mosd.slotz"))
        .anyMatch(
            message -> message.endsWith("mosd.cluster is a section and cannot be set to a value"))
        .anyMatch(message -> message.endsWith("'x' for mosd.port: expected a whole number"))
        .hasSize(3);
    assertThat(result.path("faults").findValuesAsText("hint"))
        .anyMatch(hint -> hint.contains("mosd.slots"));
    assertThat(file).doesNotExist();
  }

  @Test
  void reportsUnreadableOrUnwritablePath() throws IOException {
    Files.createDirectories(file);
    assertThat(
            configure("{'set': {'mosd.slots': '4'}}").path("faults").path(0).path("what").asText())
        .isEqualTo("cannot read configuration file '" + file + "'");
    Files.writeString(directory.resolve("plain"), "");
    environment.put("MOSEY_KEY_DIR", directory.resolve("plain").toString());
    JsonNode errors = configure("{'set': {'mosd.slots': '4'}}").path("faults");
    assertThat(errors).hasSize(1);
    assertThat(errors.path(0).path("what").asText())
        .isEqualTo(
            "cannot write %1$s/plain/mosd.conf: %1$s/plain is not a directory"
                .formatted(directory));
  }

  @Test
  void canFixInvalidValueInFile() throws IOException {
    writeConfig("mosd.slots = many\n");
    JsonNode result = configure("{'set': {'mosd.slots': '4'}}");
    assertThat(result.path("faults")).isEmpty();
    assertThat(Files.readString(file)).isEqualTo("mosd.slots = 4\n");
  }

  @Test
  void leavesMalformedFileUnchanged() throws IOException {
    writeConfig("mosd {\n  slots = 3\n");
    JsonNode result = configure("{'set': {'mosd.seed': ['a:1']}}");
    assertThat(result.path("faults")).hasSize(1);
    assertThat(result.path("faults").path(0).path("what").asText()).startsWith(file + ":");
    assertThat(Files.readString(file)).isEqualTo("mosd {\n  slots = 3\n");
  }

  @Test
  void handlesAppendsDuplicateKeysAndRootBraces() throws IOException {
    for (String before :
        List.of(
            "mosd.seed += \"a:1\"\n",
            "mosd.seed = [\"a:1\"]\nmosd { seed = [\"b:1\"] }\n",
            "{ mosd { slots = 2 } }",
            "{\n  mosd { slots = 2 }\n}\n",
            "mosd { slots = 2 } # no line end")) {
      writeConfig(before);
      JsonNode result = configure("{'set': {'mosd.seed': ['c:3']}}");
      assertThat(result.path("faults")).as(before).isEmpty();
      assertThat(ConfigFactory.parseFile(file.toFile()).resolve().getStringList("mosd.seed"))
          .as(before)
          .containsExactly("c:3");
    }
  }

  @Test
  void setIsIdempotent() throws IOException {
    configure("{'set': {'mosd.seed': []}}");
    String firstContent = Files.readString(file);
    assertThat(firstContent).contains("mosd.seed = []\n");
    assertThat(configure("{'set': {'mosd.seed': []}}").path("changed").asBoolean()).isFalse();
    assertThat(Files.readString(file)).isEqualTo(firstContent);
  }

  @Test
  void reportsValueDefaultAndOverridingVariable() throws IOException {
    writeConfig("mosd.slots = 3\n");
    environment.put("MOSD_SEED", "x:1");
    JsonNode values = configure("{'get': ['mosd.slots', 'mosd.seed', 'mosd.role']}").path("values");
    assertThat(values.path("mosd.slots").path("value").asInt()).isEqualTo(3);
    assertThat(values.path("mosd.slots").path("set").asBoolean()).isTrue();
    assertThat(values.path("mosd.slots").path("default").asText()).isEqualTo("auto");
    assertThat(values.path("mosd.seed").path("value")).isEmpty();
    assertThat(values.path("mosd.seed").path("set").asBoolean()).isFalse();
    assertThat(values.path("mosd.seed").path("variable").asText()).isEqualTo("MOSD_SEED");
    assertThat(values.path("mosd.role").path("value")).hasSize(2);
  }

  @Test
  void stringsThatResembleLiteralsRoundTrip() throws IOException {
    configure("{'set': {'mosd.label': ['null', 'true', '007', '1.50', 'fast', 'a-b', '12']}}");
    assertThat(SettingsLoader.fileToRead(null, null, environment)).isNotNull();
    List<String> labels =
        ConfigFactory.parseFile(file.toFile()).getList("mosd.label").unwrapped().stream()
            .map(String::valueOf)
            .toList();
    assertThat(labels).containsExactly("null", "true", "007", "1.50", "fast", "a-b", "12");
  }

  @Test
  void writesThroughSymlink() throws IOException {
    Path target = Files.writeString(directory.resolve("real.conf"), "mosd.slots = 1\n");
    Files.createDirectories(file.getParent());
    Files.createSymbolicLink(file, target);
    configure("{'set': {'mosd.slots': '2'}}");
    assertThat(Files.isSymbolicLink(file)).isTrue();
    assertThat(Files.readString(target)).isEqualTo("mosd.slots = 2\n");
  }

  @Test
  void explicitFileOverridesUserFile() throws IOException {
    writeConfig("mosd.slots = 1\n");
    Path explicitFile = directory.resolve("named.conf");
    assertThat(SettingsLoader.fileToRead(explicitFile, null, environment)).isEqualTo(explicitFile);
    environment.put("MOSD_CONFIG", directory.resolve("variable.conf").toString());
    assertThat(SettingsLoader.fileToRead(null, null, environment))
        .isEqualTo(directory.resolve("variable.conf"));
    environment.remove("MOSD_CONFIG");
    String otherKeyDirectory = directory.resolve("elsewhere").toString();
    assertThat(SettingsLoader.fileToRead(null, otherKeyDirectory, environment)).isNull();
    assertThat(SettingsLoader.configFilePath(null, otherKeyDirectory, environment))
        .isEqualTo(directory.resolve("elsewhere/mosd.conf"));
  }
}
