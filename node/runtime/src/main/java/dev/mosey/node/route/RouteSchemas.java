package dev.mosey.node.route;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullUnmarked;

/**
 * Parses the schemas of routes for {@link OpenApi}. Referenced schemas are loaded from the same
 * files that the distribution publishes in {@code share/schema}, so the two cannot diverge.
 */
@NullUnmarked
final class RouteSchemas {
  private static final Pattern REFERENCE = Pattern.compile("\"([a-z-]+)\\.json\"");

  private final Map<String, JsonNode> schemas = new TreeMap<>();

  /** Returns the published schemas that have been referenced so far, by name. */
  Map<String, JsonNode> schemas() {
    return schemas;
  }

  /**
   * Parses a schema, rewrites its references to OpenAPI component paths and loads the referenced
   * schemas. Blocks.
   */
  JsonNode parse(Schema schema) {
    Matcher reference = REFERENCE.matcher(schema.json());
    StringBuilder text = new StringBuilder();
    while (reference.find()) {
      String name = reference.group(1);
      if (!schemas.containsKey(name)) {
        schemas.put(name, Json.MAPPER.nullNode()); // Guards against self-references.
        schemas.put(name, ((ObjectNode) parse(readPublished(name))).without("$schema"));
      }
      reference.appendReplacement(text, "\"#/components/schemas/" + name + "\"");
    }
    try {
      return Json.MAPPER.readTree(reference.appendTail(text).toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Schema readPublished(String name) {
    try (InputStream in = RouteSchemas.class.getResourceAsStream("schema/" + name + ".json")) {
      return new Schema(new String(in.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
