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
  private static final Path DIRECTORY = ROOT.resolve("protocol/src/main/schema");
  private static final Path GOLDEN = ROOT.resolve("protocol/src/test/resources/golden/api");

  /**
   * Commands without a schema, because they pass through the output of the program that they run.
   */
  private static final Set<String> PASS_THROUGH_COMMANDS =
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
  void schemaCoversApiFieldsAndEnforcesTypes(String file, String golden) throws IOException {
    JsonNode sample = Json.MAPPER.readTree(GOLDEN.resolve(golden + ".json").toFile());
    assertThat(schemas.validate(file, sample)).isEmpty();
    JsonNode schema = schemas.readJson(file);
    Set<String> fields = fields(sample);
    assertThat(fields(schema.path("properties"))).containsAll(fields);
    for (String field : fields) {
      ObjectNode wrongType = sample.deepCopy();
      wrongType.putArray(field).add(true);
      assertThat(schemas.validate(file, wrongType))
          .as("%s with the wrong type", field)
          .isNotEmpty();
    }
    assertThat(schema.path("required")).isNotEmpty();
    for (JsonNode required : schema.path("required")) {
      ObjectNode missingField = sample.deepCopy();
      missingField.remove(required.asText());
      assertThat(schemas.validate(file, missingField)).as("without %s", required).isNotEmpty();
    }
    ObjectNode withUnknownField = sample.deepCopy();
    withUnknownField.put("field_of_a_later_release", 1);
    assertThat(schemas.validate(file, withUnknownField)).isEmpty();
  }

  /** Builds the value directly, because the command takes minutes. */
  @Test
  void simulatedGossipAgesMatchSchema() {
    Ages ages = new Ages(3.9, 9.2);
    Line line = new Line(32, 8, ages, ages, 100);
    JsonNode output = Json.MAPPER.valueToTree(Page.of(List.of(line)));
    assertThat(schemas.validate("simulated-gossip-list.json", output)).isEmpty();
  }

  private static boolean isAcceptedByGateway(JsonNode request) {
    try {
      return Json.parseStrictly(Json.bytes(request), SubmitRequest.class) != null;
    } catch (IllegalArgumentException e) {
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
  void submitSchemaAndGatewayAcceptSameRequests(String pointer) throws IOException {
    ObjectNode sample =
        (ObjectNode) Json.MAPPER.readTree(GOLDEN.resolve("SubmitRequest.json").toFile());
    // The golden file is never regenerated, so it lacks the fields that were added later.
    sample.put("files", "shared").put("cwd_id", "boot:1:2");
    sample.put("cwd_marker", "").put("uses_directory", "/data");
    sample.putArray("exports").add("/data");
    Json.MAPPER
        .readerForUpdating(sample)
        .readTree(
            """
            {"after_not_ok": ["alpha.1"], "after_start": ["alpha.2"], "singleton": true,
             "exclusive": true, "where_any": [["a", "b"]], "gpu_type": "a100", "placeholders": true,
             "task_env": {"N": "{}"}, "values": [["a"]], "files_home": "alpha", "options": {},
             "slurm": {"account": "lab", "qos": "low", "comment": "c", "wckey": "k", "nice": 1,
                       "reservation": "r", "constraint": "a|b", "script": "/job.sh", "input": "/in",
                       "ntasks": 2, "cpus_per_task": 3, "mem_per_cpu_mb": 4, "mem_per_gpu_mb": 5}}
            """);
    JsonNode schema =
        schemas.readJson("submit.json").at(pointer.replaceAll("/", "/properties/") + "/properties");
    assertThat(fields(schema)).isEqualTo(fields(sample.at(pointer)));
    assertThat(schemas.validate("submit.json", sample)).isEmpty();
    assertThat(isAcceptedByGateway(sample)).isTrue();
    Set<String> fields = fields(sample.at(pointer));
    fields.add("field_that_nobody_knows");
    for (String field : fields) {
      JsonNode wrongType = sample.deepCopy();
      ((ObjectNode) wrongType.at(pointer)).putArray(field).addArray().addArray();
      assertThat(schemas.validate("submit.json", wrongType))
          .as("%s set to nested arrays", field)
          .isNotEmpty();
      assertThat(isAcceptedByGateway(wrongType)).as("%s set to nested arrays", field).isFalse();
    }
  }

  @Test
  void indexListsEveryCommandAndOnlyExistingSchemas() throws IOException {
    List<String> commands = new ArrayList<>();
    List<Command<?>> tools = GenerateDocs.programs();
    tools.removeIf(program -> program.name().equals("mosd"));
    for (Command<?> tool : tools) {
      if (tool.action() != null || tool.verbs().isEmpty()) {
        commands.add(tool.name());
      }
      for (Command<?> subcommand : tool.verbs()) {
        commands.add(tool.name() + " " + subcommand.name());
        subcommand.hiddenAliases().forEach(alias -> commands.add(tool.name() + " " + alias));
      }
    }
    assertThat(schemas.index().keySet()).containsExactlyInAnyOrderElementsOf(commands);
    Set<String> commandsWithoutSchema = new TreeSet<>();
    schemas
        .index()
        .forEach((command, files) -> {
          if (files.isEmpty()) {
            commandsWithoutSchema.add(command);
          }
        });
    assertThat(commandsWithoutSchema).isEqualTo(new TreeSet<>(PASS_THROUGH_COMMANDS));
    Set<String> referencedFiles = new TreeSet<>();
    schemas.index().values().forEach(referencedFiles::addAll);
    assertThat(referencedFiles)
        .allSatisfy(file -> assertThat(DIRECTORY.resolve(file)).isRegularFile());
    try (Stream<Path> files = Files.list(DIRECTORY)) {
      for (Path file : files.toList()) {
        String text = Files.readString(file);
        boolean isIndex = file.endsWith("index.json");
        assertThat(isIndex || text.contains("draft/2020-12/schema")).as(file.toString()).isTrue();
      }
    }
  }
}
