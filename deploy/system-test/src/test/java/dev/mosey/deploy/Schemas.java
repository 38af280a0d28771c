package dev.mosey.deploy;

import com.fasterxml.jackson.databind.JsonNode;
import com.networknt.schema.InputFormat;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SchemaRegistryConfig;
import com.networknt.schema.SpecificationVersion;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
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
  private final SchemaRegistry registry =
      SchemaRegistry.withDefaultDialect(
          SpecificationVersion.DRAFT_2020_12,
          builder ->
              builder
                  .schemas(Schemas::read)
                  .schemaRegistryConfig(
                      SchemaRegistryConfig.builder().formatAssertionsEnabled(true).build()));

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
        .forEach(entry ->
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
    return validate(
        registry.getSchema(SchemaLocation.of(directory.resolve(file).toUri().toString())), value);
  }

  /** Returns the value's violations of a self-contained schema. */
  List<String> validate(JsonNode schema, JsonNode value) {
    return validate(registry.getSchema(schema.toString()), value);
  }

  /** The validator has its own version of Jackson, so values are passed as text. */
  private static List<String> validate(Schema schema, JsonNode value) {
    return schema.validate(value.toString(), InputFormat.JSON).stream()
        .map(Object::toString)
        .toList();
  }

  private static String read(String uri) {
    try {
      return uri.startsWith("file:") ? Files.readString(Path.of(URI.create(uri))) : null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
