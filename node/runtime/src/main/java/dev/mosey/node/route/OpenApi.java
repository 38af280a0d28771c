package dev.mosey.node.route;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.NullUnmarked;

/** Generates the OpenAPI document from the route table, so that no route can be missing from it. */
@NullUnmarked
public final class OpenApi {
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
   * Returns the OpenAPI 3.1 document for the routes. Blocks briefly.
   *
   * @param anonymousPaths the descriptions of the paths that need no token, by path
   */
  public static ApiResponse describe(List<Route> routes, Map<String, String> anonymousPaths) {
    RouteSchemas routeSchemas = new RouteSchemas();
    Map<String, Object> paths = new TreeMap<>();
    for (Route route : routes) {
      if (!route.isLocal()) {
        operationsAt(paths, "/mosey/v1/" + route.pattern().template())
            .put(route.pattern().method().toLowerCase(Locale.ROOT), operation(route, routeSchemas));
      }
    }
    addBlobPaths(paths);
    addAnonymousPaths(paths, anonymousPaths);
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

  private static Map<String, Object> operation(Route route, RouteSchemas schemas) {
    Route.Documentation documentation = route.documentation();
    Map<String, Object> operation = new LinkedHashMap<>();
    operation.put("operationId", route.name().toLowerCase(Locale.ROOT).replaceAll("[^a-z]+", "_"));
    List<Map<String, Object>> parameters = new ArrayList<>();
    route.pattern().variables().forEach(name -> parameters.add(pathParameter(name)));
    route.parameters().forEach(name -> parameters.add(queryParameter(name)));
    if (route.transfer() == Transfer.EVENT_STREAM) {
      parameters.add(LAST_EVENT_ID);
    }
    if (!parameters.isEmpty()) {
      operation.put("parameters", parameters);
    }
    if (documentation.request() != null) {
      operation.put("requestBody", requestBody(schemas.parse(documentation.request())));
    }
    JsonNode response =
        documentation.response() == null ? null : schemas.parse(documentation.response());
    operation.put(
        "responses",
        route.transfer() == Transfer.EVENT_STREAM
            ? EVENTS_RESPONSES
            : responses(route.pattern().method(), response));
    if (documentation.description() != null) {
      operation.put("description", documentation.description());
    }
    return operation;
  }

  private static Map<String, Object> pathParameter(String name) {
    return Map.of("name", name, "in", "path", "required", true, "schema", Map.of("type", "string"));
  }

  private static Map<String, Object> queryParameter(String name) {
    return Map.of("name", name, "in", "query", "schema", Map.of("type", "string"));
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

  /** Blob transfers bypass the route table, because they are never JSON calls. */
  private static void addBlobPaths(Map<String, Object> paths) {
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
                  List.of(pathParameter("sha256")),
                  "responses",
                  responses("GET")));
    }
  }

  private static void addAnonymousPaths(
      Map<String, Object> paths, Map<String, String> descriptions) {
    descriptions.forEach((path, description) ->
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
