package dev.mosey.node.gateway.route;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/** Generates the OpenAPI document from the route table, so that no route can be missing from it. */
public final class OpenApi {
  private static final String EVENTS_DESCRIPTION =
      "Streams cluster-wide events as server-sent events. Each event has an ID, a type and a JSON"
          + " object with those of these fields that apply: event, at, node, job, tasks, count,"
          + " name, user, state, from, to, incarnation (the attempt number), exit, reason,"
          + " pause_seconds. The job's home node reports job-submitted, job-started, job-moved,"
          + " job-requeued, job-changed and job-ended. The source node of a migration reports move,"
          + " an entry of its migration log. The node on which tuning parameters were changed"
          + " reports tunes-changed. The node that serves the stream reports node-up and node-away."
          + " After reread, fetch the lists again: events were lost because the buffer overflowed,"
          + " the ID is from another node, or a node restarted or joined. Types and fields may be"
          + " added but are never removed. Without Last-Event-ID, the stream starts with the next"
          + " event. Comments are heartbeats. Events from different nodes are not ordered relative"
          + " to each other. A client that reads too slowly is disconnected and can resume from its"
          + " last ID.";

  private static final Map<String, Object> LAST_EVENT_ID =
      Map.of(
          "name",
          "Last-Event-ID",
          "in",
          "header",
          "required",
          false,
          "description",
          "ID of the last event received; the stream resumes after it",
          "schema",
          Map.of("type", "string"));

  private static final Map<String, Object> EVENTS_RESPONSES =
      Map.of(
          "200",
          Map.of(
              "description",
              "Event stream",
              "content",
              Map.of("text/event-stream", Map.of("schema", Map.of("type", "string")))),
          "default",
          errorResponse());

  private OpenApi() {}

  /**
   * Returns the OpenAPI 3.1 document for the routes. A route is {@code METHOD path}, with {@code *}
   * for a variable segment, and {@code parameters} returns its query parameters. Blocks briefly.
   */
  public static ApiResponse describe(
      List<String> routes, Function<String, Set<String>> parameters) {
    RouteSchemas routeSchemas = RouteSchemas.load();
    Map<String, Object> paths = new TreeMap<>();
    for (String route : routes) {
      String[] parts = route.split(" ");
      if (!parts[1].startsWith("local/")) {
        List<Map<String, Object>> parameterSpecs = new ArrayList<>();
        String path = "/mosey/v1/" + toPathTemplate(parts[1], parameterSpecs);
        for (String name : parameters.apply(route)) {
          parameterSpecs.add(
              Map.of("name", name, "in", "query", "schema", Map.of("type", "string")));
        }
        Map<String, Object> operation = new LinkedHashMap<>();
        operation.put(
            "operationId",
            parts[0].toLowerCase(Locale.ROOT) + "_" + parts[1].replaceAll("[^a-z]+", "_"));
        if (!parameterSpecs.isEmpty()) {
          operation.put("parameters", parameterSpecs);
        }
        routeSchemas
            .requestSchema(route)
            .ifPresent(body -> operation.put("requestBody", requestBody(body)));
        operation.put(
            "responses",
            parts[1].equals("events")
                ? EVENTS_RESPONSES
                : responses(parts[0], routeSchemas.responseSchema(route).orElse(null)));
        if (parts[1].equals("events")) {
          operation.put("description", EVENTS_DESCRIPTION);
          operation.put("parameters", List.of(LAST_EVENT_ID));
        }
        operationsAt(paths, path).put(parts[0].toLowerCase(Locale.ROOT), operation);
      }
    }
    addExtraPaths(paths);
    Map<String, Object> document = new LinkedHashMap<>();
    document.put("openapi", "3.1.0");
    document.put("info", Map.of("title", "Mosey", "version", "1"));
    document.put("paths", paths);
    Map<String, Object> schemas = new TreeMap<>(routeSchemas.schemas());
    schemas.put("Problem", problemSchema());
    document.put(
        "components",
        Map.of(
            "securitySchemes",
            Map.of("token", Map.of("type", "http", "scheme", "bearer")),
            "schemas",
            schemas));
    document.put("security", List.of(Map.of("token", List.of())));
    return ApiResponse.ok(document);
  }

  @SuppressWarnings("unchecked")
  private static Map<String, Object> operationsAt(Map<String, Object> paths, String path) {
    return (Map<String, Object>) paths.computeIfAbsent(path, key -> new TreeMap<String, Object>());
  }

  private static String toPathTemplate(String pattern, List<Map<String, Object>> parameterSpecs) {
    StringBuilder path = new StringBuilder();
    for (String segment : pattern.split("/")) {
      String name =
          parameterSpecs.isEmpty() ? (pattern.startsWith("nodes") ? "name" : "id") : "verb";
      path.append(path.isEmpty() ? "" : "/")
          .append(segment.equals("*") ? "{" + name + "}" : segment);
      if (segment.equals("*")) {
        parameterSpecs.add(
            Map.of(
                "name", name, "in", "path", "required", true, "schema", Map.of("type", "string")));
      }
    }
    return path.toString();
  }

  /** A body is optional if its schema requires no properties. */
  private static Map<String, Object> requestBody(JsonNode schema) {
    boolean isRequired =
        !schema.has("properties") || schema.has("required") || schema.has("minProperties");
    return Map.of("required", isRequired, "content", jsonContent(schema));
  }

  private static Map<String, Object> jsonContent(JsonNode schema) {
    return Map.of("application/json", Map.of("schema", schema));
  }

  private static Map<String, Object> responses(String method) {
    return responses(method, null);
  }

  private static Map<String, Object> responses(String method, JsonNode schema) {
    Map<String, Object> success = new LinkedHashMap<>(Map.of("description", "Success"));
    if (schema != null) {
      success.put("content", jsonContent(schema));
    }
    return Map.of(method.equals("POST") ? "2XX" : "200", success, "default", errorResponse());
  }

  private static Map<String, Object> errorResponse() {
    return Map.of(
        "description",
        "Error",
        "content",
        Map.of(
            "application/problem+json",
            Map.of("schema", Map.of("$ref", "#/components/schemas/Problem"))));
  }

  /** Adds the paths that are not in the route table: blobs and the public endpoints. */
  private static void addExtraPaths(Map<String, Object> paths) {
    operationsAt(paths, "/mosey/v1/blobs")
        .put("put", Map.of("operationId", "put_blobs", "responses", responses("POST")));
    for (String method : List.of("head", "get")) {
      operationsAt(paths, "/mosey/v1/blobs/{sha256}")
          .put(
              method,
              Map.of(
                  "operationId",
                  method + "_blobs",
                  "parameters",
                  List.of(
                      Map.of(
                          "name",
                          "sha256",
                          "in",
                          "path",
                          "required",
                          true,
                          "schema",
                          Map.of("type", "string"))),
                  "responses",
                  responses("GET")));
    }
    Map<String, String> publicPaths =
        Map.of(
            "/", "Web page with the live cluster status; open /#token=TOKEN in a browser",
            "/alive", "Liveness probe: 200 while the daemon responds",
            "/ready",
                "Readiness probe: 200 while the node is up and its job records are open, otherwise"
                    + " 503",
            "/health",
                "Health report: the status (ok, degraded, or not_ready with 503) and a list of"
                    + " problems",
            "/metrics", "Metrics in the Prometheus text format");
    publicPaths.forEach(
        (path, description) ->
            operationsAt(paths, path)
                .put(
                    "get",
                    Map.of(
                        "operationId",
                        "get_" + (path.equals("/") ? "page" : path.substring(1)),
                        "description",
                        description,
                        "security",
                        List.of(),
                        "responses",
                        responses("GET"))));
  }

  private static Map<String, Object> problemSchema() {
    Map<String, Object> stringSchema = Map.of("type", "string");
    return Map.of(
        "type",
        "object",
        "properties",
        Map.of(
            "type",
            stringSchema,
            "title",
            stringSchema,
            "status",
            Map.of("type", "integer"),
            "code",
            stringSchema,
            "hint",
            stringSchema));
  }
}
