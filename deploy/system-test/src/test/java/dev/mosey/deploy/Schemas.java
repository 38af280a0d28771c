package dev.mosey.deploy;

import com.fasterxml.jackson.databind.JsonNode;
import com.networknt.schema.JsonSchema;
import com.networknt.schema.JsonSchemaFactory;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.SchemaValidatorsConfig;
import com.networknt.schema.SpecVersion;
import com.networknt.schema.ValidationMessage;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Loads the published schemas for the tools' {@code -o json} output and validates values against
 * them.
 */
final class Schemas {
  private final Path directory;
  private final JsonSchemaFactory factory =
      JsonSchemaFactory.getInstance(SpecVersion.VersionFlag.V202012);
  private final Map<String, JsonSchema> cache = new TreeMap<>();

  Schemas(Path directory) {
    this.directory = directory;
  }

  /**
   * Maps each command, such as {@code mosq list}, to the schema files that its output may match.
   */
  Map<String, List<String>> index() throws IOException {
    Map<String, List<String>> commands = new TreeMap<>();
    readJson("index.json")
        .path("commands")
        .properties()
        .forEach(
            entry ->
                commands.put(
                    entry.getKey(), entry.getValue().valueStream().map(JsonNode::asText).toList()));
    return commands;
  }

  /** Reads a file from the schema directory as plain JSON. */
  JsonNode readJson(String file) throws IOException {
    return Json.MAPPER.readTree(directory.resolve(file).toFile());
  }

  /**
   * Returns the value's violations of the schema in the file, or an empty list if the value is
   * valid.
   */
  List<String> validate(String file, JsonNode value) {
    return schema(file).validate(value).stream().map(ValidationMessage::getMessage).toList();
  }

  /** Returns the value's violations of a self-contained schema. */
  List<String> validate(JsonNode schema, JsonNode value) {
    return factory.getSchema(schema).validate(value).stream()
        .map(ValidationMessage::getMessage)
        .toList();
  }

  private JsonSchema schema(String file) {
    return cache.computeIfAbsent(
        file,
        key ->
            factory.getSchema(
                SchemaLocation.of(directory.resolve(file).toUri().toString()),
                SchemaValidatorsConfig.builder().formatAssertionsEnabled(true).build()));
  }
}
