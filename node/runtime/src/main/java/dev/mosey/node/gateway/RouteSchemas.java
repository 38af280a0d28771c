package dev.mosey.node.gateway;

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
 * What each request takes and gives ({@code interface.json}), by the schemas that the distribution
 * publishes in {@code share/schema}: the same files, so that the two can't differ.
 */
final class RouteSchemas {
  private static final Pattern REFERENCE = Pattern.compile("\"([a-z-]+)\\.json\"");

  private final Map<String, JsonNode> schemas = new TreeMap<>();
  private final JsonNode entries;

  private RouteSchemas() {
    this.entries = read("interface.json");
  }

  /** Reads the files; blocks. */
  static RouteSchemas load() {
    return new RouteSchemas();
  }

  /** The schema of the body that an entry takes, {@code POST jobs}; empty when it takes none. */
  Optional<JsonNode> takes(String entry) {
    return Optional.ofNullable(entries.path(entry).get("takes"));
  }

  /** The schema of what an entry gives; empty when that is no JSON. */
  Optional<JsonNode> gives(String entry) {
    return Optional.ofNullable(entries.path(entry).get("gives"));
  }

  /** All that are referred to, by the names under which they are. */
  Map<String, JsonNode> schemas() {
    return schemas;
  }

  /** A file with its references turned to where the description has them, and what they need. */
  private JsonNode read(String file) {
    try (InputStream in = RouteSchemas.class.getResourceAsStream(file)) {
      Matcher reference = REFERENCE.matcher(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      StringBuilder text = new StringBuilder();
      while (reference.find()) {
        String name = reference.group(1);
        if (!schemas.containsKey(name)) {
          schemas.put(name, Json.MAPPER.nullNode()); // it may refer to itself
          schemas.put(name, ((ObjectNode) read("schema/" + name + ".json")).without("$schema"));
        }
        reference.appendReplacement(text, "\"#/components/schemas/" + name + "\"");
      }
      return Json.MAPPER.readTree(reference.appendTail(text).toString());
    } catch (IOException damaged) {
      throw new UncheckedIOException(damaged);
    }
  }
}
