package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.docs.GenerateDocs;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.Command;
import dev.mosey.sim.gossip.GossipTrial.Ages;
import dev.mosey.sim.gossip.GossipTrial.Line;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SchemasTest {
  private static final Path ROOT = Path.of(System.getProperty("mosey.root"));
  private static final Path DIRECTORY = ROOT.resolve("deploy/src/dist/share/schema");
  private static final Path GOLDEN = ROOT.resolve("protocol/src/test/resources/golden/api");

  /**
   * Commands without a schema, because they pass through the output of the program that they run.
   */
  private static final Set<String> PROGRAMS =
      Set.of("mosrun", "mosenv", "mosqueue", "native", "mosq exec");

  private final Schemas schemas = new Schemas(DIRECTORY);

  @ParameterizedTest
  @CsvSource({
    "job.json, JobView",
    "move.json, MoveView",
    "node.json, NodeView",
    "tune.json, TuneView",
    "why.json, WhyView",
    "features.json, FeaturesView",
    "link.json, LinkView",
    "partner.json, PartnerView",
    "migrated.json, MigrateResult",
    "fault.json, ProgramFault"
  })
  void eachNamesTheFieldsOfTheInterfaceAndHoldsThemToTheirTypes(String file, String golden)
      throws IOException {
    JsonNode whole = Json.MAPPER.readTree(GOLDEN.resolve(golden + ".json").toFile());
    assertThat(schemas.faults(file, whole)).isEmpty();
    JsonNode schema = schemas.json(file);
    Set<String> fields = fields(whole);
    assertThat(fields(schema.path("properties"))).containsAll(fields);
    for (String field : fields) {
      ObjectNode other = whole.deepCopy();
      other.putArray(field).add(true);
      assertThat(schemas.faults(file, other)).as("%s with the wrong type", field).isNotEmpty();
    }
    assertThat(schema.path("required")).isNotEmpty();
    for (JsonNode required : schema.path("required")) {
      ObjectNode without = whole.deepCopy();
      without.remove(required.asText());
      assertThat(schemas.faults(file, without)).as("without %s", required).isNotEmpty();
    }
    ObjectNode later = whole.deepCopy();
    later.put("field_of_a_later_release", 1);
    assertThat(schemas.faults(file, later)).isEmpty();
  }

  /** Builds the value directly, because the command takes minutes. */
  @Test
  void theSimulatedAgesOfGossipFitTheirSchema() {
    Ages ages = new Ages(3.9, 9.2);
    Line line = new Line(32, 8, ages, ages, 100);
    JsonNode printed = Json.MAPPER.valueToTree(Page.of(List.of(line)));
    assertThat(schemas.faults("simulated-gossip-list.json", printed)).isEmpty();
  }

  private static boolean isReadByTheGateway(JsonNode request) {
    try {
      return Json.parseStrictly(Json.bytes(request), SubmitRequest.class) != null;
    } catch (IllegalArgumentException refused) {
      return false;
    }
  }

  private static Set<String> fields(JsonNode object) {
    Set<String> fields = new TreeSet<>();
    object.fieldNames().forEachRemaining(fields::add);
    return fields;
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/attached", "/attached/terminal", "/in", "/jar", "/slurm", "/stdin"})
  void aRequestToSubmitFitsItsSchemaIfTheGatewayReadsItAndOnlyThen(String part) throws IOException {
    ObjectNode whole =
        (ObjectNode) Json.MAPPER.readTree(GOLDEN.resolve("SubmitRequest.json").toFile());
    // The golden file is never regenerated, so it lacks the fields that were added later.
    whole.put("files", "shared").put("cwd_id", "boot:1:2");
    whole.put("cwd_marker", "").put("uses_directory", "/data");
    whole.putArray("exports").add("/data");
    JsonNode schema =
        schemas.json("submit.json").at(part.replaceAll("/", "/properties/") + "/properties");
    assertThat(fields(schema)).isEqualTo(fields(whole.at(part)));
    assertThat(schemas.faults("submit.json", whole)).isEmpty();
    assertThat(isReadByTheGateway(whole)).isTrue();
    Set<String> fields = fields(whole.at(part));
    fields.add("field_that_nobody_knows");
    for (String field : fields) {
      JsonNode other = whole.deepCopy();
      ((ObjectNode) other.at(part)).putArray(field).addArray().addArray();
      assertThat(schemas.faults("submit.json", other))
          .as("%s set to nested arrays", field)
          .isNotEmpty();
      assertThat(isReadByTheGateway(other)).as("%s set to nested arrays", field).isFalse();
    }
  }

  @Test
  void theIndexHasEachCommandAndEachFile() throws IOException {
    List<String> commands = new ArrayList<>();
    List<Command<?>> tools = GenerateDocs.programs();
    tools.removeIf(program -> program.name().equals("mosd"));
    for (Command<?> tool : tools) {
      if (tool.action() != null || tool.verbs().isEmpty()) {
        commands.add(tool.name());
      }
      for (Command<?> verb : tool.verbs()) {
        commands.add(tool.name() + " " + verb.name());
        verb.hiddenAliases().forEach(alias -> commands.add(tool.name() + " " + alias));
      }
    }
    assertThat(schemas.index().keySet()).containsExactlyInAnyOrderElementsOf(commands);
    Set<String> without = new TreeSet<>();
    schemas
        .index()
        .forEach(
            (command, files) -> {
              if (files.isEmpty()) {
                without.add(command);
              }
            });
    assertThat(without).isEqualTo(new TreeSet<>(PROGRAMS));
    Set<String> used = new TreeSet<>();
    schemas.index().values().forEach(used::addAll);
    assertThat(used).allSatisfy(file -> assertThat(DIRECTORY.resolve(file)).isRegularFile());
    try (Stream<Path> files = Files.list(DIRECTORY)) {
      for (Path file : files.toList()) {
        String text = Files.readString(file);
        boolean index = file.endsWith("index.json");
        assertThat(index || text.contains("draft/2020-12/schema")).as(file.toString()).isTrue();
      }
    }
  }
}
