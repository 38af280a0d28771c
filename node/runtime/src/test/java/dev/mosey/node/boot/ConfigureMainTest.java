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
  void place() {
    environment.put("MOSEY_KEY_DIR", directory.resolve("keys").toString());
    file = directory.resolve("keys/mosd.conf");
  }

  private JsonNode asks(String question) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ConfigureMain.run(
        environment,
        new ByteArrayInputStream(question.replace('\'', '"').getBytes(StandardCharsets.UTF_8)),
        new PrintStream(out, true, StandardCharsets.UTF_8));
    return Json.MAPPER.readTree(out.toByteArray());
  }

  private void present(String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private List<String> files() throws IOException {
    try (Stream<Path> all = Files.list(file.getParent())) {
      return all.map(each -> each.getFileName().toString()).sorted().toList();
    }
  }

  @Test
  void makesACommentedFileThatMosdReads() throws IOException {
    JsonNode said = asks("{'set': {'mosd.seed': ['10.0.0.5:17355', 'other:1']}}");
    assertThat(said.path("faults")).isEmpty();
    assertThat(said.path("changed").asBoolean()).isTrue();
    assertThat(said.path("file").asText()).isEqualTo(file.toString());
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
  void keepsWhatElseIsInTheFile() throws IOException {
    present(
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
    assertThat(asks("{'set': {'mosd.seed': ['c:3'], 'mosd.slots': '4'}}").path("faults")).isEmpty();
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
  void whatIsWrongChangesNothingAndAllOfItIsSaid() throws IOException {
    String before = "mosd.slots = 3\n";
    present(before);
    JsonNode said =
        asks("{'set': {'mosd.slots': 'many', 'mosd.seed': ['nowhere'], 'mosd.port': '1'}}");
    assertThat(said.path("changed").asBoolean()).isFalse();
    assertThat(said.path("faults")).hasSize(2);
    assertThat(said.path("faults").findValuesAsText("what"))
        .anyMatch(what -> what.startsWith(file + ":1: invalid value 'many' for mosd.slots"))
        .anyMatch(what -> what.contains("invalid seed 'nowhere'"));
    assertThat(Files.readString(file)).isEqualTo(before);
    assertThat(files()).containsExactly("mosd.conf");
  }

  @Test
  void whatIsNoSettingIsAFault() throws IOException {
    JsonNode said = asks("{'set': {'mosd.slotz': '4', 'mosd.cluster': '4', 'mosd.port': 'x'}}");
    assertThat(said.path("faults").findValuesAsText("what"))
        .allMatch(what -> what.startsWith(file + ":"))
        .anyMatch(what -> what.endsWith("no such setting: mosd.slotz"))
        .anyMatch(what -> what.endsWith("mosd.cluster is a section and cannot be set to a value"))
        .anyMatch(what -> what.endsWith("'x' for mosd.port: expected a whole number"))
        .hasSize(3);
    assertThat(said.path("faults").findValuesAsText("hint"))
        .anyMatch(h -> h.contains("mosd.slots"));
    assertThat(file).doesNotExist();
  }

  @Test
  void whereNoFileCanBeIsSaid() throws IOException {
    Files.createDirectories(file);
    assertThat(asks("{'set': {'mosd.slots': '4'}}").path("faults").path(0).path("what").asText())
        .isEqualTo("cannot read configuration file '" + file + "'");
    Files.writeString(directory.resolve("plain"), "");
    environment.put("MOSEY_KEY_DIR", directory.resolve("plain").toString());
    JsonNode faults = asks("{'set': {'mosd.slots': '4'}}").path("faults");
    assertThat(faults).hasSize(1);
    assertThat(faults.path(0).path("what").asText())
        .isEqualTo(
            "cannot write %1$s/plain/mosd.conf: %1$s/plain is not a directory"
                .formatted(directory));
  }

  @Test
  void aFileThatIsWrongCanBeMended() throws IOException {
    present("mosd.slots = many\n");
    JsonNode said = asks("{'set': {'mosd.slots': '4'}}");
    assertThat(said.path("faults")).isEmpty();
    assertThat(Files.readString(file)).isEqualTo("mosd.slots = 4\n");
  }

  @Test
  void aFileThatIsNotWellFormedIsLeftAlone() throws IOException {
    present("mosd {\n  slots = 3\n");
    JsonNode said = asks("{'set': {'mosd.seed': ['a:1']}}");
    assertThat(said.path("faults")).hasSize(1);
    assertThat(said.path("faults").path(0).path("what").asText()).startsWith(file + ":");
    assertThat(Files.readString(file)).isEqualTo("mosd {\n  slots = 3\n");
  }

  @Test
  void setsWhatIsAddedToOrWrittenTwiceOrInBraces() throws IOException {
    for (String before :
        List.of(
            "mosd.seed += \"a:1\"\n",
            "mosd.seed = [\"a:1\"]\nmosd { seed = [\"b:1\"] }\n",
            "{ mosd { slots = 2 } }",
            "{\n  mosd { slots = 2 }\n}\n",
            "mosd { slots = 2 } # no line end")) {
      present(before);
      JsonNode said = asks("{'set': {'mosd.seed': ['c:3']}}");
      assertThat(said.path("faults")).as(before).isEmpty();
      assertThat(ConfigFactory.parseFile(file.toFile()).resolve().getStringList("mosd.seed"))
          .as(before)
          .containsExactly("c:3");
    }
  }

  @Test
  void theSameOnceMoreChangesNothing() throws IOException {
    asks("{'set': {'mosd.seed': []}}");
    String once = Files.readString(file);
    assertThat(once).contains("mosd.seed = []\n");
    assertThat(asks("{'set': {'mosd.seed': []}}").path("changed").asBoolean()).isFalse();
    assertThat(Files.readString(file)).isEqualTo(once);
  }

  @Test
  void tellsWhatIsSetAndWhatWinsOverIt() throws IOException {
    present("mosd.slots = 3\n");
    environment.put("MOSD_SEED", "x:1");
    JsonNode values = asks("{'get': ['mosd.slots', 'mosd.seed', 'mosd.role']}").path("values");
    assertThat(values.path("mosd.slots").path("value").asInt()).isEqualTo(3);
    assertThat(values.path("mosd.slots").path("set").asBoolean()).isTrue();
    assertThat(values.path("mosd.slots").path("default").asText()).isEqualTo("auto");
    assertThat(values.path("mosd.seed").path("value")).isEmpty();
    assertThat(values.path("mosd.seed").path("set").asBoolean()).isFalse();
    assertThat(values.path("mosd.seed").path("variable").asText()).isEqualTo("MOSD_SEED");
    assertThat(values.path("mosd.role").path("value")).hasSize(2);
  }

  @Test
  void writesTextsSoThatTheyAreReadAsTexts() throws IOException {
    asks("{'set': {'mosd.label': ['null', 'true', '007', '1.50', 'fast', 'a-b', '12']}}");
    assertThat(SettingsLoader.fileToRead(null, null, environment)).isNotNull();
    List<String> labels =
        ConfigFactory.parseFile(file.toFile()).getList("mosd.label").unwrapped().stream()
            .map(String::valueOf)
            .toList();
    assertThat(labels).containsExactly("null", "true", "007", "1.50", "fast", "a-b", "12");
  }

  @Test
  void replacesWhatALinkPointsToAndNotTheLink() throws IOException {
    Path real = Files.writeString(directory.resolve("real.conf"), "mosd.slots = 1\n");
    Files.createDirectories(file.getParent());
    Files.createSymbolicLink(file, real);
    asks("{'set': {'mosd.slots': '2'}}");
    assertThat(Files.isSymbolicLink(file)).isTrue();
    assertThat(Files.readString(real)).isEqualTo("mosd.slots = 2\n");
  }

  @Test
  void aFileThatIsNamedIsReadInPlaceOfTheUsersOwn() throws IOException {
    present("mosd.slots = 1\n");
    Path named = directory.resolve("named.conf");
    assertThat(SettingsLoader.fileToRead(named, null, environment)).isEqualTo(named);
    environment.put("MOSD_CONFIG", directory.resolve("variable.conf").toString());
    assertThat(SettingsLoader.fileToRead(null, null, environment))
        .isEqualTo(directory.resolve("variable.conf"));
    environment.remove("MOSD_CONFIG");
    String elsewhere = directory.resolve("elsewhere").toString();
    assertThat(SettingsLoader.fileToRead(null, elsewhere, environment)).isNull();
    assertThat(SettingsLoader.fileOf(null, elsewhere, environment))
        .isEqualTo(directory.resolve("elsewhere/mosd.conf"));
  }
}
