package dev.mosey.node.gateway.route;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The request and response schemas of each route, from {@code interface.json}. They are loaded from
 * the same files that the distribution publishes in {@code share/schema}, so the two cannot
 * diverge.
 */
final class RouteSchemas {
  private static final Pattern REFERENCE = Pattern.compile("\"([a-z-]+)\\.json\"");

  private final Map<String, JsonNode> schemas = new TreeMap<>();
  private final JsonNode routes;

  private RouteSchemas() {
    this.routes = read("interface.json");
  }

  /** Loads the schemas from the class path. Blocks. */
  static RouteSchemas load() {
    return new RouteSchemas();
  }

  /**
   * Returns the request schema of a route such as {@code POST jobs}, or empty if the route takes no
   * body.
   */
  Optional<JsonNode> requestSchema(String route) {
    return Optional.ofNullable(routes.path(route).get("takes"));
  }

  /** Returns the response schema of a route, or empty if the response is not JSON. */
  Optional<JsonNode> responseSchema(String route) {
    return Optional.ofNullable(routes.path(route).get("gives"));
  }

  /** Returns all referenced schemas by name. */
  Map<String, JsonNode> schemas() {
    return schemas;
  }

  /**
   * Reads a file, rewrites its references to OpenAPI component paths and loads the referenced
   * schemas.
   */
  private JsonNode read(String file) {
    try (InputStream in = RouteSchemas.class.getResourceAsStream(file)) {
      Matcher reference = REFERENCE.matcher(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      StringBuilder text = new StringBuilder();
      while (reference.find()) {
        String name = reference.group(1);
        if (!schemas.containsKey(name)) {
          schemas.put(name, Json.MAPPER.nullNode()); // Guards against self-references.
          schemas.put(name, ((ObjectNode) read("schema/" + name + ".json")).without("$schema"));
        }
        reference.appendReplacement(text, "\"#/components/schemas/" + name + "\"");
      }
      return Json.MAPPER.readTree(reference.appendTail(text).toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
