package dev.mosey.node.route;

import org.jspecify.annotations.NullUnmarked;

/**
 * The JSON Schema of a request or response body. The text is parsed only when a client requests the
 * OpenAPI document, so declaring a schema does not slow down the daemon's start.
 *
 * @param json the schema, in which {@code "$ref": "job.json"} refers to a published schema
 */
@NullUnmarked
public record Schema(String json) {
  /** Refers to {@code share/schema/NAME.json} in the distribution. */
  public static Schema published(String name) {
    return new Schema("{\"$ref\": \"" + name + ".json\"}");
  }

  public static Schema anyOf(Schema first, Schema second) {
    return new Schema("{\"anyOf\": [" + first.json + ", " + second.json + "]}");
  }
}
