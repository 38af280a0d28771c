package dev.mosey.node.gateway.route;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.gateway.TestRoutes;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.OpenApi;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Transfer;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RouteTableTest {
  private static final Route.Handler HANDLER = (request, captures) -> new CompletableFuture<>();

  @TempDir private Path directory;

  /** The golden file is edited manually, so that every change of access shows up in a review. */
  @Test
  void routesMatchGoldenTable() throws IOException {
    try (InputStream in = RouteTableTest.class.getResourceAsStream("/golden/routes.txt")) {
      List<String> expected =
          new String(in.readAllBytes(), StandardCharsets.UTF_8)
              .lines()
              .map(line -> line.replaceAll(" +", " "))
              .toList();
      assertThat(TestRoutes.all(directory))
          .map(RouteTableTest::describe)
          .containsExactlyInAnyOrderElementsOf(expected);
    }
  }

  private static String describe(Route route) {
    return route.name()
        + (route.isLocal() ? " nodes-only" : " " + route.permission())
        + (route.accessRule() == AccessRule.NONE ? "" : " rule=" + route.accessRule())
        + (route.redactsJobs() ? " redacted" : "")
        + (route.isLongRunning() ? " long-running" : "")
        + (route.transfer() == Transfer.JSON ? "" : " transfer=" + route.transfer());
  }

  /** The access check takes the job or node from the path. */
  @Test
  void routesForOwnersNameWhatIsOwned() {
    assertThat(TestRoutes.all(directory))
        .map(RouteTableTest::describe)
        .filteredOn(route -> route.contains(" OWNER") || route.contains(" SELF"))
        .isNotEmpty()
        .allMatch(route -> route.contains("*"));
  }

  /** The daemon parses schemas on demand, so it would start with a malformed one. */
  @Test
  void openApiResolvesAllSchemasAndOmitsLocalRoutes() {
    JsonNode document =
        Json.parse(OpenApi.describe(TestRoutes.all(directory), Map.of()).body(), JsonNode.class);
    assertThat(document.findValuesAsText("$ref"))
        .isNotEmpty()
        .allMatch(reference -> document.at(reference.substring(1)).isObject());
    assertThat(document.get("paths").properties())
        .noneMatch(path -> path.getKey().contains("/local/"));
  }

  @Test
  void rejectsPublicRouteWithoutPermission() {
    assertRejected(Route.get("jobs", /* permission= */ null, HANDLER), "have a permission");
    assertRejected(Route.localGet("jobs", HANDLER), "have a permission");
  }

  @Test
  void rejectsLocalRouteWithPermission() {
    assertRejected(Route.get("local/key", ADMINISTRATOR, HANDLER), "under local/");
  }

  @Test
  void rejectsPermissionThatWouldNotBeEnforced() {
    assertRejected(
        Route.post("jobs", ADMINISTRATOR, HANDLER).accessRule(AccessRule.SUBMIT), "not enforce");
    assertRejected(
        Route.get("events", ADMINISTRATOR, HANDLER).transfer(Transfer.EVENT_STREAM), "not enforce");
  }

  @Test
  void rejectsShadowedRoute() {
    Api api = new Api().add(Route.get("nodes/{name}", AUTHENTICATED, HANDLER));
    assertThatThrownBy(() -> api.add(Route.get("nodes/best", ADMINISTRATOR, HANDLER)))
        .hasMessage("GET nodes/best is shadowed by GET nodes/*");
  }

  private static void assertRejected(Route.Builder route, String message) {
    assertThatThrownBy(() -> new Api().add(route))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }
}
